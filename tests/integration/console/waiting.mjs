// SPDX-License-Identifier: Apache-2.0
// The pages of a tag and of a version that wait for the cooldown: {images, served, npm}.
import { home, inspect, order, page, run, see, signIn } from './browser.mjs';

await run(async () => {
  await page.goto(`${home}/console/repositories/${order.images}/packages/a/web?version=1`);
  await signIn();
  await see(`Clients that request 1 get ${order.served.slice(0, 19)}.`);
  await see('docker pull');
  await inspect('waiting-image');
  await page.goto(`${home}/console/repositories/${order.npm}/packages/lib?version=1.1.0`);
  await see('Clients that request latest get 1.0.0. The newer 1.1.0 is waiting.');
});
