// SPDX-License-Identifier: Apache-2.0
// Somebody looks for packages: {package, blocked}. Nothing in a package runs a script.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { fill, follow, heading, home, inspect, order, page, press, run, see, signIn } from './browser.mjs';

await run(async () => {
  await page.goto(order.repositories); // leads to the console
  await heading('Sign in');
  assert.equal(new URL(page.url()).origin, home);
  await inspect('sign-in');
  await signIn('wrong');
  await see('Incorrect username or password.');
  await signIn();
  await heading('Home');
  const loaded = await page.evaluate(() => performance.getEntriesByType('resource')
    .filter(({ name }) => name.includes('/console/assets/')).map(({ name, encodedBodySize }) => [name, encodedBodySize]));
  const bytes = loaded.reduce((sum, [, size]) => sum + size, 0);
  console.log(`FIGURE console: the first view loads ${bytes} compressed bytes`);
  assert.ok(bytes > 10000 && bytes < 150000, `the first view has ${bytes} bytes`);
  assert.ok(!loaded.some(([name]) => name.includes('policy')), 'the first view loads other screens');
  assert.equal(await page.evaluate(() => document.cookie), '', 'scripts can read the session');
  await see('Cache hit rate');
  await inspect('home');

  // Only with the keyboard: search, and open the first result.
  await page.keyboard.press('/');
  await page.keyboard.type(order.package.slice(-5));
  await page.keyboard.press('Enter');
  await page.getByRole('navigation', { name: 'Formats' }).getByRole('link', { name: 'npm' }).waitFor();
  await inspect('search');
  await page.reload();
  await heading('Search');
  assert.equal(await page.getByLabel('Search packages and files').inputValue(), order.package.slice(-5));
  await page.getByRole('navigation', { name: 'Formats' }).getByRole('link', { name: 'npm' }).waitFor();
  await page.keyboard.press('Tab'); // the order of the results
  await page.keyboard.press('Tab');
  await page.keyboard.press('Enter');
  await heading(order.package);
  await see(`--registry=${order.repositories}/npm/`);
  await page.getByRole('heading', { name: 'Usage' }).waitFor();
  await see('Shows <b>texts</b> as texts');
  await inspect('package');
  await follow('1.0.0');
  await see('use 2.x'); // why 1.0.0 is deprecated
  assert.equal(await page.locator('main script, main img, main a[href^="javascript:"]').count(), 0);

  // The address survives signing out and in.
  const address = page.url();
  await press('Sign out');
  await heading('Sign in');
  await page.goto(address);
  await signIn();
  await heading(order.package);
  assert.equal(page.url(), address);

  await follow('npm');
  await follow('Set up');
  await see('your token');
  await page.getByLabel('Allow publishing').check();
  await press('New token');
  await see(/_authToken=eyJ/);

  // The configuration works as pasted, and the screens notice what the client does.
  const cwd = `${order.profile}-project`;
  const env = { PATH: process.env.PATH, HOME: cwd };
  const npmrc = await page.getByText(/_authToken=eyJ/).first().textContent();
  const registry = `--registry=http:${npmrc.match(/(\/\/\S+):_authToken/)[1]}`;
  const npm = (...words) => execFileSync('npm', [...words, registry], { cwd, env, stdio: 'pipe' });
  mkdirSync(cwd);
  writeFileSync(`${cwd}/.npmrc`, npmrc);
  writeFileSync(`${cwd}/package.json`, '{"name": "fresh", "version": "1.0.0"}');
  await see('Waiting for the first request');
  npm('install', 'other');
  await see('Your npm client has just connected.');
  await inspect('setup');
  await follow('Packages');
  await page.getByRole('link', { name: 'other', exact: true }).waitFor();
  npm('publish');
  await follow('fresh');
  await heading('fresh');
  await see('^0.1.0');
  await inspect('dependencies');
  await follow('other');
  await heading('Search');
  await follow('other');
  await heading('other');
  await page.goto(`${home}/console/repositories/proxy/packages/${order.blocked}`);
  await see(/in cooldown. It becomes available in 7 days/);
  await inspect('blocked');
  await follow('Troubleshoot this install');
  await heading('Explain');
  await see('rejected');
  await fill('URL, error message or package', `npm ERR! 403 GET ${order.repositories}/proxy/other/-/other-0.1.0.tgz blocked`);
  await press('Explain');
  await page.getByRole('button', { name: 'Allow this version' }).waitFor();
  await inspect('explain');
  await page.goto(`${home}/console/repositories/proxy/packages/${order.blocked}`);
  await heading(order.blocked);
  await page.getByLabel('Language').selectOption('de');
  await see(/in der Wartezeit. Sie wird in 7 Tagen verfügbar/);
  await press('Freigeben');
  await fill('Grund', 'dringend');
  await page.getByRole('dialog').getByRole('button', { name: 'Freigeben' }).click();
  await page.getByText(/zu neu/).waitFor({ state: 'detached' });
  await see(`--registry=${order.repositories}/proxy/`);
  await page.getByLabel('Sprache').selectOption('en');
  await page.getByLabel('Language').waitFor(); // else the reload would interrupt the next navigation

  // A file whose name and folder are HTML.
  await page.goto(`${home}/console/repositories/files/files/`);
  await follow(`${order.hostile}/`);
  await inspect('files');
  const download = page.waitForEvent('download');
  await follow(`${order.hostile}.txt`);
  assert.equal(readFileSync(await (await download).path(), 'utf8'), 'content');
  await fill('Search packages and files', 'onerror');
  await page.keyboard.press('Enter');
  await heading('Search');
  await follow(`${order.hostile}/${order.hostile}.txt`);
  await heading(`${order.hostile}.txt`);
  assert.equal(await page.evaluate(() => window.hacked), undefined);
});
