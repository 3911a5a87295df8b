// SPDX-License-Identifier: Apache-2.0
// An administrator deletes a folder, and restores one of its files and then the rest.
import { follow, home, inspect, page, press, run, see, signIn } from './browser.mjs';

await run(async () => {
  await page.goto(`${home}/console/repositories/kept/files/`);
  await signIn();
  await press('Delete: docs');
  await see('It can be restored for 14d.');
  await press('Delete');
  await page.locator('main:focus').waitFor();
  await follow('Deleted files');
  await see('docs/b & c');
  await inspect('deleted');
  await press('Restore: docs/b & c');
  await see('Files restored: 1');
  await press('Restore a folder');
  await page.getByRole('textbox', { name: 'Folder' }).fill('docs');
  await press('Restore');
  await see('Files restored: 2');
  await see('There is nothing to restore.');
});
