// SPDX-License-Identifier: Apache-2.0
// A user reads and searches the manual, and opens it from a form.
import assert from 'node:assert/strict';

import {fill, follow, heading, home, inspect, order, page, run, see, signIn} from './browser.mjs';

const MANUAL = '/console/manual/';
const FIRST_PAGES = [
  'tutorial', 'glossary', 'operate/install', 'guide/repositories', 'guide/clients', 'guide/roles', 'guide/ci',
  'guide/cooldown', 'guide/lock-files', 'guide/blocks', 'troubleshooting', 'operate/https', 'guide/storage',
  'operate/backup', 'operate/upgrades', 'operate/monitoring', 'operate/retention', 'operate/recovery'
];
const FOR_CONTRIBUTORS = /\/(adr\/|contributing\/|CONTRIBUTING)/;
const ANSWERS = {
  'How do I pull an image from Kubernetes?': 'guide/ci.md#pull-images-from-kubernetes',
  'dependency confusion': 'guide/repositories.md#preventing-dependency-confusion',
  'ACTIVE DIRECTORY': 'guide/sso.md#ldap-and-active-directory',
  'leaking tokens': 'guide/incidents.md#a-leaked-token',
  '2FA': 'guide/sso.md#two-factor-authentication',
  'grafa': 'operate/monitoring.md#grafana',
};

async function search(query) {
  await fill('Search the manual', query);
  await page.waitForURL((url) => url.searchParams.get('q') === query);
  return page.locator('.manual-results a').evaluateAll((links) => links.map((a) => a.getAttribute('href')));
}

async function contents() {
  const links = await page.locator('article a').evaluateAll((all) => all.map((a) => a.getAttribute('href')));
  assert.deepEqual(links.slice(0, FIRST_PAGES.length), FIRST_PAGES.map((path) => `${MANUAL}docs/${path}.md`));
  assert.deepEqual(links.filter((link) => FOR_CONTRIBUTORS.test(link)), []);
}

async function searching() {
  const hits = await search('libraft guard architecture contributing');
  assert.ok(hits.length > 0);
  assert.deepEqual(hits.filter((link) => FOR_CONTRIBUTORS.test(link)), []);
  for (const [question, answer] of Object.entries(ANSWERS))
    assert.equal((await search(question))[0], `${MANUAL}docs/${answer}`, question);
  await search('<img src=x onerror=alert(1)> (.*[ constructor');
  assert.deepEqual(await search('zzyzx'), []);
  await see('No page matches');
  await search('trusted publishing');
  await inspect('manual-search');
  await follow('CI and Kubernetes › Trusted publishing');
  await heading('CI and Kubernetes');
  const {y} = await page.locator('#trusted-publishing').boundingBox();
  assert.ok(y > 0 && y < 200, `the section begins at ${y}`);
  await inspect('manual-page');
  await page.goBack();
  await see('CI and Kubernetes › Trusted publishing');
}

// Runs in the browser. Renders every page, and the pages that they link to.
async function brokenLinks([root, paths]) {
  const {manual} = await import('/console/assets/screens/manual/manual.js');
  const pages = new Set(paths);
  const [targets, links] = [new Set(), []];
  for (const path of pages) {
    const box = document.createElement('div');
    box.append(...(await manual([path])).content.flat(Infinity));
    for (const {id} of box.querySelectorAll('article [id]')) targets.add(`${path}#${id}`);
    for (const link of box.querySelectorAll('.manual a:not([target])')) {
      const {pathname, hash} = new URL(link.getAttribute('href'), location.origin + root + path);
      pages.add(pathname.slice(root.length));
      if (hash) links.push(pathname.slice(root.length) + hash);
    }
  }
  return {count: links.length, broken: links.filter((link) => !targets.has(link))};
}

// Runs in the browser. Returns the repository settings whose section of the manual does not mention them.
async function unexplainedSettings() {
  const {EXPLANATIONS} = await import('/console/assets/screens/repositories/manual.js');
  const pages = await (await import('/console/assets/screens/manual/pages.js')).loadPages();
  return Object.entries(EXPLANATIONS).filter(([setting, link]) => {
    const [path, anchor] = link.split('#');
    const {passages} = pages.get(path).sections.find((section) => !anchor || section.anchor === anchor);
    return !passages.join().includes(setting.split(/[ .]/).at(-1));
  });
}

async function keepsPosition() {
  await page.goto(`${home}${MANUAL}docs/guide/ci.md#service-accounts`);
  await page.getByRole('link', {name: 'access reference'}).scrollIntoViewIfNeeded();
  const position = await page.evaluate(() => scrollY);
  await follow('access reference');
  await heading('Access reference');
  for (const comeBack of [() => page.goBack(), () => page.reload()]) {
    await comeBack();
    await heading('CI and Kubernetes');
    assert.equal(await page.evaluate(() => scrollY), position);
  }
}

async function fromForm() {
  await page.goto(`${home}/console/new-repository?type=npm-proxy`);
  await fill('Name', 'unsaved');
  const section = page.locator('details', {hasText: 'Cooldown'});
  await section.locator('summary').click();
  const [tab] = await Promise.all([page.waitForEvent('popup'), section.getByText('Learn more').click()]);
  await tab.getByRole('heading', {level: 1, name: 'Cooldown'}).waitFor();
  await tab.close();
  assert.equal(await page.getByLabel('Name', {exact: true}).inputValue(), 'unsaved');
  await inspect('manual-form');
}

await run(async () => {
  await page.goto(`${home}/console/manual`);
  await heading('Pantera manual');
  await contents();
  const {count, broken} = await page.evaluate(brokenLinks, [MANUAL, order.pages]);
  assert.deepEqual(broken, []);
  assert.ok(count > 500, `only ${count} links`);
  assert.deepEqual(await page.evaluate(unexplainedSettings), []);
  await keepsPosition();
  await page.goto(`${home}${MANUAL}docs/none.md`);
  await heading('Not found');

  await page.goto(`${home}/console/`);
  await signIn();
  await heading('Home');
  await follow('Manual');
  await searching();
  await fromForm();
});
