// SPDX-License-Identifier: Apache-2.0
// An administrator follows a quota warning to the largest file, and deletes it.
import { home, inspect, page, press, run, see, signIn } from './browser.mjs';

const follow = (name) => page.getByRole('link', { name }).first().click();

await run(async () => {
  await page.goto(`${home}/console/`);
  await signIn();
  await follow('“builds” has nearly reached its quota');
  await page.getByRole('row', { name: /nightly\/ builds 950 kB/ }).waitFor();
  await follow('nightly/41/app.zip');
  await press('Delete');
  await page.getByRole('dialog').getByRole('button', { name: 'Delete', exact: true }).click();
  await see(/Quota: 250 kB of 1 MB/);
  await inspect('quota');
  await follow('Storage usage');
  await see('shop/web');
  await page.getByRole('row', { name: /builds.*700 kB.*250 kB/ }).waitFor();
  await inspect('storage-usage');
});
