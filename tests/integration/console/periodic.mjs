// SPDX-License-Identifier: Apache-2.0
// An administrator follows the home page's warning to the periodic work that fails.
import assert from 'node:assert/strict';
import { follow, heading, home, inspect, page, run, see, signIn } from './browser.mjs';

await run(async () => {
  await page.goto(`${home}/console/`);
  await signIn();
  await follow('A periodic task is failing');
  await heading('Jobs');
  await see('simulated failure from the test fault periodic.tokens');
  const rows = page.getByRole('region', { name: 'Periodic tasks' }).locator('tbody tr');
  assert.match(await rows.first().textContent(), /Remove expired and revoked tokens.*failing/);
  assert.match(await rows.last().textContent(), /healthy/);
  await inspect('periodic-work');
});
