// SPDX-License-Identifier: Apache-2.0
// For `scripts/bench features`: opens each of `order.pages` several times, and writes the medians to `order.result`.
import { writeFileSync } from 'node:fs';
import { home, order, page, run, settled, signIn } from './browser.mjs';

async function timeOf(address) {
  await page.goto(`${home}/console${address}`);
  await page.getByRole('heading', { level: 1 }).waitFor();
  await settled();
  return page.evaluate(() => performance.now());
}

await run(async () => {
  await page.goto(`${home}/console/`);
  await signIn();
  await page.getByRole('link', { name: 'Repositories', exact: true }).first().waitFor();
  const times = {};
  for (const [name, address] of Object.entries(order.pages)) {
    const runs = [];
    while (runs.length < order.runs) runs.push(await timeOf(address));
    times[name] = runs.sort((a, b) => a - b)[Math.floor(runs.length / 2)];
  }
  writeFileSync(order.result, JSON.stringify(times));
});
