// SPDX-License-Identifier: Apache-2.0
// An administrator turns the continuous backup on. With {problem}: a new cluster has found that backup.
import assert from 'node:assert/strict';
import { fill, follow, heading, home, inspect, order, page, press, run, see, signIn } from './browser.mjs';

const PERIOD = 'How far back you can restore, such as 7d (0s: only the newest state)';
const count = (text) => page.getByText(text, { exact: true }).count();

async function turnOn() {
  await see('Your files have no backup');
  assert.equal(await count('Backup lag'), 0);
  await follow('Backups');
  await follow('Configure');
  await fill(PERIOD, '7d');
  await press('Save: Continuous backup');
  await follow('Backups');
  await see('7 days');
  while (!(await count('active'))) {
    await page.reload();
    await see('7 days');
  }
  await page.goto(`${home}/console/`);
  await page.locator('.figure', { hasText: 'Backup lag' }).getByText(/^[\d.]+ secs?$/).waitFor();
  await inspect('continuous-home');
  await follow('Backup lag');
  await page.getByRole('table').getByText('base', { exact: true }).waitFor();
  await see('Earliest restore point');
  await inspect('continuous-backups');
  await follow('Configure');
  assert.equal(await page.getByLabel(PERIOD).inputValue(), '7d');

  await page.context().clearCookies();
  await page.goto(`${home}/console/`);
  await signIn(order.password, 'ann');
  await page.locator('.figure').first().waitFor();
  assert.equal(await count('Backup lag'), 0);
}

async function foreignLog() {
  await see(order.problem);
  assert.equal(await count('First steps'), 0);
  await follow('The continuous backup is falling behind');
  await see('another cluster’s log');
  await page.evaluate(() => localStorage.setItem('language', 'de'));
  await page.reload();
  await see('Log eines anderen Clusters');
  await see(order.problem);
  await inspect('continuous-foreign');
}

await run(async () => {
  await page.goto(`${home}/console/`);
  await signIn();
  await heading('Home');
  await (order.problem ? foreignLog() : turnOn());
});
