// SPDX-License-Identifier: Apache-2.0
// Somebody scrolls through 100,000 packages, which only the answers of this flow have. Prints how long a frame takes.
import assert from 'node:assert/strict';
import { heading, home, page, run, signIn } from './browser.mjs';

const COUNT = 100000;

await run(async () => {
  await page.route(`${home}/api/v1/repositories/files/packages?*`, (route) => {
    const query = new URL(route.request().url()).searchParams;
    const first = query.get('after') ? Number(query.get('after').slice(8)) + 1 : 0;
    const items = Array.from({ length: Math.min(Number(query.get('limit')), COUNT - first) }, (_, i) => ({ name: `package-${first + i}`, latest: '1.0.0' }));
    return route.fulfill({ json: { items, hasMore: first + items.length < COUNT } });
  });
  await page.goto(`${home}/console/repositories/files`);
  await signIn();
  await heading('files');
  const frames = await page.evaluate(async (count) => {
    const length = () => [...document.querySelectorAll('.pages > *')].reduce((sum, part) => sum + part.childElementCount, 0);
    const frame = () => new Promise((resolve) => { requestAnimationFrame(resolve); });
    while (length() < count) {
      scrollTo(0, document.body.scrollHeight);
      await frame();
    }
    const times = [];
    for (let i = 0; i <= 100; i += 1) {
      const before = performance.now();
      scrollTo(0, (document.body.scrollHeight * i) / 100);
      await frame();
      times.push(performance.now() - before);
    }
    return times.sort((a, b) => a - b);
  }, COUNT);
  console.log(`FIGURE console: 100,000 packages, a frame while scrolling takes ${frames[50].toFixed()} ms, at most ${frames[100].toFixed()} ms`);
  const drawn = await page.evaluate(() => [...document.querySelectorAll('.pages > *')]
    .filter((part) => part.firstElementChild.checkVisibility({ contentVisibilityAuto: true })).length);
  assert.ok(drawn > 0 && drawn < 10, `the browser draws ${drawn} pages of the list, and needs only those near the screen`);
});
