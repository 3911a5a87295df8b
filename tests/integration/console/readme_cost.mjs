// SPDX-License-Identifier: Apache-2.0
// Opens a package for each of {shapes}, and compares the cost of its readme with that of prose of the same size.
// The two take turns, so that the machine's speed and load affect both.
import assert from 'node:assert/strict';
import { heading, home, order, page, run, signIn } from './browser.mjs';

const RATIO_MAX = 10;

async function threadSeconds(devtools) {
  const { metrics } = await devtools.send('Performance.getMetrics');
  return metrics.find(({ name }) => name === 'ThreadTime').value;
}

// The processor time of the page's thread until the package's readme is painted.
async function costOf(devtools, packageName) {
  const before = await threadSeconds(devtools);
  const isPlain = await page.evaluate(async (name) => {
    const frame = () => new Promise(requestAnimationFrame);
    history.pushState(null, '', `/console/repositories/npm/packages/${name}`);
    dispatchEvent(new PopStateEvent('popstate'));
    while (!document.title.startsWith(`${name} `)) await new Promise((resolve) => { setTimeout(resolve, 50); });
    for (let height; height !== document.body.scrollHeight; await frame().then(frame)) height = document.body.scrollHeight;
    return document.querySelector('.readme').firstChild?.className === 'notice';
  }, packageName);
  return { seconds: await threadSeconds(devtools) - before, isPlain };
}

await run(async () => {
  await page.goto(`${home}/console/`);
  await signIn();
  await heading('Home');
  const devtools = await page.context().newCDPSession(page);
  await devtools.send('Performance.enable');
  const slow = [];
  for (const [number, shape] of order.shapes.entries()) {
    const prose = await costOf(devtools, 'prose');
    const hostile = await costOf(devtools, `hostile-${number}`);
    const ratio = hostile.seconds / prose.seconds;
    const line = `${ratio.toFixed(1)} times prose${hostile.isPlain ? ', as plain text' : ''}: ${JSON.stringify(shape)}`;
    console.log(line);
    if (ratio > RATIO_MAX) slow.push(line);
  }
  assert.deepEqual(slow, []);
});
