// SPDX-License-Identifier: Apache-2.0
// An administrator previews a rule, allows an advisory, takes that back, and allows malware.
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
  await press(`Allow: ${order.id}`);
  await fill('Reason', 'not reachable');
  await press('Allow');
  await closed();
  await page.goto(`${home}/console/policy/exceptions`);
  await press(`Remove: ${order.id}`);
  await press('Remove');
  await closed();
  await page.goto(`${home}/console/explain?${order.malware}`);
  await press('Allow this version');
  await fill('Reason', 'for the laboratory');
  await press('Allow');
  await press('Allow the malware');
  await closed();
  await page.goto(`${home}/console/policy/exceptions`);
  await see('for the laboratory');
  await inspect('exceptions');
});
