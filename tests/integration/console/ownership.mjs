// SPDX-License-Identifier: Apache-2.0
// The home page has exactly these {warnings}, in both languages, and each names the command.
import assert from 'node:assert/strict';
import { home, inspect, order, page, run, signIn } from './browser.mjs';

const TITLES = {
  en: {
    copy: 'This cluster is a copy',
    disputed: 'Another cluster claims the storage location default',
    yielded: 'Another cluster has taken over the storage location default',
  },
  de: {
    copy: 'Dieser Cluster ist eine Kopie',
    disputed: 'Ein anderer Cluster beansprucht den Speicher default',
    yielded: 'Ein anderer Cluster hat den Speicher default übernommen',
  },
};
const shown = () => page.locator('.figure').first().waitFor();

async function expectWarnings(language, warnings) {
  await page.evaluate((chosen) => localStorage.setItem('language', chosen), language);
  await page.reload();
  await shown();
  for (const [name, title] of Object.entries(TITLES[language])) {
    const warning = page.getByText(title, { exact: true }).locator('..');
    assert.equal(await warning.count(), Number(warnings.includes(name)), title);
    if (warnings.includes(name)) assert.match(await warning.innerText(), /pantera backup take-over/);
  }
}

await run(async () => {
  await page.goto(`${home}/console/`);
  await signIn();
  await shown();
  for (const language of Object.keys(TITLES)) await expectWarnings(language, order.warnings);
  await inspect('ownership');
});
