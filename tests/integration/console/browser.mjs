// SPDX-License-Identifier: Apache-2.0
// A person with a real browser, for the flows in this folder: node FLOW.mjs ORDER. test_console.py writes ORDER, which
// is JSON: {browser, profile, repositories, consoles, name, password, shots?} and what the flow needs. `consoles`: the
// management ports of all nodes; with several of them, each request goes to any. `shots`: a folder for screenshots.
// Runs in the folder with the installed packages.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';

const require = createRequire(`${process.cwd()}/`);
const { chromium } = require('playwright-core');
const axe = readFileSync(require.resolve('axe-core/axe.min.js'), 'utf8');

export const order = JSON.parse(process.argv[2]);
export const [home] = order.consoles;
const context = await chromium.launchPersistentContext(order.profile, {
  executablePath: order.browser,
  headless: true,
  locale: 'en-GB',
  args: ['--no-sandbox', '--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking',
    '--disable-component-update', '--disable-sync'],
});
export const page = await context.newPage();
page.setDefaultTimeout(90000); // other tests run beside this one

const problems = [];
const isOurs = () => page.url().startsWith(home); // a provider's page may do what it likes
export const unloadQuestions = [];
page.on('dialog', (dialog) => {
  if (dialog.type() === 'beforeunload') {
    unloadQuestions.push(page.url());
    return dialog.accept();
  }
  problems.push(`a script opened a dialog: ${dialog.message()}`);
  return dialog.dismiss();
});
page.on('pageerror', (error) => problems.push(`script: ${error.stack}`));
const expectedStatuses = [];
export const expectStatus = (status) => expectedStatuses.push(status);
page.on('console', (line) => {
  if (expectedStatuses.some((status) => line.text().includes(`status of ${status}`))) return;
  if (isOurs() && line.type() === 'error' && !/status of 4\d\d/.test(line.text())) problems.push(`console: ${line.text()}`);
});
page.on('request', (request) => {
  const { origin } = new URL(request.url());
  if (isOurs() && ![home, order.repositories, order.provider].includes(origin)) problems.push(`loads ${request.url()}`);
});
page.on('response', (response) => { // some screens go on without an answer, which would hide a wrong parameter
  if (response.status() === 400 && response.request().method() === 'GET') problems.push(`refused: ${response.url()}`);
});
if (order.consoles.length > 1) {
  await page.route(`${home}/api/**`, async (route) => {
    if (route.request().headers().accept === 'text/event-stream') return route.continue(); // it never ends
    const any = order.consoles[Math.floor(Math.random() * order.consoles.length)];
    const headers = { ...(await route.request().allHeaders()), host: new URL(home).host }; // as load balancers do
    await route.fulfill({ response: await route.fetch({ url: route.request().url().replace(home, any), headers }) });
  });
}

// No button is at work, and no screen is on its way.
export const settled = () => page.locator('[aria-busy=true], .progress:not([hidden])').first().waitFor({ state: 'detached' });

// The screen in both themes, wide and narrow: nothing that axe-core objects to, nothing wider than the window.
// Every form except the one for signing in links to the manual.
export async function inspect(name) {
  await settled();
  const unexplained = await page.locator('form.form:not(.sign-in *, :has(> .buttons > .learn-more))').count();
  if (unexplained) problems.push(`${name}: a form has no link to the manual`);
  for (const [colorScheme, width] of [['light', 1280], ['dark', 390]]) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ width, height: 800 });
    await page.evaluate(() => scrollTo(0, 0));
    const look = `${name}, ${colorScheme}, ${width} px`;
    if (order.shots) await page.screenshot({ path: `${order.shots}/${name}-${colorScheme}-${width}.png`, fullPage: true });
    const wide = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
    if (wide > 0) problems.push(`${look}: ${wide} px too wide`);
    if (!(await page.evaluate(() => 'axe' in window))) await page.evaluate(axe);
    const { violations } = await page.evaluate(() => axe.run({ rules: { 'label-content-name-mismatch': { enabled: true } } }));
    problems.push(...violations.map((v) => `${look}: ${v.id}: ${v.nodes.map((n) => `${n.html} ${n.failureSummary}`).join('; ')}`));
  }
  await page.setViewportSize({ width: 1280, height: 800 });
}

export const heading = (text) => page.getByRole('heading', { level: 1, name: text }).waitFor();
export const press = (name) => settled().then(() => page.getByRole('button', { name, exact: true }).click());
export const follow = (name) => settled().then(() => page.getByRole('link', { name, exact: true }).click());
export const fill = (label, text) => settled().then(() => page.getByLabel(label, { exact: true }).fill(text));
export const see = (text) => page.getByText(text).first().waitFor();

export async function signIn(password = order.password, name = order.name) {
  await fill('Name', name);
  await fill('Password', password);
  await page.keyboard.press('Enter');
}

// Runs the flow. It fails if a step does, or if there was a problem on the way.
export async function run(flow) {
  try {
    await flow();
    assert.deepEqual(problems, []);
  } catch (error) {
    console.error((problems[0] ?? error.message).replaceAll('\n', ' ')); // the summary of a run shows one line
    if (order.shots) await page.screenshot({ path: `${order.shots}/failure.png` });
    throw problems.length ? new Error(problems.join('\n'), { cause: error }) : error;
  } finally {
    await page.unrouteAll({ behavior: 'ignoreErrors' }); // a list may just be updating itself
    await context.close();
  }
}
