// SPDX-License-Identifier: Apache-2.0
// An administrator saves forms, and a colleague compares and changes the objects by the API: {edits, token,
// role}.
import assert from 'node:assert/strict';

import {fill, follow, heading, home, inspect, order, page, press, run, see, signIn} from './browser.mjs';

async function api(path, method = 'GET', body) {
  const headers = {Authorization: `Bearer ${order.token}`, 'Content-Type': 'application/json'};
  const response = await fetch(`${home}/api/v1${path}`, {method, headers, body: JSON.stringify(body)});
  const text = await response.text();
  assert.ok(response.ok, `${path}: ${text}`);
  return text && JSON.parse(text);
}

const writes = [];
page.on('request', (request) => request.method() !== 'GET' && writes.push(request));
const field = (name) => page.locator(`main [name="${name}"]`);

async function open(path) {
  await page.goto(`${home}/console${path}`);
  await see('This object is managed by the configuration file “team a.yml”');
  await page.locator('main details').evaluateAll((all) => all.forEach((fold) => {
    fold.open = true;
  }));
  writes.length = 0;
}

async function save(expected = /^Saved$/, within = page) {
  await within.getByRole('button', {name: /^Save/}).click();
  await page.locator('[aria-busy=true]').first().waitFor({state: 'detached'});
  assert.match(await page.locator('.messages p, .error:not(:empty)').first().textContent(), expected);
}

async function everyObject() {
  for (const {page: address, api: path, key, text, stored = text} of order.edits) {
    const [name, member] = key.split('.').reverse();
    const form = page.locator(`form:has([name="${name}"])`);
    const expected = await api(path);
    await open(address);
    await save(/^Nothing was changed/, form);
    assert.equal(writes.length, 0, path);
    await open(address);
    await field(name).fill(text);
    await follow('Home');
    await press('Keep editing');
    await save(/^Saved$/, form);
    (member ? expected[member] : expected)[name] = stored;
    assert.deepEqual(await api(path), expected);
    assert.equal(writes[0].headers().prefer, 'handling=strict');
    assert.ok(writes.every((write) => write.headers()['if-match']), path);
  }
}

async function colleague() {
  const path = '/repositories/gradle-group';
  const change = (repo) => api(path, 'PATCH', {repo});
  await open(`${path}/settings`);
  assert.equal(await field('upload_to').inputValue(), 'libs');
  await field('deny_upstream').fill('com.acme:*\ncom.mine:*');
  // The colleague's change arrives between the console's last reading and its writing.
  await page.route(`**/api/v1${path}`, async (route) => {
    if (route.request().method() === 'PATCH') await change({deny_upstream: ['com.acme:*', 'com.theirs:*']});
    await route.continue();
  }, {times: 2});
  await save();
  assert.equal(writes.length, 2);
  assert.deepEqual(
      writes[1].postDataJSON(), {repo: {deny_upstream: ['com.acme:*', 'com.theirs:*', 'com.mine:*']}});

  await field('description').fill('mine');
  await change({description: 'theirs', partial_indexes: true});
  const {repo} = await api(path);
  await save(/description: "theirs"/);
  await inspect('conflict');
  assert.deepEqual(await api(path), {repo});
  await save();
  assert.deepEqual(await api(path), {repo: {...repo, description: 'mine'}});

  await open('/system/storages/bucket');
  await field('credentials.secretAccessKey').fill('another secret');
  await api('/storages/bucket', 'PUT', {...await api('/storages/bucket'), prefix: 'theirs'});
  await save(/prefix: "theirs"/);

  await open('/system/storages/bucket');
  await field('credentials.accessKeyId').fill('rotated');
  await press('Test');
  await see(/storing files failed/);
  await page.getByLabel('Ignore a failed test').check();
  await inspect('bucket');
  await save();
  assert.deepEqual(writes.map((request) => new URL(request.url()).search), ['?dry_run=true', '?force=true']);
  await see('access key rotated');
}

async function fields() {
  await open('/repositories/npm-proxy/settings');
  await see('Next run of the saved rules');
  await press('Add a rule');
  await field('older_than').nth(1).fill('soon');
  await save(/older_than/);
  assert.equal(await field('older_than').nth(1).getAttribute('aria-invalid'), 'true');
  await inspect('faulty-field');

  await open('/users/ann');
  await page.getByLabel(order.role).check();
  await field('email').fill('');
  await save();
  const {roles, email} = await api('/users/ann');
  assert.deepEqual([roles, email], [['reader', order.role], undefined]);

  await open('/system/settings');
  await field('min_length').fill('20');
  await field('follow_redirects').uncheck();
  await save(/^Saved$/, page.locator('form:has([name=follow_redirects])'));
  assert.deepEqual(writes[0].postDataJSON(), {follow_redirects: false});
  assert.equal(await field('min_length').inputValue(), '20');
}

async function imageRules() {
  const {repo} = await api('/repositories/docker');
  await open('/repositories/docker/settings');
  await page.getByLabel('Reject pulls at or above this severity').selectOption('high');
  await page.getByLabel('Reject pulls of unscanned images').check();
  await page.getByLabel('Protect immutable tags from deletion').check();
  await save();
  const pulls = {...repo.pulls, refuse_from: 'high', refuse_unscanned: true};
  assert.deepEqual(await api('/repositories/docker'), {repo: {...repo, pulls, protect_immutable_tags: true}});
}

async function role() {
  const expected = await api('/roles/legacy');
  await open('/roles/legacy');
  assert.deepEqual(
      await page.locator('main input:checked').evaluateAll((all) => all.map((box) => box.ariaLabel).sort()), [
        'Storage locations: read', 'docker / team/app: pull', 'docker / team/app: push', 'docker: list images',
        'file: delete', 'file: read', 'file: write', 'libs: read', 'libs: write', 'npm/@acme/*: read'
      ]);
  await page.getByLabel('libs: write').uncheck();
  await page.getByLabel('libs: write').check();
  await save(/^Nothing was changed/);
  await page.getByLabel('libs: delete').check();
  await page.getByLabel('team/app: push').uncheck();
  await fill('Add a repository', 'lisb');
  await page.keyboard.press('Tab');
  await page.getByLabel('lisb: read').check();
  await save();
  expected.permissions.libs.push('delete');
  expected.permissions.lisb = ['read'];
  expected.permissions.docker_repository_permissions.docker['team/app'].pop();
  assert.deepEqual(await api('/roles/legacy'), expected);
  await inspect('role-spellings');
  await see('repository \'lisb\' does not exist');
  await press('Dismiss warning');
  assert.equal(await page.locator('.warnings').textContent(), '');
  await follow('Roles');
  await see('libs: read, write, delete');
  assert.doesNotMatch(await page.locator('main').textContent(), /may\./);
}

async function lists() {
  for (const path
           of ['users', 'roles', 'service-accounts', 'trust-rules', 'providers', 'webhooks', 'policy/blocks',
               'policy/exceptions', 'system/storages', 'quickstart', 'repositories']) {
    await page.goto(`${home}/console/${path}`);
    await see('from a file');
  }
  await inspect('marked-list');
}

async function backup() {
  await page.goto(`${home}/console/system/backups?storage=default`);
  await see('pantera backup restore default --key-file');
  await press('Back up');
  await press('Start');
  await see('This field is required.');
  await page.getByRole('dialog').getByRole('combobox').selectOption({
    label: 'default (also holds repository files)'
  });
  await press('Start');
  await page.getByRole('button', {name: /^Verify: /}).waitFor();
  await see('100%');
  await inspect('live-backup');
  await page.goto(`${home}/console/`);
  await see('is on the same volume as the database');
}

await run(async () => {
  await page.goto(`${home}/console/`);
  await signIn();
  await heading('Home');
  for (const part of [everyObject, colleague, fields, imageRules, role, lists, backup]) await part();
});
