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
  await fill('Service account password', order.settings['bind-password']);
  await fill('User search base', 'people');
  await press('Test');
  await page.locator('.field:has([name=user-base]) .error', { hasText: 'must be a full DN' }).waitFor();
  await fill('User search base', order.settings['user-base']);
  await press('Test');
  await see('TLS failed');

  await page.getByText('Encryption').click();
  await fill('CA certificate file', order.settings['ca-file']);
  await fill('Group-to-role mapping (JSON)', JSON.stringify({ [order.group]: 'reader' }));
  await fill('Directory username', 'ann');
  await fill('Directory password', order.secret);
  await press('Test');
  await see('All steps passed');
  await inspect('directory');
  await press('Save');
  await see('Saved');

  await follow('ldap'); // the form now has the masked password
  await press('Test');
  await see('All steps passed');
  await press('Sign out');

  await page.goto(`${home}/console/account`);
  await heading('Sign in');
  assert.equal(await page.getByText('Sign in with').count(), 0);
  await signIn(order.secret, 'ann');
  await heading('ann');
  await see('reader');
});
