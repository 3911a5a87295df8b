// SPDX-License-Identifier: Apache-2.0
// An administrator restores a purged folder from a backup. One of its files has been published again.
import assert from 'node:assert/strict';

import {fill, heading, home, inspect, page, press, run, see, signIn} from './browser.mjs';

const dialog = () => page.getByRole('dialog');

await run(async () => {
  await page.goto(`${home}/console/`);
  await signIn();
  await heading('Home');
  await page.goto(`${home}/console/system/backups`);
  await press('Restore a package');
  await dialog().getByLabel('Repository').selectOption('files');
  await fill('Package or folder', 'nothing/');
  await press('Preview');
  await dialog().getByText(/'nothing\/' not found in repository 'files'/).waitFor();
  await inspect('package-restore');
  await fill('Package or folder', 'docs/');
  await dialog().getByLabel('Include purged versions').check();
  await press('Preview');
  await see(/to restore: 1 · skipped: 1 · already in the repository: 0/);
  await inspect('package-restore-preview');
  await dialog().getByRole('button', {name: 'Restore', exact: true}).click();
  await see('Restored: 1 of 2');
  assert.match(await dialog().textContent(), /docs\/aSkipped: it exists with different content/);
});
