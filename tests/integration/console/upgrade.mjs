// SPDX-License-Identifier: Apache-2.0
// An administrator finalizes an upgrade, and then the cluster loses its majority: {previous, others}. `others`: the
// process ids of the test's other nodes.
import assert from 'node:assert/strict';
import { expectStatus, follow, heading, home, inspect, order, page, press, run, see, signIn } from './browser.mjs';

async function waitForRewrites() {
  const readState = async () => (await (await fetch('/api/v1/cluster')).json()).upgrade.state;
  while (await page.evaluate(readState) !== 'done') await page.waitForTimeout(100);
}

async function finalize() {
  await page.getByRole('link', { name: /^The upgrade to .* is pending$/ }).click();
  await heading('Cluster');
  await see('The upgrade is on hold');
  assert.equal(await page.locator('.node').getByText(/^Version \d/).count(), 3);
  await inspect('upgrade-held');
  await press('Finalize');
  await see(`You will no longer be able to roll back to ${order.previous}`);
  await page.getByRole('dialog').getByRole('button', { name: 'Finalize' }).click();
  await waitForRewrites();
  await press('Hold the next upgrade');
  await see('The next upgrade will be held');
  await see('No upgrade in progress');
}

// The rewrites of an empty registry end too soon to be seen, so the answer gets one here.
async function watchRewrite() {
  await page.route('**/api/v1/cluster', async (route) => {
    const json = await (await route.fetch()).json();
    Object.assign(json.upgrade, { state: 'rewriting', rewrite: { name: 'depth of files', rows: 2500, percent: 40, failed: false } });
    await route.fulfill({ json });
  }, { times: 1 });
  await press('Refresh');
  await see('2,500 rows');
  await inspect('upgrade-rewriting');
}

async function loseMajority() {
  expectStatus(503);
  for (const pid of order.others) process.kill(pid, 'SIGKILL');
  while ((await fetch(`${order.repositories}/.ready`)).ok) await page.waitForTimeout(100);
  await follow('Cluster');
  await see('It can reach 1 of 3 members');
  await page.reload();
  await see('It can reach 1 of 3 members');
  await inspect('no-majority');
}

await run(async () => {
  await page.goto(`${home}/console/`);
  await signIn();
  await finalize();
  await watchRewrite();
  await loseMajority();
});
