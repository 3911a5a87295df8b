// SPDX-License-Identifier: Apache-2.0
// An administrator edits forms, and then does everything that could lose the edits.
import assert from 'node:assert/strict';

import {
  fill,
  follow,
  heading,
  home,
  inspect,
  page,
  press,
  run,
  see,
  signIn,
  unloadQuestions
} from './browser.mjs';

const QUESTION = 'You have unsaved changes. Discard them?';
const description = () => page.getByLabel('Description', {exact: true}).inputValue();

async function keepEditing() {
  await see(QUESTION);
  await press('Keep editing');
  await page.getByText(QUESTION).waitFor({state: 'detached'});
}

async function everyWayOut() {
  await follow('Repositories');
  await follow('files');
  await follow('Settings');
  await fill('Description', 'mine');
  const address = page.url();
  async function search() {
    await page.getByRole('searchbox').fill('x');
    await page.keyboard.press('Enter');
  }
  async function otherAction() {
    await press('Make read-only');
    await page.getByRole('dialog').getByRole('button', {name: 'Make read-only'}).click();
  }
  for (const leave
           of [() => follow('Home'), () => page.goBack(), search, () => press('Sign out'), otherAction]) {
    await leave();
    await page.getByRole('button', {name: 'Keep editing'}).click();
    await page.getByRole('dialog').first().waitFor({state: 'detached'});
    await page.waitForURL(address);
    assert.equal(await description(), 'mine');
  }
  await follow('Home');
  await see(QUESTION);
  await inspect('unsaved');
  await press('Discard changes');
  await heading('Home');

  await page.goto(address);
  await fill('Description', 'undone');
  await fill('Description', '');
  await page.reload();
  assert.deepEqual(unloadQuestions, []);
  await fill('Description', 'reloaded');
  await page.getByLabel('Description', {exact: true}).click();
  await page.reload();
  assert.deepEqual(unloadQuestions, [address]);
}

async function dialogs() {
  await page.goto(`${home}/console/policy`);
  await press('New block');
  await fill('Reason', 'a long story');
  await page.keyboard.press('Escape');
  await keepEditing();
  assert.equal(await page.getByLabel('Reason').inputValue(), 'a long story');
  await press('Cancel');
  await page.getByRole('dialog').waitFor({state: 'detached'});
}

async function anotherType() {
  await page.goto(`${home}/console/new-repository`);
  await fill('Description', 'kept');
  await page.getByRole('radio', {name: /^Proxy/}).check();
  await page.locator('[name=url]').waitFor();
  assert.equal(await description(), 'kept');
  await follow('Home');
  await press('Discard changes');
  await heading('Home');
}

async function anotherFormat() {
  const values = () =>
      Promise.all(['url', 'name'].map((name) => page.locator(`[name=${name}]`).inputValue()));
  await page.goto(`${home}/console/quickstart`);
  await page.locator('[name=url]').fill('https://typed.example/all');
  await page.getByRole('radio', {name: 'PyPI'}).check();
  assert.deepEqual(await values(), ['https://typed.example/all', 'pypi']);
  await fill('Name', 'mine');
  await page.getByRole('radio', {name: 'Maven'}).check();
  assert.deepEqual(await values(), ['https://typed.example/all', 'mine']);
  await follow('Home');
  await press('Discard changes');
  await heading('Home');
}

async function role() {
  await page.goto(`${home}/console/roles/anonymous`);
  await fill('Add a repository', 'files');
  await page.keyboard.press('Tab');
  await follow('Roles');
  await keepEditing();
  await press('Enable');
  await page.getByRole('button', {name: 'Disable'}).waitFor();
}

await run(async () => {
  await page.goto(`${home}/console/`);
  await page.getByText('First time here?').click();
  await see('admin password');
  await inspect('sign-in-hint');
  await signIn();
  await heading('Home');
  for (const part of [everyWayOut, dialogs, anotherType, anotherFormat, role]) await part();
});
