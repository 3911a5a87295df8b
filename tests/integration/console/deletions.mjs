// SPDX-License-Identifier: Apache-2.0
// An administrator deletes files, tags and repositories, and then undoes or purges these deletions.
// {many} is the number of files in the folder "many".
import assert from 'node:assert/strict';

import {fill, follow, heading, home, inspect, order, page, press, run, see, signIn} from './browser.mjs';

const open = (path) => page.goto(`${home}/console${path}`);
const confirm = (name) => page.getByRole('dialog').getByRole('button', {name, exact: true}).click();
const closed = () => page.getByRole('dialog').waitFor({state: 'detached'});
const buttonCount = (name) => page.getByRole('button', {name}).count();

async function remove(name, promise) {
  await press(`Delete: ${name}`);
  await see(promise);
  await confirm('Delete');
  await closed();
}

async function undoAtOnce() {
  await remove('many', 'This can be undone for 7 days, unless the storage is already full.');
  await see('“many” was deleted.');
  await inspect('deletions-offer');
  await press('Undo');
  await see(`Restored: ${order.many} of ${order.many}`);
  await page.getByRole('link', {name: 'many/'}).waitFor();
  assert.equal(await buttonCount('Undo'), 0);

  await open('/repositories/nothing/files/');
  await remove('a', 'This cannot be undone.');
  await see('“a” was deleted.');
  assert.equal(await buttonCount('Undo'), 0);
}

// One file of this deletion has been published again.
async function undoWithConflict() {
  await open('/repositories/files/deletions');
  await see('2 files (6 bytes) · by ');
  await inspect('deletions-repository');
  await follow('old/a, …');
  await see(/^DELETE \/api\/v1\/repositories\/files\/packages/);
  await inspect('deletion');
  await press('Undo');
  await see('Will be restored: 1 of 2');
  await inspect('deletion-preview');
  await confirm('Undo');
  await see('Restored: 1 of 2');
  assert.match(await page.getByRole('dialog').textContent(), /old\/aSkipped: it has been published again/);
  await inspect('deletion-report');
  await press('Close');
}

async function purge() {
  const deletion = page.url();
  await open('/repositories');
  await see('+ 3 bytes deleted');
  await inspect('deletions-sizes');
  await open('/system/storages');
  await see('including 3 bytes of deleted files');
  await page.goto(deletion);
  await press('Purge');
  await see('Purge 1 file of this deletion from “files”?');
  await see(/The content will remain in|No other file, deletion or backup has this content/);
  await confirm('Purge');
  await see('Files purged: 1');
  assert.equal(await buttonCount(/Undo|Purge/), 0);
}

async function restoreByPath() {
  await open('/repositories/kept/files/');
  await remove('docs', 'This can be undone for 14 days.');
  await press('Dismiss message');
  await open('/repositories/kept/deletions');
  await follow('By file');
  await see('docs/b & c');
  await inspect('deletions-by-file');
  await press('Restore: docs/b & c');
  await see('Files restored: 1');
  await press('Restore a folder');
  await page.getByRole('textbox', {name: 'Folder'}).fill('docs');
  await press('Restore');
  await see('Files restored: 2');
  await see('There is nothing to restore.');
}

async function undoBulk() {
  await open('/repositories/images/packages/web');
  await page.getByLabel('Select all', {exact: true}).check();
  await press('Delete selected');
  await see('This can be undone for 7 days');
  await confirm('Delete the images');
  await see('Images deleted: 3 of 3');
  await press('Undo');
  await see(/Restored: (\d+) of \1/);
}

// The name "team" has been reused.
async function restoreRepositories() {
  await open('/repositories/kept/settings');
  await press('Delete repository');
  await see('This can be undone for 14 days.');
  await confirm('Delete repository');
  await press('Undo');
  await page.getByRole('link', {name: 'kept', exact: true}).waitFor();

  await follow('Deletions');
  await heading('Deletions');
  await inspect('deletions');
  await press('Undo: Repository team');
  await fill('New name', 'files');
  await confirm('Restore');
  await see('The name “files” is in use.');
  await inspect('deletion-name');
  await fill('New name', 'team-old');
  await confirm('Restore');
  await see('Restored: 1 of 1');
}

async function promiseNothing() {
  await open('/repositories/all/settings');
  await press('Delete repository');
  await see('This cannot be undone.');
}

async function readOnly() {
  await open('/repositories/team/files/');
  await remove('new', 'This can be undone');
  await page.context().clearCookies();
  await open('/deletions');
  await signIn(order.password, 'rita');
  await follow('new');
  await heading(/^Deletion \d+/);
  await see('can be undone');
  assert.equal(await buttonCount(/Undo|Purge/), 0);
}

async function undoOverwrite() {
  await open('/repositories/tools/deletions');
  await see('overwritten by admin');
  await follow('setup.sh');
  await see('Overwritten with other content');
  await press('Undo');
  await see('The earlier content replaces the current content.');
  await confirm('Undo');
  await see('Restored: 1 of 1');
}

await run(async () => {
  await open('/repositories/files/files/');
  await signIn();
  const parts = [undoAtOnce, undoWithConflict, purge, restoreByPath, undoBulk, restoreRepositories];
  for (const part of [...parts, undoOverwrite, promiseNothing, readOnly]) await part();
});
