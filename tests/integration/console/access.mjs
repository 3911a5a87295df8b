// SPDX-License-Identifier: Apache-2.0
// An administrator looks at who has access, makes a limited token and opens a repository to visitors.
import assert from 'node:assert/strict';
import { fill, follow, heading, home, inspect, order, page, press, run, see, signIn } from './browser.mjs';

const link = (name) => page.getByRole('link', { name, exact: true });
const taken = () => page.getByRole('dialog').locator('[name=name][aria-invalid=true]').waitFor();

async function people() {
  await page.goto(`${home}/console/repositories/crates/access`);
  await signIn();
  await page.getByRole('row', { name: 'rust read write wendy' }).waitFor();
  await inspect('repository-access');
  await follow('rust');
  await heading('rust');
  await link('wendy').waitFor();
  await inspect('role-users');
  await follow('Roles');
  await press('New role');
  await fill('Name', 'rust');
  await page.keyboard.press('Enter');
  await taken();
  await page.keyboard.press('Escape');
  await press('Discard changes');
  await page.getByRole('dialog').first().waitFor({ state: 'detached' });
  await inspect('roles');
  await follow('Users');
  await page.getByRole('listitem').filter({ hasText: 'wendy' }).getByText('rust').waitFor();
  await press('New user');
  await fill('Name', 'wendy');
  await fill('Password', 'Another-kettle-78');
  await page.keyboard.press('Enter');
  await taken();
}

async function token() {
  await page.goto(`${home}/console/account`);
  await press('New token');
  await fill('Label', 'ci');
  await page.getByLabel('Only selected repositories').check();
  await press('Create');
  await see('Select at least one permission');
  await page.getByLabel('crates: read').check();
  await inspect('token-scope');
  await press('Create');
  const headers = { Authorization: `Bearer ${await page.locator('dialog pre').textContent()}` };
  await press('Close');
  await page.getByRole('row', { name: /^ci crates: read never/ }).waitFor();
  const status = async (path) => (await fetch(order.repositories + path, { headers })).status;
  assert.deepEqual([await status('/crates/index/3/p/pad'), await status('/npm/padlock')], [200, 404]);
  do { // the use is recorded after the answer
    await page.reload();
    await page.getByRole('row', { name: /^ci / }).waitFor();
  } while (await page.getByRole('row', { name: /never/ }).count());
  await inspect('tokens');
}

async function dormant() {
  await page.goto(`${home}/console/repositories/again/access`);
  await see('The role earlier');
  await inspect('repository-dormant');
  await press('Revive grants');
  await page.getByRole('dialog').getByRole('button', { name: 'Revive grants' }).click();
  await page.getByRole('row', { name: /^earlier read/ }).waitFor();
  await page.getByRole('row', { name: 'The trust rule builds read write CI jobs' }).waitFor();
  await inspect('repository-other-ways');
  await page.goto(`${home}/console/new-repository?type=file`);
  await fill('Name', 'anew');
  await page.getByLabel('Revive earlier grants').check();
  await press('Create');
  await see("this revives the access to 'anew'");
}

async function visitor() {
  await page.goto(`${home}/console/roles/anonymous`);
  await fill('Add a repository', 'crates');
  await page.keyboard.press('Tab');
  await page.getByLabel('crates: read').check();
  await press('Save');
  await press('Enable');
  await page.getByRole('button', { name: 'Disable' }).waitFor();
  await page.goto(`${home}/console/repositories/crates/access`);
  await see('Anyone can read this repository without signing in.');
  await press('Sign out');
  await heading('Sign in'); // this tab needs a user
  await page.goto(`${home}/console/`);
  await link('crates').waitFor();
  assert.equal(await link('npm').count(), 0);
  await inspect('visitor');
  await follow('crates');
  await follow('pad');
  await see('MIT');
  assert.equal(await page.getByRole('button', { name: /Yank|Block|Delete/ }).count(), 0);
  await fill('Search packages and files', 'pad');
  await page.keyboard.press('Enter');
  await see('Packages found: 1');
  await follow('Sign in');
  await signIn();
  await see('Packages found: 2');
}

await run(async () => {
  await people();
  await token();
  await dormant();
  await visitor();
});
