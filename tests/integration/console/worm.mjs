// SPDX-License-Identifier: Apache-2.0
// An administrator sees what an infected token has published, and contains it.
import { fill, heading, home, inspect, order, page, press, run, see, signIn } from './browser.mjs';

await run(async () => {
  await page.goto(`${home}/console/affected?q=${order.question}`);
  await signIn();
  await heading('Who is affected?');
  await see('Published afterwards: 1');
  await see('not blocked');
  await inspect('worm');
  await press('Contain');
  const dialog = page.getByRole('dialog');
  await dialog.getByText(order.release).waitFor();
  await inspect('worm-plan');
  await fill('Reason', 'worm');
  await dialog.getByRole('button', { name: 'Contain' }).click();
  await dialog.getByText('revoked', { exact: true }).waitFor();
  await dialog.getByText('blocked', { exact: true }).waitFor();
  await inspect('worm-done');
  await press('Close');
  await page.getByText('not blocked').waitFor({ state: 'hidden' });
  await page.getByRole('button', { name: 'Contain' }).waitFor({ state: 'hidden' });
});
