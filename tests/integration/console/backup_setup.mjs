// SPDX-License-Identifier: Apache-2.0
// An administrator follows the warning on the home page, and sets backups up in one form.
import assert from 'node:assert/strict';
import { fill, follow, heading, home, inspect, order, page, press, run, see, signIn } from './browser.mjs';

const count = (text) => page.getByText(text, { exact: true }).count();

await run(async () => {
  await page.goto(`${home}/console/`);
  await signIn();
  await heading('Home');
  await follow('Your files have no backup');
  await press('Set up backups');
  await fill('Bucket or folder', 's3://no-such-bucket');
  await fill('Cluster key', '00000000 wrong');
  await press('Start');
  await page.getByRole('dialog').getByText(/lacks this cluster's key/).waitFor();
  await fill('Cluster key', order.key);
  await page.getByRole('dialog').getByText('Another endpoint or access key').click();
  await fill('Endpoint', order.endpoint);
  await fill('Access key ID', order.id);
  await fill('Secret access key', order.secret);
  await press('Start');
  await page.getByRole('dialog').getByText(/bucket/i).and(page.getByRole('alert')).waitFor();
  await inspect('backup-setup');
  await fill('Bucket or folder', `s3://${order.bucket}/backups`);
  await press('Start');
  await see('Last rehearsal');
  await inspect('backup-schedule');
  await see('good');
  await page.goto(`${home}/console/`);
  await page.locator('.figure').first().waitFor();
  assert.equal(await count('Your files have no backup'), 0);
});
