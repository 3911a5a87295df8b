// SPDX-License-Identifier: Apache-2.0
// An administrator finds the job that still sends a revoked token.
import {home, inspect, page, run, see, signIn} from './browser.mjs';

await run(async () => {
  await page.goto(`${home}/console/`);
  await signIn();
  await page.goto(`${home}/console/users`);
  await page.getByRole('link', {name: 'Token problems'}).click();
  await page.getByRole('row', {name: /admin.*old job.*revoked.*nightly\/1/}).waitFor();
  await see('No tokens are suspended');
  await inspect('token-problems');
});
