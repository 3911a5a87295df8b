// SPDX-License-Identifier: Apache-2.0
// The home page and the cluster page name the failing proxy "mirror", and its settings take it offline.
import { follow, home, inspect, page, press, run, see, signIn } from './browser.mjs';

await run(async () => {
  await page.goto(`${home}/console/`);
  await signIn();
  await see('First failure: ');
  await page.goto(`${home}/console/system`);
  await see('of mirror is failing');
  await inspect('failing-upstream');
  await page.goto(`${home}/console/`);
  await page.getByText('The upstream of mirror is failing').click();
  await follow('Settings');
  await page.getByLabel('Offline').check();
  await inspect('offline-settings');
  await press('Save');
  await see('Saved');
  await page.goto(`${home}/console/`);
  await see('mirror is offline');
  await inspect('offline-home');
});
