// SPDX-License-Identifier: Apache-2.0
// The tab that says who can use a repository: each role with its rights and its users.
import {get} from '../../api.js';
import {repositoryUrl, tag} from '../../components.js';
import {h} from '../../dom.js';
import {number, t} from '../../texts.js';
import {card, notice} from '../../ui/parts.js';
import {sortableTable} from '../../ui/table.js';
import {repositoryApi, repositoryScreen} from '../repositories/frame.js';

import {roleUrl, userUrl} from './links.js';

/** @type {Record<string, Tone>} */
const TONES = {
  read: 'good',
  write: 'info',
  delete: 'bad',
  read_some: 'good',
  write_some: 'info',
  delete_some: 'bad'
};

/** @param {Json} role */
const rights = ({actions, groups}) => h(
    'span', {class: 'chips'}, actions.map((/** @type {string} */ what) => tag(t(`may.${what}`), TONES[what])),
    groups.length > 0 && [
      tag(t('may.read'), 'good'),
      h('small', null, t('access.through')),
      groups.map(
          (/** @type {string|null} */ name) => (
              name ? h('a', {href: repositoryUrl(name)}, name) : h('small', null, t('access.hidden group')))),
    ]);

/** @param {Json} role */
function holders({name, everybody, users, user_count: count}) {
  if (everybody) return t('access.everybody');
  if (!count) return h('span', {class: 'quiet'}, t(users ? 'access.nobody' : 'access.users hidden'));
  return h(
      'span', {class: 'chips'},
      users.map(
          (/** @type {Json} */ user) =>
              h('a', {href: userUrl(user.name)}, user.name, !user.enabled && ` (${t('locked')})`)),
      count > users.length &&
          h('a', {href: roleUrl(name)}, t('access.more', {n: number(count - users.length)})));
}

/** @type {ScreenMaker} */
export async function access([name], query, reader) {
  const [{repo}, {roles, hasMore}] =
      await Promise.all([get(repositoryApi(name)), get(`${repositoryApi(name)}/access`)]);
  const isPublic = roles.some((/** @type {Json} */ role) => role.everybody);
  /** @type {import('../../ui/table.js').Column[]} */
  const columns = [
    {
      title: t('access.role'),
      sort: (role) => role.name,
      cell: (role) => h('a', {href: roleUrl(role.name)}, role.name)
    },
    {title: t('access.rights'), sort: (role) => role.actions.length, cell: rights},
    {title: t('users'), sort: (role) => role.user_count ?? 0, cell: holders},
  ];
  return repositoryScreen(
      name, repo, reader, isPublic && notice('warn', t('access.public')),
      hasMore && notice('warn', t('access.incomplete')),
      card(
          {
            title: t('access.who'),
            lead: t(isPublic ? 'access.about' : 'access.about private'),
          },
          sortableTable({label: t('roles'), columns, items: roles})));
}
