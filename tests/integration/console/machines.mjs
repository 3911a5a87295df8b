// SPDX-License-Identifier: Apache-2.0
// An administrator makes a service account, replaces its token, trusts a job, and sees what a job has published.
import { fill, follow, heading, home, inspect, order, page, press, run, see, signIn } from './browser.mjs';

await run(async () => {
  await page.goto(`${home}/console/service-accounts`);
  await signIn();
  await heading('Service accounts');
  await inspect('service-accounts');
  await press('New service account');
  await fill('Name', 'release');
  await page.getByLabel('writer').check();
  await press('Create');
  await heading('release');
  await press('New token');
  await page.getByRole('dialog').getByRole('textbox').first().fill('deploy');
  await press('Create');
  await press('Close');
  await press('Replace: deploy');
  await press('Replace');
  await see('eyJ');
  await press('Close');
  await inspect('service-account');

  await page.goto(`${home}/console/new-trust-rule`);
  await fill('Name', 'release');
  await fill('Issuer', order.issuer);
  await fill('Conditions', 'ref=refs/heads/main');
  await page.getByLabel('Service account').selectOption('release');
  await fill('Repositories', 'npm-libs');
  await press('Create');
  await see('must specify an owner or a project');
  await inspect('new-trust-rule');
  await fill('Conditions', 'ref=refs/heads/main\nrepository_id = 4711');
  await press('Create');
  await see('repository_id=4711');
  await inspect('trust-rules');
  await follow('release');
  await press('Save');
  await heading('Trust rules');

  await page.goto(`${home}/console/repositories/file-libs/packages/${order.published}`);
  await see(order.workflow);
  await inspect('package-of-a-job');
});
