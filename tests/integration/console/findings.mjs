// SPDX-License-Identifier: Apache-2.0
// An administrator follows an advisory to an image, and allows it and unknown contents for a promotion.
import assert from 'node:assert/strict';
import { fill, follow, home, inspect, order, page, press, run, see, signIn } from './browser.mjs';

async function allow(id) {
  await press(`Allow: ${id}`);
  await page.getByLabel('Repository to promote to').selectOption('production');
  await fill('Reason', 'accepted');
  await press('Allow');
  await page.getByRole('dialog').waitFor({ state: 'hidden' });
}

await run(async () => {
  await page.goto(`${home}/console/affected?q=${order.advisory}`);
  await signIn();
  for (const text of [/^Affected\.$/, 'Not checked: 1 image', 'Pulled: 2', 'same name: 1', 'old-web']) await see(text);
  assert.equal(await page.getByRole('link', { name: 'old-web' }).count(), 0);
  await inspect('affected-images');
  const [download] = await Promise.all([page.waitForEvent('download'), press('Export as CSV')]);
  await download.saveAs(order.csv);
  await page.getByRole('link', { name: 'staging-web' }).first().click();
  for (const text of ['npm:shown 1.0.0', 'fixed in 2.0.0', 'Tool: grype 1 · Scanned', 'source or scan: apk']) await see(text);
  await see('Pulls are rejected. VULNERABLE');
  await inspect('image-findings');
  await allow(order.advisory);
  await page.goto(`${home}/console/repositories/staging`);
  for (const text of ['Findings: 1', 'Not fully checked', 'Unknown contents']) await see(text);
  await inspect('list-findings');
  await follow('bare');
  await allow(order.bare);
  await inspect('image-unknown');
});
