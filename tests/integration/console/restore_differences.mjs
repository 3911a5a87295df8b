// SPDX-License-Identifier: Apache-2.0
// An administrator reads what the dry run of a restore would lose.
import { heading, home, inspect, page, run, see, signIn } from './browser.mjs';

await run(async () => {
  await page.goto(`${home}/console/`);
  await signIn();
  await heading('Home');
  await page.goto(`${home}/console/system/jobs`);
  await page.getByText('backups know nothing after').waitFor();
  await page.getByText('Uploads that are lost: 1').click();
  await see('files (1): later');
  await inspect('restore-differences');
});
