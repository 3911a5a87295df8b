// SPDX-License-Identifier: Apache-2.0
// The tab that says who can use a repository: roles with their users, trust rules and components.
import {get} from '../../api.js';
import {carefully, repositoryUrl, tag} from '../../components.js';
import {h} from '../../dom.js';
import {number, t} from '../../texts.js';
import {card, notice} from '../../ui/parts.js';
import {sortableTable} from '../../ui/table.js';
import {repositoryApi, repositoryScreen} from '../repositories/frame.js';
import {holderLines} from '../repositories/names.js';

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

/** @type {(rules: Json[], components: Json[]) => Content} */
function otherWays(rules, components) {
  const items = [
    ...rules.map((rule) => ({
                   ...rule,
                   title: rule.name ? t('rename.trust rule', {name: rule.name}) : t('access.hidden rule'),
                   callers: t('access.jobs'),
                 })),
    ...components.map((component) => ({
                        ...component,
                        title: component.name ? t('rename.component', {name: component.name}) :
                                                t('access.hidden component'),
                        callers: t(component.everybody ? 'access.everybody' : 'access.keys'),
                      })),
  ];
  /** @type {import('../../ui/table.js').Column[]} */
  const columns = [
    {title: t('access.granted by'), sort: (item) => item.title, cell: (item) => item.title},
    {title: t('access.rights'), sort: (item) => item.actions.length, cell: rights},
    {title: t('access.for'), sort: (item) => item.callers, cell: (item) => item.callers},
  ];
  const title = t('access.other ways');
  return items.length > 0 &&
      card({title, lead: t('access.about other ways')}, sortableTable({label: title, columns, items}));
}

/** @type {(name: string, dormant: Json, reader: Reader) => Content} */
function dormantGrants(name, dormant, reader) {
  const lines = holderLines(dormant);
  const revive = () => reader.send('PATCH', `${repositoryApi(name)}?revive_grants=true`, {});
  const actions = reader.may('api_admin_permissions', 'admin') &&
      carefully(t('access.revive'), t('access.ask revive', {name}), revive);
  return lines.length > 0 &&
      card({title: t('access.dormant'), lead: t('access.about dormant'), actions},
           h('ul', null, lines.map((line) => h('li', null, line))));
}

/** @type {ScreenMaker} */
export async function access([name], query, reader) {
  const [{repo}, {roles, trust_rules: rules, components, dormant, hasMore}] =
      await Promise.all([get(repositoryApi(name)), get(`${repositoryApi(name)}/access`)]);
  const isPublic = [...roles, ...components].some((holder) => holder.everybody);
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
          sortableTable({label: t('roles'), columns, items: roles})),
      otherWays(rules, components), dormantGrants(name, dormant, reader));
}
