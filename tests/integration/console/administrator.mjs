// SPDX-License-Identifier: Apache-2.0
// An administrator sets a server up without the API: {upstream}.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { fill, follow, heading, home, inspect, order, page, press, run, see, signIn } from './browser.mjs';

const confirm = (name) => page.getByRole('dialog').getByRole('button', { name, exact: true }).click();
const unfold = (name) => page.locator('summary').getByText(name, { exact: true }).click();

async function repositories() {
  await follow('Repositories');
  await follow('New repository');
  await heading('New repository');
  await fill('Name', 'team-files');
  await page.getByRole('radio', { name: 'Files' }).check(); // the name stays
  await page.waitForURL(/type=file/);
  await unfold('Storage and limits');
  await fill('Quota', '10 zebras');
  await press('Create');
  await see('a size like "10GB"');
  await fill('Quota', '10 GB');
  await press('Create');
  await heading('team-files');
  await follow('Settings');
  assert.equal(await page.getByLabel('Quota').inputValue(), '10 GB');

  // "New" never overwrites, and says so at the name.
  await page.goto(`${home}/console/new-repository?type=file`);
  await fill('Name', 'team-files');
  await press('Create');
  await page.locator('[name=name][aria-invalid=true]').waitFor();
  await page.goto(`${home}/console/repositories/team-files`);

  await follow('Files');
  await page.getByLabel('Upload files').setInputFiles([
    { name: 'one.txt', mimeType: 'text/plain', buffer: Buffer.from('1') },
    { name: 'two.txt', mimeType: 'text/plain', buffer: Buffer.from('22') },
  ]);
  await see('Uploaded: 2');
  const download = page.waitForEvent('download');
  await follow('two.txt');
  assert.equal(readFileSync(await (await download).path(), 'utf8'), '22');
  await press('Delete: one.txt');
  await inspect('dialog');
  await confirm('Delete');
  await page.getByRole('link', { name: 'one.txt' }).waitFor({ state: 'detached' });
  await inspect('upload');

  // Rules are previewed before they are saved, and a wrong one is refused at the field.
  await follow('Settings');
  await unfold('Retention');
  await press('Add a rule');
  await fill('Older than', '6M');
  await press('Save');
  await page.locator('[name=older_than][aria-invalid=true]').waitFor();
  await fill('Older than', '90 days');
  await fill('Folders as versions', 'nightly/*');
  await press('Add a rule');
  await page.getByRole('group', { name: /^Rule 2:/ }).getByLabel('Never delete').check();
  assert.equal(await page.getByLabel('Image tags').count(), 0);
  await press('Preview');
  await see('Versions that these rules would delete now: 0');
  await inspect('retention');
  await press('Save');
  await see('Saved');
  await page.reload();
  assert.match(await page.getByLabel('Older than').first().inputValue(), /^90/);
  assert.ok(await page.getByLabel('Never delete').last().isChecked());

  // The form of a proxy tests the upstream, and what it saves can be changed.
  await page.goto(`${home}/console/new-repository?type=npm-proxy`);
  await fill('Name', 'mirror');
  await fill('URL', order.upstream);
  await press('Test');
  await see('The test failed.');
  await inspect('new-proxy');
  await unfold('Cooldown');
  await fill('Minimum age', '3d');
  await press('Create');
  await heading('mirror');
  await follow('Settings');
  assert.equal(await page.getByLabel('Minimum age').inputValue(), '3d');
  assert.equal(await page.getByLabel('URL').inputValue(), order.upstream);
  await press('Delete repository');
  await confirm('Delete repository');
  await heading('Repositories');
  assert.equal(await page.getByRole('link', { name: 'mirror', exact: true }).count(), 0);
}

// Two teams, each with its own packages and a public registry behind one address, and a role for them.
async function teams() {
  for (const [team, format] of [['web', 'npm'], ['data', 'pypi']]) {
    for (const [kind, label, value] of [['', 'Description', 'Ours'], ['-proxy', 'URL', order.upstream],
      ['-group', 'Description', 'One address']]) {
      await page.goto(`${home}/console/new-repository?type=${format}${kind}`);
      await fill('Name', team + kind);
      await fill(label, value);
      if (kind === '-group') {
        for (const member of [`${team}-proxy`, team]) await page.getByLabel('Add a member').selectOption(member);
        await press(`Move up: ${team}`);
      }
      await press('Create');
      await heading(team + kind);
    }
    await page.goto(`${home}/console/roles`);
    await press('New role');
    await fill('Name', team);
    await press('Create');
    await heading(team);
    for (const [repository, action] of [[team, 'write'], [`${team}-group`, 'read']]) {
      await fill('Add a repository', repository);
      await page.keyboard.press('Tab');
      await page.getByLabel(`${repository}: ${action}`).check();
    }
    await press('Save');
    await see('Saved');
  }
}

async function people() {
  await follow('Access');
  await follow('Roles');
  await press('New role');
  await fill('Name', 'team');
  await press('Create');
  await heading('team');
  await fill('Add a repository', 'team-files');
  await page.keyboard.press('Tab');
  await page.getByLabel('team-files: write').check();
  await page.getByLabel('Users: read').check();
  await inspect('role');
  await press('Save');
  await see('Saved');
  await page.reload();
  await heading('team');
  assert.deepEqual([await page.getByLabel('team-files: write').isChecked(), await page.getByLabel('team-files: read').isChecked(),
    await page.getByLabel('Users: read').isChecked()], [true, false, true]);

  await page.goto(`${home}/console/users`);
  await press('New user');
  await fill('Name', 'dora');
  await fill('Password', 'Blue-kettle-77');
  await page.getByRole('checkbox', { name: 'team' }).check();
  await press('Create');
  await heading('dora');
  await press('Lock account');
  await page.locator('.heading').getByText('locked').waitFor();
  await inspect('user');
  await follow('Users');
  await see('locked');
  await inspect('users');
  await follow('dora');
  await press('Unlock account');
  await press('Lock account');
}

async function policy() {
  await follow('Policy');
  await press('New block');
  await fill('Package, digest or upstream', 'left-pad');
  await page.getByLabel('Package format').selectOption('npm');
  await fill('Reason', 'steals tokens');
  await press('Create');
  await see('steals tokens');
  await inspect('blocks');
  await press('Remove block: left-pad');
  await confirm('Remove block');
  await see('There are no blocks.');
  await follow('Exceptions');
  await press('Allow');
  await fill('Package or advisory', '@corp/*');
  await fill('Reason', 'ours');
  await confirm('Allow');
  await see('overrides the cooldown');
  await inspect('exceptions');
  await press('Remove: @corp/*');
  await confirm('Remove');
  await see('There are no exceptions.');
  await follow('Rules');
  await page.getByLabel('Enable the cooldown for all proxies').check();
  await fill('Minimum age', '5d');
  await press('Save');
  await see('Saved');
  await page.reload();
  await heading('Policy');
  assert.equal(await page.getByLabel('Minimum age').inputValue(), '5d');
  assert.ok(await page.getByLabel('Enable the cooldown for all proxies').isChecked());
  await inspect('rules');
}

async function system() {
  await follow('Cluster');
  await see('of 3 nodes ready');
  assert.doesNotMatch(await page.locator('.topology').textContent(), /NaN|undefined/);
  await inspect('cluster');
  await follow('Storage locations');
  await follow('default');
  await inspect('storage');
  await page.goto(`${home}/console/system/jobs`);
  await press('Check files');
  await press('Start');
  await see('100%');
  await see('Delete unused objects from storage');
  await inspect('jobs');
  await follow('Backups');
  await see('There are no backups in this storage location.');
  await press('Back up');
  await page.getByRole('dialog').getByRole('combobox').selectOption('default');
  await press('Start');
  await page.getByRole('button', { name: /^Verify: / }).waitFor();
  await inspect('backups');
  await follow('Busiest accounts');
  await press('Add a rate limit');
  await page.getByRole('dialog').getByLabel('Account').fill('admin');
  await fill('Requests per minute on each node', '600');
  await press('Save');
  await see('600 requests per minute on each node');
  await inspect('load');
  await press('Remove: admin');
  await see('No accounts have their own limit.');
  await follow('Server settings');
  await fill('Minimum length', '12');
  await press('Save: Passwords');
  await see('Saved');
  await page.reload();
  assert.equal(await page.getByLabel('Minimum length').inputValue(), '12');
  await inspect('settings');
  await follow('Audit log');
  await fill('Action', 'role.put');
  await press('Filter');
  await page.waitForURL(/action=role.put/);
  await page.getByText('created the role').first().click();
  await page.getByRole('columnheader', { name: 'After' }).waitFor();
  await press('Verify the log');
  await see(/The log is intact/);
  await inspect('audit');
  await fill('Repository', 'nowhere');
  await press('Filter');
  await page.waitForURL(/repository=nowhere/);
  await page.getByText('created the role').first().waitFor({ state: 'detached' });
}

await run(async () => {
  await page.goto(`${home}/console/`);
  await signIn();
  await heading('Home');
  for (const part of [repositories, people, policy, system, teams]) await part();
});
