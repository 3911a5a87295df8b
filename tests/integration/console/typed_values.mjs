// SPDX-License-Identifier: Apache-2.0
// The repository "files" has a stored retention rule with "6M". Its administrator corrects it and sets a quota.
import { follow, home, inspect, page, press, run, see, signIn } from './browser.mjs';

const type = (name, text) => page.locator(`input[name=${name}]`).fill(text);

await run(async () => {
  await page.goto(`${home}/console/`);
  await signIn();
  await follow('A retention rule in files is suspended');
  await see("rule 1 of repository 'files' is suspended");
  await inspect('suspended-rule');

  await type('older_than', '6m');
  await page.getByText('Storage and limits').click();
  for (const [size, complaint] of [['10G', 'can mean decimal or binary units'], ['1,5', 'a size like "10GB"']]) {
    await type('quota', size);
    await press('Save');
    await page.locator('.field:has([name=quota]) .error', { hasText: complaint }).waitFor();
  }
  await type('quota', '1.5 GiB');
  await press('Save');
  await see('"6 months"');
});
