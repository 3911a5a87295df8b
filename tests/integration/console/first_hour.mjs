// SPDX-License-Identifier: Apache-2.0
// From an empty server to an install through a proxy, and what the home page then shows: {upstream, token}.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { fill, follow, heading, home, inspect, order, page, press, run, see, signIn } from './browser.mjs';

const copy = async (text) => {
  await page.locator('.command', { hasText: text }).first().getByRole('button', { name: 'Copy', exact: true }).click();
  return page.evaluate(() => navigator.clipboard.readText());
};

async function quickstart() {
  await see('First steps');
  await inspect('first-steps');
  await page.evaluate(() => {
    window.clicks = 0;
    addEventListener('pointerdown', () => { window.clicks += 1; });
  });
  await follow('Quick start');
  await page.getByRole('radio', { name: 'PyPI' }).check();
  await see('pypi-hosted');
  await page.getByRole('radio', { name: 'npm' }).check();
  await press('Create and set up a client');
  await see('This field is required.');
  await page.keyboard.type(order.upstream); // the wrong field has the focus
  assert.ok(await page.getByLabel('Block known malware').isChecked());
  await page.getByLabel('Block known malware').press('Space'); // The real feed is out of reach.
  await page.getByText('Credentials', { exact: true }).click();
  await fill('Token', order.token);
  await inspect('quickstart');
  await page.keyboard.press('Enter');
  await heading('npm');

  await see('your token');
  assert.equal(await page.locator('.command:has(mark) .copy').count(), 0, 'a text without its token can be copied');
  assert.ok(!(await page.locator('main').textContent()).includes('{token}'));
  await press('Add a new token to the snippets');
  const npmrc = await copy('_authToken=eyJ');
  const clicks = await page.evaluate(() => window.clicks);
  console.log(`FIGURE console: ${clicks} clicks from signing in to a client's configuration, with two detours`);
  assert.ok(clicks <= 8);

  const cwd = `${order.profile}-project`;
  mkdirSync(cwd);
  writeFileSync(`${cwd}/.npmrc`, npmrc);
  writeFileSync(`${cwd}/package.json`, '{}');
  execFileSync('npm', ['install', '--no-audit', 'pad'], { cwd, env: { PATH: process.env.PATH, HOME: cwd }, stdio: 'pipe' });
  await see('Your npm client has just connected.');
}

async function repositories() {
  await follow('Members');
  await see(/^receives uploads$/);
  assert.deepEqual(await page.locator('tbody a').allTextContents(), ['npm-hosted', 'npm-proxy']);
  await inspect('members');
  await page.goto(`${home}/console/repositories`);
  await press('Size');
  assert.equal(await page.locator('tbody a').first().textContent(), 'npm-proxy');
  await inspect('repositories');

  await page.goto(`${home}/console/`);
  await see('Your files have no backup');
  await page.getByRole('group', { name: /Chart of/ }).focus();
  await page.locator('.tip', { hasText: 'Cache hit rate' }).waitFor();
}

await run(async () => {
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
  await page.goto(`${home}/console/`);
  await signIn();
  await quickstart();
  await repositories();
});
