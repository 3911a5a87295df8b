// SPDX-License-Identifier: Apache-2.0
// An administrator adds an OpenID provider, {issuer, secret}, and somebody signs in with it.
import { fill, follow, heading, home, inspect, order, page, press, run, see, signIn } from './browser.mjs';

await run(async () => {
  await page.goto(`${home}/console/providers`);
  await signIn();
  await heading('Access');
  await follow('oidc');
  await fill('Issuer (URL)', order.issuer);
  await fill('Client ID', 'pantera');
  await fill('Client secret', order.secret);
  await page.getByLabel('Default role').selectOption('reader');
  await inspect('provider');
  await press('Save');
  await see('Saved');
  await press('Sign out');

  // Back to the screen that the person wanted to see.
  await page.goto(`${home}/console/account`);
  await press('Sign in with oidc');
  await page.fill('input[name=login]', 'frida');
  await page.fill('input[name=password]', 'right');
  await page.click('button[type=submit]');
  await page.waitForSelector('text=Authorize', { state: 'attached' });
  await page.click('button[type=submit]'); // the consent
  await heading('frida');
  await see('reader');

  await page.goto(order.device); // the link that `pantera login --browser` has printed
  await heading('Sign in a device');
  await inspect('device');
  await press('Allow');
  await see('The device is signed in.');
});
