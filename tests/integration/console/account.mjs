// SPDX-License-Identifier: Apache-2.0
// Somebody manages the own account: a token, a new password, a second factor, sessions.
import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { fill, follow, heading, home, inspect, order, page, press, run, see, signIn } from './browser.mjs';

// RFC 6238 with the defaults of all authenticator apps. `later`: steps of 30 seconds.
function totp(secret, later = 0) {
  const bits = [...secret].map((c) => 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567'.indexOf(c).toString(2).padStart(5, '0')).join('');
  const key = Buffer.from(bits.match(/.{8}/g).map((byte) => parseInt(byte, 2)));
  const step = Buffer.alloc(8);
  step.writeBigUInt64BE(BigInt(Math.floor(Date.now() / 30000) + later));
  const hash = createHmac('sha1', key).update(step).digest();
  return String((hash.readUInt32BE(hash[19] & 15) & 0x7fffffff) % 1e6).padStart(6, '0');
}

await run(async () => {
  await page.goto(`${home}/console/account`);
  await signIn();
  await heading('Change password'); // the administrator has set the first one
  const password = 'Green-teapot-88';
  await fill('Current password', order.password);
  await fill('New password', password);
  await press('Change password');
  await heading(order.name);

  await press('New token');
  await fill('Label', 'laptop');
  await press('Create');
  await see('Copy the token now.');
  const token = await page.locator('dialog pre').textContent();
  assert.equal((await fetch(`${home}/api/v1/auth/me`, { headers: { Authorization: `Bearer ${token}` } })).status, 200);
  await inspect('new-token');
  await press('Close');
  await press('Revoke: laptop');
  await page.getByRole('dialog').getByRole('button', { name: 'Revoke', exact: true }).click();
  await see('There are no tokens.');
  assert.equal((await fetch(`${home}/api/v1/auth/me`, { headers: { Authorization: `Bearer ${token}` } })).status, 401);

  await press('Turn on');
  await fill('Password', password);
  await press('Continue');
  await see('Enter this secret in your authenticator app:');
  const secret = await page.locator('dialog pre').textContent();
  await fill('One-time password', totp(secret));
  await press('Continue');
  await see('Keep these codes in a safe place.');
  await press('Close');
  await see('Two-factor authentication is on. Unused backup codes: 10.');
  await see('this session');
  await inspect('account');

  await press('Sign out');
  await heading('Sign in');
  await signIn(password);
  await fill('One-time password', totp(secret, 1)); // each works once
  await press('Sign in');
  await heading(order.name);
});
