// SPDX-License-Identifier: Apache-2.0
// An administrator previews a rule, waives an advisory, takes that back, and releases malware.
import {fill, follow, heading, home, inspect, order, page, press, run, see, signIn} from './browser.mjs';

const closed = () => page.getByRole('dialog').waitFor({state: 'hidden'});

await run(async () => {
  await page.goto(`${home}/console/policy/preview`);
  await signIn();
  await heading('Policy');
  await page.getByLabel('Repository', {exact: true}).selectOption(order.proxy);
  await page.getByLabel('Reject at or above this severity').selectOption('high');
  await press('Preview');
  await see(`${order.package} 1.2.0`);
  await inspect('rule-preview');
  await follow(`${order.package} 1.2.0`);
  await see('Findings: 1');
  await inspect('findings');
  await press(`Waive: ${order.id}`);
  await fill('Reason', 'not reachable');
  await press('Create');
  await closed();
  await page.goto(`${home}/console/policy/waivers`);
  await press(`Revoke: ${order.id} npm:${order.package}`);
  await press('Revoke');
  await closed();
  await page.goto(`${home}/console/explain?${order.malware}`);
  await press('Allow this version');
  await fill('Reason', 'for the laboratory');
  await press('Allow');
  await press('Allow the malware');
  await closed();
  await page.goto(`${home}/console/policy/releases`);
  await see('for the laboratory');
  await inspect('releases');
});
