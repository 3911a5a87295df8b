// SPDX-License-Identifier: Apache-2.0
// Opens a package for each of {shapes}, and measures the processor time of the page's thread until the readme is painted.
import assert from 'node:assert/strict';
import { heading, home, order, page, run, signIn } from './browser.mjs';

const BUDGET_MS = 700; // the rest of the second belongs to the server's parser

await run(async () => {
  await page.goto(`${home}/console/`);
  await signIn();
  await heading('Home');
  const session = await page.context().newCDPSession(page);
  await session.send('Performance.enable');
  const usedMs = async () =>
    1000 * (await session.send('Performance.getMetrics')).metrics.find(({ name }) => name === 'ThreadTime').value;
  const slow = [];
  for (const [number, shape] of order.shapes.entries()) {
    const before = await usedMs();
    const plain = await page.evaluate(async (name) => {
      const frame = () => new Promise(requestAnimationFrame);
      history.pushState(null, '', `/console/repositories/npm/packages/${name}`);
      dispatchEvent(new PopStateEvent('popstate'));
      while (!document.title.startsWith(`${name} `)) await new Promise((resolve) => { setTimeout(resolve, 50); });
      for (let height; height !== document.body.scrollHeight; await frame().then(frame)) height = document.body.scrollHeight;
      return document.querySelector('.readme').firstChild?.className === 'notice';
    }, `hostile-${number}`);
    const spent = Math.round(await usedMs() - before);
    console.log(`${spent} ms${plain ? ', as plain text' : ''}: ${JSON.stringify(shape)}`);
    if (spent > BUDGET_MS) slow.push(`${spent} ms: ${JSON.stringify(shape)}`);
  }
  assert.deepEqual(slow, []);
});
