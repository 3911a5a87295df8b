// SPDX-License-Identifier: Apache-2.0
// A reader sorts a list, searches by a keyword, reads a readme, and follows old links to the policy.
import assert from 'node:assert/strict';

import {follow, heading, home, inspect, page, run, see, signIn} from './browser.mjs';

async function list() {
  await see('Breaks <b>words</b>');
  await page.getByLabel('Sort by').selectOption('Largest');
  await page.locator('.pages li:first-child', {hasText: 'hyphen'}).waitFor();
  await inspect('sorted-list');
}

async function readme() {
  await follow('hyphen');
  assert.equal(await page.getByRole('note').textContent(), 'WarningMind the gap.');
  assert.equal(
      await page.getByRole('link', {name: 'the guide'}).getAttribute('href'),
      'https://gitlab.example/team/hyphen/blob/HEAD/docs/guide.md');
  await inspect('alerts');
  await follow('typesetting');
  await heading('Search');
  await see('Breaks <b>words</b>');
  await inspect('search-by-keyword');
}

async function policy() {
  const tabs = page.getByRole('navigation', {name: 'Policy'});
  const old = {
    Rules: ['/rules', '/preview'],
    Blocked: ['', '/blocks'],
    Exceptions: ['/exceptions']
  };
  for (const [tab, paths] of Object.entries(old)) {
    for (const path of paths) {
      await page.goto(`${home}/console/policy${path}`);
      assert.equal(await tabs.locator('[aria-current]').textContent(), tab);
    }
    assert.deepEqual(await tabs.getByRole('link').allTextContents(), Object.keys(old));
    await inspect(`policy-${tab.toLowerCase()}`);
  }
}

async function setup() {
  await page.goto(`${home}/console/repositories/all/setup`);
  await see(`pantera login ${home}`);
  assert.ok(await page.locator('.setup details p').count() > 0);
  assert.ok(await page.locator('.setup details p').first().isHidden());
  await inspect('setup-folded');
}

async function repeatedWarning() {
  await page.route('**/api/v1/repositories/**', async (route) => {
    const response = await route.fetch();
    await route.fulfill({response, headers: {...response.headers(), 'pantera-warning': 'Twice'}});
  });
  await page.goto(`${home}/console/repositories/npm`);
  await heading('npm');
  assert.deepEqual(await page.locator('.warnings p').allTextContents(), ['Twice']);
  await follow('Policy');
  await heading('Policy');
  assert.equal(await page.locator('.warnings').textContent(), '');
}

await run(async () => {
  await page.goto(`${home}/console/repositories/npm`);
  await signIn();
  for (const part of [list, readme, policy, setup, repeatedWarning]) await part();
});
