// SPDX-License-Identifier: Apache-2.0
// The console on a shared port below a sub-path, {base, screens}. Stored pages of the same origin stay inert.
import assert from 'node:assert/strict';
import { expectStatus, follow, heading, home, inspect, order, page, press, run, see, signIn } from './browser.mjs';

const { base, screens } = order;
const outside = [];
page.on('request', (request) => {
  if (!request.url().startsWith(`${home}${base}/`) && !request.url().endsWith('/favicon.ico')) outside.push(request.url());
});

async function checkLinks() {
  const links = await page.locator('a[href^="/"]').evaluateAll((all) => all.map((a) => a.getAttribute('href')));
  assert.ok(links.length > 0);
  outside.push(...links.filter((link) => !link.startsWith(`${base}${screens}/`) && !link.startsWith(`${base}/api/v1/`)));
}

await run(async () => {
  await page.goto(`${home}${base}/`);
  await follow('Sign in');
  await signIn();
  await follow('Repositories');
  await heading('Repositories');
  assert.equal(page.url(), `${home}${base}${screens}/repositories`);
  await page.goBack();

  await page.goto(`${home}${base}${screens}/repositories/npm/packages/@example/demo-lib`);
  await see(`--registry=${home}${base}/npm/`);
  await inspect('sub-path');
  await checkLinks();

  await page.goto(`${home}${base}${screens}/repositories/files/files/`);
  await page.locator('input[type=file]').first().setInputFiles({ name: 'note.txt', mimeType: 'text/plain', buffer: Buffer.from('hi') });
  const link = page.getByRole('link', { name: 'note.txt', exact: true });
  assert.equal(await page.evaluate(async (url) => (await fetch(url)).text(), await link.getAttribute('href')), 'hi');
  await checkLinks();

  for (const target of await page.locator('nav a[href^="/"]').evaluateAll((all) => all.map((a) => a.href))) {
    await page.goto(target);
    await page.locator('main h1').waitFor();
    assert.doesNotMatch(await page.locator('main h1').innerText(), /Not found|Error/, target);
    await checkLinks();
  }

  expectStatus(403);
  const imported = await page.evaluate((url) => import(url).then(() => 'ran', () => 'refused'), `${base}/files/code.js`);
  assert.equal(imported, 'refused');

  // Another tab, because the browser reports each script that it blocks as an error.
  const tab = await page.context().newPage();
  for (const path of order.hostile) {
    const response = await tab.goto(`${home}${base}/${path}`);
    assert.equal(response.status(), 200, path);
    assert.deepEqual(await tab.evaluate(() => [window.origin, window.hacked]), ['null', undefined], path);
  }
  await tab.goto(`${home}${base}/files/page.html`);
  const [answer] = await Promise.all([tab.waitForResponse(/auth\/me/), tab.getByRole('link').click()]);
  assert.equal(answer.status(), 401);
  await tab.close();

  await press('Sign out');
  await page.goto(`${home}${base}${screens}/account`);
  await heading('Sign in');
  assert.deepEqual(outside, []);
});
