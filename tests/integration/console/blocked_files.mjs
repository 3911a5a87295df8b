// SPDX-License-Identifier: Apache-2.0
// An administrator blocks one of three files with the same name, and then the others.
import { fill, home, inspect, page, press, run, see, signIn } from './browser.mjs';

const confirm = (name) => page.getByRole('dialog').getByRole('button', { name, exact: true }).click();

await run(async () => {
  await page.goto(`${home}/console/repositories/builds/packages/app.zip`);
  await signIn();
  await press('Block');
  await page.getByRole('dialog').getByLabel('File').selectOption('1.1/app.zip');
  await fill('Reason', 'INC-1');
  await inspect('block-file');
  await confirm('Block');
  await page.getByText('partly blocked').first().waitFor();
  await inspect('partly-blocked');
  await press('Block');
  await page.getByRole('dialog').getByLabel('File').selectOption({ label: 'All 2 files' });
  await fill('Reason', 'INC-2');
  await confirm('Block');
  await see(/blocked: INC-/);
});
