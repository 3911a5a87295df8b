// SPDX-License-Identifier: Apache-2.0
// The list of roles, and the page of one role: its permissions as a grid, and the users who have it.
import {call, create, get} from '../../api.js';
import {action, carefully, endless, filtered, menuTabs, row, screen, table, tag} from '../../components.js';
import {h} from '../../dom.js';
import {formDialog} from '../../form.js';
import {number, t, translated} from '../../texts.js';
import {icon} from '../../ui/icons.js';
import {card, notice} from '../../ui/parts.js';

import {roleApi, roleUrl} from './links.js';
import {userRow} from './users.js';

/** @typedef {Record<string, string[]>} Permissions */

const REPOSITORY = ['read', 'write', 'delete'];

/** @param {Reader} reader */
const newRole = (reader) => formDialog(
    t('new role'), [{name: 'name', type: 'text', required: true}], async (/** @type {Json} */ {name}) => {
      await create(roleApi(name), {permissions: {}});
      await reader.go(roleUrl(name));
    });

/** @param {string} key */
const nameOf = (key) => (key === '*' ? t('all repositories') : translated(`domain.${key}`) ?? key);

/** @param {Permissions} permissions */
const grantsAll = (permissions) => permissions['*']?.includes('*') || 'all_permission' in permissions;

/** @param {Permissions} permissions */
function summary(permissions) {
  if (grantsAll(permissions)) return t('grants all');
  const parts = Object.entries(permissions)
                    .map(
                        ([key, actions]) => `${nameOf(key)}: ${
                            Array.isArray(actions) ? actions.map((a) => t(`may.${a}`)).join(', ') : '…'}`);
  return [...parts.slice(0, 4), ...(parts.length > 4 ? ['…'] : [])].join(' · ') || t('access.grants nothing');
}

/** @param {Json} role */
const roleRow = ({name, permissions}) =>
    row(h('span', {class: 'symbol'}, icon(name === 'anonymous' ? 'people' : 'key')),
        h('span', {class: 'stack grow'},
          h('span', {class: 'chips'}, h('a', {class: 'plain', href: roleUrl(name)}, name)),
          h('small', null, summary(permissions))));

/** @type {ScreenMaker} */
export async function roles(_, query, reader) {
  const list = (/** @type {string} */ text) => endless(
      (/** @type {Json} */ last, /** @type {number} */ n) =>
          get(`/roles?size=100&page=${n}&q=${encodeURIComponent(text)}`),
      roleRow, t(text ? 'none.results' : 'none.roles'));
  const actions = reader.may('api_role_permissions', 'create') &&
      action(t('new role'), () => newRole(reader), {kind: 'first'});
  return screen(
      {title: t('people'), actions}, menuTabs('people', reader), await filtered(t('filter.roles'), list));
}

/**
 * A checkbox that changes `permissions`, in which "*" stands for all actions that `exist` for the key.
 * @type {(permissions: Permissions, key: string, exist: string[], what: string) => HTMLElement}
 */
function checkbox(permissions, key, exist, what) {
  const has = (/** @type {string} */ one) =>
      permissions[key]?.includes(one) || permissions[key]?.includes('*');
  const box =
      h('input', {type: 'checkbox', 'aria-label': `${nameOf(key)}: ${t(`may.${what}`)}`, checked: has(what)});
  box.addEventListener('change', () => {
    permissions[key] = exist.filter((one) => (one === what ? box.checked : has(one)));
    if (!permissions[key].length) delete permissions[key];
  });
  return box;
}

/**
 * The grid of repositories, and a field that adds a line to it.
 * @param {Permissions} permissions
 * @param {string[]} actions
 */
async function repositoriesCard(permissions, actions) {
  const {items} = await get('/repositories?size=100');
  const named = Object.keys(permissions)
                    .filter((key) => Array.isArray(permissions[key]) && !translated(`domain.${key}`));
  const keys = new Set(['*', ...named]);
  const make = () => table(t('access.repository rights'), ['', ...actions.map((what) => t(`may.${what}`))], [
    ...keys
  ].map((key) => [nameOf(key), ...actions.map((what) => checkbox(permissions, key, actions, what))]));
  let shown = make();
  const add = h('input', {id: 'repository', list: 'known', 'aria-describedby': 'patterns'});
  add.addEventListener('change', () => {
    if (add.value.trim()) keys.add(add.value.trim());
    add.value = '';
    shown.replaceWith(shown = make());
  });
  return card(
      t('repositories'), shown,
      h('div', {class: 'field'}, h('label', {'for': 'repository'}, t('add repository')), add,
        h('small', {id: 'patterns'}, t('access.about patterns')),
        h('datalist', {id: 'known'}, items.map((/** @type {Json} */ r) => h('option', {value: r.name})))));
}

/**
 * Each area has other actions, so a line lists only its own.
 * @type {(permissions: Permissions, reader: Reader) => Content}
 */
function administrationCard(permissions, reader) {
  const areas = /** @type {[string, string[]][]} */ (Object.entries(reader.me.permissions))
                    .filter(([, actions]) => Array.isArray(actions) && actions.length);
  const line = (/** @type {[string, string[]]} */[key, exist]) => row(
      h('strong', {class: 'area'}, nameOf(key)),
      h('span', {class: 'checks grow'},
        exist.map((what) => h('label', null, checkbox(permissions, key, exist, what), t(`may.${what}`)))));
  return card(t('administration'), h('ul', {class: 'rows'}, areas.map(line)));
}

/** @param {string} name */
async function usersCard(name) {
  const load = (/** @type {number} */ n) => get(`/users?size=100&page=${n}&role=${encodeURIComponent(name)}`);
  const first = await load(0);
  const list = endless(
      (/** @type {Json} */ last, /** @type {number} */ n) => (n ? load(n) : first),
      (/** @type {Json} */ user) => userRow(user), t('access.none with role'));
  await list.first;
  return card(
      {title: [t('access.who has'), ' ', tag(number(first.total))]},
      h('div', {class: 'holders'}, list.element));
}

/** @type {ScreenMaker} */
export async function role([name], query, reader) {
  const {permissions, enabled} = await get(roleApi(name));
  const may = (/** @type {string} */ what) => reader.may('api_role_permissions', what);
  const isPublic = name === 'anonymous';
  const remove = async () => {
    await call('DELETE', roleApi(name));
    await reader.go('/console/roles');
  };
  const actions = [
    may('delete') && carefully(t('delete'), t('ask.delete', {name}), remove, {kind: 'bad'}),
    may('enable') &&
        action(
            t(enabled ? 'disable' : 'enable'),
            () => reader.send('POST', `${roleApi(name)}/${enabled ? 'disable' : 'enable'}`)),
    may('update') &&
        action(t('save'), () => reader.send('PUT', roleApi(name), {permissions}), {kind: 'first'}),
  ];
  return screen(
      {
        title: name,
        above: [[t('roles'), '/console/roles']],
        beside: !enabled && tag(t('disabled'), 'warn'),
        actions
      },
      grantsAll(permissions) && notice('warn', t('grants all')),
      isPublic && notice('info', t('access.about anonymous')),
      h('div', {class: 'columns'},
        h('div', null, await repositoriesCard(permissions, isPublic ? ['read'] : REPOSITORY),
          !isPublic && administrationCard(permissions, reader)),
        !isPublic && reader.may('api_user_permissions', 'read') && await usersCard(name)));
}
