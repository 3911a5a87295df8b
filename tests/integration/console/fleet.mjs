// SPDX-License-Identifier: Apache-2.0
// An administrator finds an offline agent, looks where an image runs, and deletes the agent.
import { follow, heading, home, inspect, page, press, run, see, signIn } from './browser.mjs';

await run(async () => {
  await page.goto(`${home}/console/`);
  await signIn();
  await follow('Image retention is paused');
  await heading('Fleet');
  await see('cannot read its workloads: <b>forbidden</b>');
  await inspect('fleet');
  await follow('eu');
  await see('backdoor');
  await page.getByLabel('Filter by namespace, name or image').fill('nightly');
  await page.getByText('shop/web-2').waitFor({ state: 'hidden' });
  await page.getByLabel('Filter by namespace, name or image').fill('');
  await see('shop/web-2');
  await inspect('agent');

  await page.goto(`${home}/console/repositories/prod/packages/app?version=1`);
  await see('Running: 12. Referenced only: 1.');
  await inspect('where-it-runs');
  await press('Show more');
  await see('web-6');
  await press('Show more');
  await see('nightly');
  await page.goto(`${home}/console/affected?q=docker:app@1`);
  await see('In use: 13');
  await inspect('affected-running');

  await page.goto(`${home}/console/fleet/blind`);
  await press('Delete');
  await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click();
  await heading('Fleet');
  await see('2 of 2');
});
