// SPDX-License-Identifier: Apache-2.0
// An administrator finds a package, yanks, blocks and deletes versions, and looks into an image: {digest}.
import assert from 'node:assert/strict';
import { fill, follow, heading, home, inspect, order, page, press, run, see, signIn } from './browser.mjs';

const confirm = (name) => page.getByRole('dialog').getByRole('button', { name, exact: true }).click();
const shown = (version) => page.locator('.version.shown', { hasText: version }).waitFor();
const gone = (name) => page.getByRole('link', { name, exact: true }).waitFor({ state: 'detached' });

async function search() {
  await page.goto(`${home}/console/search?q=pad`);
  await signIn();
  await see('Packages found: 2');
  await see('Pads texts');
  assert.deepEqual(await page.locator('.result a, .result .version').allTextContents(),
    ['pad', '1.10.0', 'padlock', '1.0.0']);
  await inspect('results');
  await page.goto(`${home}/console/search?q=padlock&type=cargo`);
  await see('No package in cargo matches “padlock”.');
  await inspect('no-results');
  await follow('Search everywhere');
  await see('Packages found: 1');
  await page.goto(`${home}/console/repositories/crates?q=key`);
  await see('No package names in this repository contain “key”.');
  await fill('Search packages and files', 'pad@1.9.0');
  await page.keyboard.press('Enter');
  await follow('pad');
  await shown('1.9.0');
}

async function versions() {
  await page.goto(`${home}/console/repositories/crates/packages/pad`);
  await shown('1.10.0');
  assert.deepEqual(await page.locator('.versions a').allTextContents(), ['1.10.0', '1.9.0', '1.2.0']);
  assert.equal(await page.getByRole('link', { name: 'Source code' }).getAttribute('href'), 'https://git.example/pad');
  await see('MIT');
  await page.getByRole('link', { name: 'width', exact: true }).waitFor();
  await inspect('crate');
  await press('Yank');
  await fill('Reason', 'it crashes');
  await page.keyboard.press('Enter');
  await see('it crashes');
  await shown('1.10.0');
  await press('Unyank');
  await page.getByText('it crashes').waitFor({ state: 'detached' });
  await follow('1.9.0');
  await shown('1.9.0');
  await press('Block');
  await fill('Reason', 'INC-7');
  await confirm('Block');
  await see(/blocked: .*INC-7/);
  await inspect('crate-blocked');
  await follow('1.2.0');
  await shown('1.2.0');
  await press('Copy or move');
  await page.getByLabel('Target repository').selectOption('released');
  await inspect('copy-version');
  await confirm('Copy or move');
  await see('pad 1.2.0 was copied to released.');
  await page.goto(`${home}/console/repositories/crates/packages/pad`);
  await follow('1.2.0');
  await shown('1.2.0');
  await press('Delete');
  await page.getByRole('dialog').getByText('pad/1.2.0/pad-1.2.0.crate').waitFor();
  await inspect('delete-version');
  await confirm('Delete');
  await gone('1.2.0');
}

async function group() {
  await page.goto(`${home}/console/repositories/both/packages/pad`);
  await shown('1.10.0');
  assert.deepEqual(await page.locator('.versions a').allTextContents(), ['1.10.0', '1.9.0', '1.2.0']);
  await follow('1.2.0'); // only the second member has it now
  await shown('1.2.0');
  await press('Yank');
  await fill('Reason', 'too old');
  await page.keyboard.press('Enter');
  await see('too old');
}

async function image() {
  await page.goto(`${home}/console/repositories/images/packages/web`);
  await shown('latest');
  await see('Apache-2.0');
  await see('COPY web /usr/bin/web');
  await page.getByRole('link', { name: 'SBOM' }).waitFor();
  assert.equal(await page.locator('.tags tbody tr').count(), 3);
  assert.match(await page.locator('.tags tbody tr').first().textContent(),
    new RegExp(`SignatureUnknown contents${order.digest.slice(7, 19)}linux/amd64linux/arm6464.\\d kB`));
  await see('Tag history');
  await inspect('image');
  await follow('linux/arm64');
  await see(/^linux\/arm64 · 32/);
  await follow('All tags');
  await follow('1.0');
  await shown('1.0');
  await press('Delete');
  await confirm('Delete only this tag');
  await see('web 1.0 was deleted');
  await gone('1.0');
  await follow('0.9');
  await shown('0.9');
  await press('Delete');
  await confirm('Delete the image');
  await see('web 0.9 was deleted');
  await gone('0.9');
  await page.goto(`${home}/console/repositories/images/files/web`);
  await page.getByRole('button', { name: 'Delete: _tags' }).waitFor();
  assert.equal(await page.getByRole('button', { name: /^Delete: _(blobs|manifests)/ }).count(), 0);
  await page.goto(`${home}/console/repositories/images/packages/web`);
  await heading('web');
  await page.getByLabel('Language').selectOption('de');
  await see('Signaturen und Anhänge');
  await inspect('image-de');
}

await run(async () => {
  await search();
  await versions();
  await group();
  await image();
});
