// SPDX-License-Identifier: Apache-2.0
// An administrator follows the home page's warning, asks for a version, exports the answer and blocks it.
import { fill, heading, home, inspect, order, page, press, run, see, signIn } from './browser.mjs';

await run(async () => {
  await page.goto(`${home}/console/`);
  await signIn();
  await page.getByRole('link', { name: new RegExp(order.advisory) }).click();
  await heading('Who is affected?');
  await see('Downloaded: 1');
  await fill('Package or advisory', 'CVE-1999-0');
  await press('Look up');
  await see('not found in the imported data');
  await fill('Package or advisory', 'npm:debug@4.4.2');
  await press('Look up');
  await see(order.label);
  await see('may resolve to');
  await inspect('affected');
  const [download] = await Promise.all([page.waitForEvent('download'), press('Export as CSV')]);
  await download.saveAs(order.csv);
  await press('Block: debug');
  await fill('Reason', 'steals tokens');
  await press('Block');
  await page.getByRole('dialog').waitFor({ state: 'hidden' });
});
