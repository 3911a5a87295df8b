// SPDX-License-Identifier: Apache-2.0
// An administrator allows the fix for the advisory {id}, a blocked version, and a release with a pin.
import assert from 'node:assert/strict';
import {fill, follow, home, inspect, order, page, press, run, see, signIn} from './browser.mjs';

const dialog = page.getByRole('dialog');
const confirm = (name) => dialog.getByRole('button', {name, exact: true}).click();
const closed = () => dialog.waitFor({state: 'hidden'});

await run(async () => {
  await page.goto(`${home}/console/`);
  await signIn();
  await see('Security fixes in cooldown');
  await inspect('fixes-home');
  await page.goto(`${home}/console/repositories/mirror/packages/lib?version=1.0.1`);
  await page.locator('.notice.info').getByText('in cooldown').waitFor();
  await inspect('fixes-package');
  await follow('Policy');
  await see(`Fixes ${order.id}`);
  await inspect('fixes-blocked');
  await page.getByRole('button', {name: 'Allow: lib 1.0.1'}).first().click();
  assert.equal(await page.getByLabel('Reason', {exact: true}).inputValue(), `fixes ${order.id}`);
  await confirm('Allow');
  await closed();
  await page.getByText('Security fixes in cooldown').waitFor({state: 'hidden'});
  await follow('Exceptions');
  await press('Allow');
  await fill('Package or advisory', 'other');
  await fill('Version', '2.0.0');
  await dialog.getByLabel('Repository').selectOption('mirror');
  await fill('Reason', 'research');
  await inspect('allow-dialog');
  await confirm('Allow');
  await see('INC-7');
  await inspect('allow-override');
  await confirm('Override the block');
  await closed();
  await see(/overrides block \d+/);
  await inspect('fixes-exceptions');
  await page.getByLabel('Filter exceptions').fill('research');
  await page.getByText(`fixes ${order.id}`).waitFor({state: 'hidden'});
  await press('Remove: other 2.0.0');
  await confirm('Remove');
  await page.getByRole('button', {name: 'Remove: other 2.0.0'}).waitFor({state: 'hidden'});
  await press('Allow');
  await fill('Package or advisory', 'tool');
  await fill('Version', '1.0.0');
  await dialog.getByLabel('Repository').selectOption('mirror');
  await fill('Reason', 'research');
  await confirm('Allow');
  await see('tool-linux 1.0.0');
  await inspect('allow-pins');
  await confirm('Allow them too');
  await closed();
  await page.getByRole('button', {name: 'Remove: tool-linux 1.0.0'}).waitFor();
});
