// SPDX-License-Identifier: Apache-2.0
// An administrator sends a delivery again, makes a webhook, tests it and deletes it.
import { fill, follow, heading, home, inspect, order, page, press, run, see, signIn } from './browser.mjs';

await run(async () => {
  await page.goto(`${home}/console/webhooks`);
  await signIn();
  await heading('Webhooks');
  await inspect('webhooks');
  await follow(order.webhook);
  await see('artifact_published');
  await inspect('webhook');
  await page.getByRole('button', { name: /^Send again/ }).click();

  await page.goto(`${home}/console/new-webhook`);
  await fill('Name', 'chat');
  await fill('Payload URL', order.receiver);
  await page.getByLabel('block_added').check();
  await fill('Repositories', 'nowhere');
  await press('Create');
  await see("repository 'nowhere' not found");
  await inspect('new-webhook');
  await fill('Repositories', '');
  await press('Create');
  await see('whsec_');
  await press('Close');
  await press('Send a test event');
  await see('The receiver accepted the event.');
  await press('Delete');
  await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click();
  await heading('Webhooks');
});
