// SPDX-License-Identifier: Apache-2.0
// An administrator adds a bucket of each type, and the API shows what the forms have stored: {token}.
import assert from 'node:assert/strict';

import {fill, follow, heading, home, inspect, order, page, press, run, see, signIn} from './browser.mjs';

const endpoint = order.repositories;

async function stored(name) {
  const headers = {Authorization: `Bearer ${order.token}`};
  return (await fetch(`${home}/api/v1/storages/${name}`, {headers})).json();
}

async function begin(button, name, fields) {
  await follow(button);
  await heading('New storage location');
  for (const [label, text] of Object.entries({Name: name, 'Endpoint (URL)': endpoint, ...fields}))
    await fill(label, text);
}

async function save() {
  await press('Save');
  await heading('Storage locations');
}

async function azure() {
  const location = {type: 'azure', account: 'acme', container: 'files', endpoint};
  await begin('Azure container', 'blobs', {
    'Storage account': 'acme',
    'Container': 'files',
    'Account key': 'AccountName=acme;AccountKey=a2V5',
  });
  await press('Save');
  await see(/not a connection string/);
  assert.equal(await page.getByLabel('Account key').getAttribute('aria-invalid'), 'true');
  await inspect('storage-azure');
  await fill('Account key', 'a2V5');
  await save();
  await see('acme/files · with an account key');
  const credentials = {type: 'shared-key', accountKey: '***'};
  assert.deepEqual(await stored('blobs'), {...location, credentials});

  await follow('blobs');
  await fill('Key prefix', 'team');
  await save();
  assert.deepEqual(await stored('blobs'), {...location, prefix: 'team', credentials});

  await follow('blobs');
  await fill('Account key', '');
  await save();
  assert.deepEqual(await stored('blobs'), {...location, prefix: 'team'});
}

async function google() {
  await begin('Google Cloud bucket', 'google', {Bucket: 'files'});
  await inspect('storage-gcs');
  await save();
  assert.deepEqual(await stored('google'), {type: 'gcs', bucket: 'files', endpoint});
  await page.reload();  // removes the warning about the saved storage
  await follow('google');
  await press('Test');
  await see(/Google workload identity/);
  await page.goBack();
}

async function s3() {
  await begin('S3 bucket', 'amazon', {'Bucket': 'files', 'Access key': 'id', 'Secret key': 'secret'});
  await page.getByLabel('Credentials').selectOption('basic');
  await page.getByLabel('S3 client').selectOption('libs3');
  await inspect('storage-s3');
  await save();
  assert.equal((await stored('amazon')).client, 'libs3');
}

await run(async () => {
  await page.goto(`${home}/console/system/storages`);
  await signIn();
  for (const part of [azure, google, s3]) await part();
  await page.reload();
  await see('acme/files');
  await inspect('storages');
});
