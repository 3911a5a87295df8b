// SPDX-License-Identifier: Apache-2.0
// Creates one repository, and changes the settings of an existing one.
import {call, create, get} from '../../api.js';
import {action, carefully, repositoryUrl, row, rows, screen, tell} from '../../components.js';
import {h} from '../../dom.js';
import {fieldset, form, formDialog} from '../../form.js';
import {Stored} from '../../stored.js';
import {t} from '../../texts.js';
import {formatOf, kindOf} from '../../ui/formats.js';
import {card, notice} from '../../ui/parts.js';
import {keepingText} from '../deletions/keeping.js';
import {deletionHeaders, offerUndo} from '../deletions/undo.js';

import {fieldsOf} from './fields.js';
import {repositoryApi, repositoryScreen} from './frame.js';
import {renameDialog, reviveField} from './names.js';
import {formatTiles, kindTiles} from './tiles.js';

/** @type {ScreenMaker} */
export async function newRepository(_, query, reader) {
  /** @type {string[]} */
  const types = (await get('/repository-types')).types;
  let type = types.find((one) => one === query.get('type')) ?? 'npm';
  const place = h('div');
  /** @param {Json} value */
  async function submit({name, revive_grants: revives, ...repo}) {
    await create(repositoryApi(name) + (revives ? '?revive_grants=true' : ''), {repo});
    tell(t('saved'));
    await reader.go(repositoryUrl(name));
  }
  /** @type {(format: string, kind: string) => Promise<void>} */
  async function choose(format, kind) {
    const wanted = kind === 'hosted' ? format : `${format}-${kind}`;
    type = wanted;
    place.ariaBusy = 'true';
    const fields = await fieldsOf(wanted, undefined, reader);
    if (type !== wanted) return;
    if (place.isConnected) history.replaceState(null, '', `?type=${type}`);
    place.replaceChildren(form({
      manual: 'docs/reference/repository-settings.md',
      fields: [{name: 'name', type: 'text', required: true, hint: t('about name')}, ...fields, reviveField()],
      value: {type},
      replaces: place.querySelector('form'),
      label: t('create'),
      submit
    }));
    place.ariaBusy = 'false';
  }
  await choose(formatOf(type), kindOf(type));
  const editor = card(
      null, formatTiles(types.map(formatOf), formatOf(type), (format) => choose(format, kindOf(type))),
      kindTiles(kindOf(type), (kind) => choose(formatOf(type), kind)), place);
  return screen(
      {
        title: t('new repository'),
        above: [[t('repositories'), '/console/repositories']],
        lead: [t('about new repository'), ' ', h('a', {href: '/console/quickstart'}, t('quickstart'))],
      },
      h('div', {class: 'narrow'}, editor));
}

/** @type {(name: string, repo: Json, readOnly: boolean, reader: Reader) => Content} */
function management(name, repo, readOnly, reader) {
  const api = repositoryApi(name);
  const freeze = () => formDialog(
      {title: t('make read-only'), manual: 'docs/guide/repositories.md#read-only-mode'},
      [{name: 'reason', type: 'text'}],
      (/** @type {Json} */ value) => reader.send('PUT', `${api}/read-only`, value), t('make read-only'));
  const rename = () => renameDialog(name, reader);
  const ask = () => `${t('deletion.ask', {name})} ${keepingText(repo)}`;
  const remove = async () => {
    const headers = deletionHeaders();
    await call('DELETE', api, undefined, headers);
    await reader.go('/console/repositories');
    await offerUndo(t('deletion.done', {name}), headers, reader);
  };
  /** @type {(text: string, button: Content) => HTMLElement} */
  const line = (text, button) => row(h('span', {class: 'grow'}, t(text)), button);
  const may = (/** @type {string} */ what) => reader.may('api_repository_permissions', what);
  const clearCache = async () => {
    await call('DELETE', `${api}/cache`);
    tell(t('cache cleared'));
  };
  const lines = [
    kindOf(repo.type) === 'proxy' && may('delete') && reader.mayRepo(name, 'delete') &&
        line('about clear cache', carefully(t('clear cache'), t('ask.clear cache', {name}), clearCache)),
    may('update') &&
        line(
            'about read-only',
            readOnly ? action(t('allow changes'), () => reader.send('DELETE', `${api}/read-only`)) :
                       action(t('make read-only'), freeze)),
    may('move') && line('about rename', action(t('rename'), rename)),
    may('delete') && line('about deleting', carefully(t('delete repository'), ask, remove, {kind: 'bad'})),
  ].filter(Boolean);
  return lines.length > 0 && card(t('manage'), rows(lines));
}

/** @type {(fields: Field[], repo: Json) => Content} */
function disabledForm(fields, repo) {
  const controls =
      h('fieldset', {disabled: true, 'aria-label': t('settings')}, fieldset(fields, repo).elements);
  return [notice('info', t('settings.view only')), h('div', {class: 'form'}, controls)];
}

/** @type {ScreenMaker} */
export async function settings([name], query, reader) {
  const route = {method: 'PATCH', partial: true, member: 'repo'};
  const [stored, {items}] = await Promise.all([Stored.open(repositoryApi(name), route), get('/read-only')]);
  const repo = stored.value;
  const fields = await fieldsOf(repo.type, name, reader);
  const mayEdit = reader.may('api_repository_permissions', 'update');
  const editor = card(
      null,
      mayEdit ? form({manual: 'docs/reference/repository-settings.md', fields, stored, done: reader.reload}) :
                disabledForm(fields, repo));
  const readOnly = items.some((/** @type {Json} */ item) => item.repository === name);
  return repositoryScreen(
      name, repo, reader, h('div', {class: 'narrow'}, editor, management(name, repo, readOnly, reader)));
}
