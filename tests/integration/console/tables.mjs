// SPDX-License-Identifier: Apache-2.0
// An administrator tidies up versions and files, and renames a repository. Then ann, who reads only the group,
// follows a link to its member: {reader} is her password.
import assert from 'node:assert/strict';

import {fill, follow, heading, home, inspect, order, page, press, run, see, signIn} from './browser.mjs';

const open = (path) => page.goto(`${home}/console${path}`);
const names = () => page.locator('.selectable tbody th a').allTextContents();
const confirm = (name) => page.getByRole('dialog').getByRole('button', {name, exact: true}).click();

async function deleteAllThatMatch(label, text, count) {
  await fill(label, text);
  await see(`0 of ${count} selected`);
  await page.getByLabel('Select all').check();
  await press('Delete selected');
  await see(`Delete the selection (${count})?`);
}

async function versions() {
  await open('/repositories/npm/packages/ui');
  await follow('Show all');
  await see('0 of 1,000 selected');
  assert.deepEqual((await names()).slice(24, 27), ['2.0.0-canary.0', '1.974.0', '1.973.0']);
  await inspect('versions');
  await deleteAllThatMatch('Filter by version', 'canary', 25);
  await inspect('versions-delete');
  await confirm('Delete');
  await see('Versions deleted: 25 of 25');
}

async function files() {
  await open('/repositories/files/files/nightly');
  await see('0 of 120 selected');
  assert.deepEqual((await names()).slice(8, 11), ['build-9/', 'build-10/', 'build-11/']);
  assert.match(await page.locator('.selectable tbody tr').nth(99).textContent(), /^build-100\/100\skB/);
  await inspect('folder');
  await deleteAllThatMatch('Filter by name', 'd-10', 11);
  await confirm('Delete');
  await see('Deleted: 11 of 11');
}

async function settings() {
  await open('/repositories/files/settings');
  await page.locator('.fold > summary', {hasText: /Quota.*: 10 MB/}).waitFor();
  await inspect('folded-settings');
  await press('Rename');
  await page.getByRole('dialog').getByText('The role team (ann)').waitFor();
  await inspect('rename');
}

async function otherPages() {
  await open('/quickstart?format=docker');
  await press('Docker Hub');
  assert.equal(await page.locator('.upstream input').first().inputValue(), 'https://registry-1.docker.io');
  await inspect('presets');
  await open('/system/audit?repository=files&action=import.put');
  await see('admin uploaded');
  await inspect('audit-filter');
  await open('/affected?q=npm:ui@1.1.0');
  await see(/Affected\. .*: 1/);
  assert.doesNotMatch((await page.locator('.notice').allTextContents()).join(), /`|\dT\d/);
  await inspect('affected-counts');
  await open('/manual/docs/guide/cli.md');
  await page.locator('.manual').getByRole('button', {name: 'Copy'}).first().waitFor();
  await inspect('manual-copy');
}

async function linkToAMember() {
  await page.context().clearCookies();
  await open('/repositories/npm/packages/ui?version=1.2.0');
  await signIn(order.reader, 'ann');
  await see('You can open a package with this name in');
  await inspect('elsewhere');
  await follow('all');
  await page.locator('.version.shown', {hasText: '1.2.0'}).waitFor();
}

await run(async () => {
  await open('/repositories');
  await signIn();
  await heading('Repositories');
  await versions();
  await files();
  await settings();
  await otherPages();
  await linkToAMember();
});
