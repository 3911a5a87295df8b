// SPDX-License-Identifier: Apache-2.0
// The home page says that the comparison with the directory keeps failing, and why.
import { home, page, run, see, signIn } from './browser.mjs';

await run(async () => {
  await page.goto(`${home}/console/`);
  await signIn();
  await see('Directory sync keeps failing');
  await see('Connection refused');
});
