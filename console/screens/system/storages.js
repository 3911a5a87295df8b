// SPDX-License-Identifier: Apache-2.0
// The storages that keep the files: docs/guide/storage.md.
import {call, create, get} from '../../api.js';
import {carefully, row, rows, screen, tag, tell} from '../../components.js';
import {h} from '../../dom.js';
import {form} from '../../form.js';
import {sourceTags, Stored} from '../../stored.js';
import {number, size, t} from '../../texts.js';
import {icon} from '../../ui/icons.js';
import {linkButton} from '../../ui/parts.js';

const LIST = '/console/system/storages';

/** @type {Record<string, Field[]>} */
const FIELDS = {
  fs: [{name: 'path', type: 'text', required: true}, {name: 'shared', type: 'switch', default: false}],
  s3: [
    {name: 'bucket', type: 'text', required: true},
    {name: 'region', type: 'text'},
    {name: 'endpoint', type: 'url'},
    {name: 'path-style', type: 'switch', none: t('storage.path-style default')},
    {name: 'prefix', type: 'text'},
    {
      name: 'credentials.type',
      type: 'word',
      values: ['basic', 'profile', 'web-identity', 'imds'],
      default: 'default'
    },
    {name: 'credentials.accessKeyId', type: 'text'},
    {name: 'credentials.secretAccessKey', type: 'password'},
    {
      name: 'client',
      type: 'word',
      label: t('storage.client'),
      hint: t('storage.client hint'),
      values: ['libs3'],
      default: 'builtin'
    },
  ],
  azure: [
    {name: 'account', type: 'text', label: t('storage.account'), required: true},
    {name: 'container', type: 'text', label: t('storage.container'), required: true},
    {name: 'endpoint', type: 'url', hint: t('storage.endpoint hint')},
    {name: 'prefix', type: 'text'},
    {
      name: 'credentials',
      type: 'password',
      label: t('storage.account key'),
      hint: t('storage.account key hint'),
      toWidget: (credentials) => credentials?.accountKey,
      fromWidget: (accountKey) => accountKey && { type: 'shared-key', accountKey }
    },
  ],
  gcs: [
    {name: 'bucket', type: 'text', hint: t('storage.gcs hint'), required: true},
    {name: 'endpoint', type: 'url', hint: t('storage.endpoint hint')},
    {name: 'prefix', type: 'text'},
  ],
};

/** @param {string} name */
const storageApi = (name) => `/storages/${encodeURIComponent(name)}`;

/** @type {(config: Json, key?: string) => string} */
function whereAndKey(config, key) {
  if (config.type === 'azure')
    return `${config.account}/${config.container}${key ? ` · ${t('storage.shared key')}` : ''}`;
  return `${config.path ?? config.bucket}${key ? ` · ${t('storage.key', {key})}` : ''}`;
}

/** @type {(files: number, bytes: number, deletedBytes: number) => string} */
function usageText(files, bytes, deletedBytes) {
  const total = t('storage.usage', {files: number(files), size: size(bytes)});
  return deletedBytes ? `${total}, ${t('storage.usage deleted', {size: size(deletedBytes)})}` : total;
}

/** @param {string} name */
async function deletionQuestion(name) {
  const item = (await get('/storages')).find((/** @type {Json} */ one) => one.name === name);
  if (!item?.deleted_files) return t('ask.delete', {name});
  return t('storage.ask delete', {name, size: size(item.deleted_bytes)});
}

/** @type {(sourceTag: SourceTag) => (storage: Json) => HTMLElement} */
const storageRow = (sourceTag) => ({name, config, files, bytes, deleted_bytes: deletedBytes, key_id: key}) =>
    row(h('span', {class: 'symbol'}, icon(config.type === 'fs' ? 'folder' : 'cloud')),
        h('span', {class: 'stack grow'},
          h('a', {class: 'plain', href: `${LIST}/${encodeURIComponent(name)}`}, name),
          h('small', null, whereAndKey(config, key))),
        files !== undefined && h('small', null, usageText(files, bytes, deletedBytes)), sourceTag(name),
        config.shared && tag(t('shared')), tag(t(`storage.${config.type}`)));

/** @type {ScreenMaker} */
export async function storages(_, query, reader) {
  const actions = reader.may('api_alias_permissions', 'create') &&
      Object.keys(FIELDS).map(
          (type) =>
              linkButton(t(`storage.${type}`), `/console/system/new-storage?type=${type}`, {icon: 'plus'}));
  return screen(
      {title: t('storages'), lead: t('about storages'), actions},
      rows((await get('/storages')).map(storageRow(await sourceTags('storage'))), t('none.storages')));
}

/** @type {ScreenMaker} */
export async function storage([name], query, reader) {
  const force = /** @type {HTMLInputElement} */ (h('input', {type: 'checkbox'}));
  const forceQuery = () => (force.checked ? '?force=true' : '');
  const known = name ? await Stored.open(storageApi(name), {query: forceQuery}) : null;
  const type = known?.value.type ?? Object.keys(FIELDS).find((one) => one === query.get('type')) ?? 'fs';
  const nameField = {name: 'name', type: 'text', required: true, attributes: {autofocus: true}};
  /** @param {Json} value */
  async function submit({name: given, ...config}) {
    await create(storageApi(given), config);
    tell(t('saved'));
  }
  /** @param {Json} config */
  async function test(config) {
    const {warnings} = await call('PUT', `${storageApi(name)}?dry_run=true`, config);
    if (!warnings) tell(t('storage.accepted'));
  }
  const isStoredBucket = Boolean(known) && type !== 'fs';
  async function remove() {
    await call('DELETE', storageApi(name));
    await reader.go(LIST);
  }
  return screen(
      {
        title: known ? name : t('new storage'),
        above: [[t('storages'), LIST]],
        beside: tag(t(`storage.${type}`))
      },
      form({
        manual: 'docs/guide/storage.md',
        fields: [...(known ? [] : [nameField]), ...FIELDS[type]],
        value: {type},
        stored: known,
        submit,
        done: () => reader.go(LIST),
        trial: isStoredBucket ? {label: t('storage.test'), run: test} : undefined,
        buttons: [
          known && reader.may('api_alias_permissions', 'delete') &&
              carefully(t('delete'), () => deletionQuestion(name), remove, {kind: 'bad'}),
          isStoredBucket && h('label', {class: 'line'}, force, t('storage.force')),
        ],
      }));
}
