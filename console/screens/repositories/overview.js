// SPDX-License-Identifier: Apache-2.0
// The repositories with their figures, and the small parts that show them on several screens.
import {allPages, get} from '../../api.js';
import {repositoryUrl, tag} from '../../components.js';
import {h} from '../../dom.js';
import {t, when} from '../../texts.js';
import {formatBadge, kindOf} from '../../ui/formats.js';
import {linkButton} from '../../ui/parts.js';

/**
 * All repositories that the reader may read. Visitors who are not signed in get only names and types.
 * @param {Reader} reader
 * @returns {Promise<Json[]>}
 */
export async function allRepositories(reader) {
  if (reader.me.anonymous) return allPages('/repositories');
  const all = [];
  for (let more = true; more;) {
    const after = encodeURIComponent(all.at(-1)?.name ?? '');
    const part = await get(

        `/dashboard/repositories?after=${after}`);
    all.push(...part.items);
    more = part.hasMore;
  }
  return all;
}

/**
 * A group's members in the order in which the group asks them.
 * @type {(group: Json, all: Json[]) => Json[]}
 */
export function membersOf(group, all) {
  /** @type {Json[]} */
  const members =
      (group.members ?? []).flatMap((/** @type {string} */ name) => all.find((r) => r.name === name) ?? []);
  const rank = (/** @type {Json} */ member) => Number(kindOf(member.type) !== 'hosted');
  return group.order === 'listed' ? members : members.toSorted((a, b) => rank(a) - rank(b));
}

/** @param {Reader} reader */
export const mayCreate = (reader) => reader.may('api_repository_permissions', 'create');

/** @param {boolean} first */
export const quickstartButton = (first) =>
    linkButton(t('quickstart'), '/console/quickstart', {kind: first ? 'first' : '', icon: 'bolt'});

/** @type {Record<string, string>} */
const HEALTH_TONES = {
  ok: 'good',
  failing: 'bad',
  unknown: ''
};

/** @param {Json} repository */
export const healthTag = ({upstream}) => upstream?.offline ? tag(t('field.offline'), 'warn') :
                                                             upstream &&
        tag(t(`health.${upstream.state}`), HEALTH_TONES[upstream.state],
            upstream.time && t('health.asked', {when: when(upstream.time)}));

/** @type {(repository: Json, note?: Content, mark?: Content) => HTMLElement} */
export const repositoryLink = ({name, type}, note, mark) =>
    h('span', {class: 'line'}, formatBadge(type),
      h('span', {class: 'stack'},
        h('span', null, h('a', {class: 'plain', href: repositoryUrl(name)}, name), mark && [' ', mark]),
        note && h('small', null, note)));
