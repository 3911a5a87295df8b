// SPDX-License-Identifier: Apache-2.0
// An administrator tests and adds a directory, {settings, group, secret}, and ann signs in with its password.
import assert from 'node:assert/strict';

import { fill, follow, heading, home, inspect, order, page, press, run, see, signIn } from './browser.mjs';

await run(async () => {
  await page.goto(`${home}/console/providers`);
  await signIn();
  await follow('ldap');
  await fill('Servers', order.settings.url);
  await fill('Service account', order.settings['bind-dn']);
  await fill('Password of the service account', order.settings['bind-password']);
  await fill('Where the users are', 'people');
  await press('Test');
  await page.locator('.field:has([name=user-base]) .error', { hasText: 'must be a whole DN' }).waitFor();
  await fill('Where the users are', order.settings['user-base']);
  await press('Test');
  await see('TLS failed');

  await page.getByText('Encryption').click();
  await fill('File with certificate authorities', order.settings['ca-file']);
  await fill('Roles of groups (JSON)', JSON.stringify({ [order.group]: 'reader' }));
  await fill('Name in the directory', 'ann');
  await fill('Password in the directory', order.secret);
  await press('Test');
  await see('All steps have passed');
  await inspect('directory');
  await press('Save');
  await see('Saved');

  await follow('ldap'); // the form now has the masked password
  await press('Test');
  await see('All steps have passed');
  await press('Sign out');

  await page.goto(`${home}/console/account`);
  await heading('Sign in');
  assert.equal(await page.getByText('Sign in with').count(), 0);
  await signIn(order.secret, 'ann');
  await heading('ann');
  await see('reader');
});
