// SPDX-License-Identifier: Apache-2.0
// The facts about one version of a package: licence, date, size, and the links that its publisher gives.
import {facts, repositoryUrl, tag, time} from '../../components.js';
import {h} from '../../dom.js';
import {number, size, t} from '../../texts.js';
import {icon} from '../../ui/icons.js';
import {card} from '../../ui/parts.js';
import {blockedTag} from '../policy/findings.js';

/** @type {(version: Json) => Content} */
export function stateTag({blocked, blockedFiles, incomplete, state, reason}) {
  if (blocked) return blockedTag(blocked);
  if (blockedFiles) return tag(t('package.partly blocked'), 'bad');
  if (incomplete) return tag(t('package.incomplete'), 'warn', t('package.incomplete reason'));
  return state && tag(t(state), 'warn', reason);
}

/**
 * Publishers choose these addresses, so only web addresses become links, and people see where they lead.
 * @param {[string, unknown]} entry
 */
function link([kind, address]) {
  const shown = String(address).match(/^https?:\/\/(?:[^/]*@)?(?:www\.)?(.+?)\/?$/i)?.[1];
  return shown &&
      h('li', null, icon('link'),
        h('span', {class: 'stack'}, h('a', {href: address, rel: 'noreferrer nofollow'}, t(`link.${kind}`)),
          h('small', {title: address}, shown)));
}

/** @param {string} keyword */
const keywordLink = (keyword) =>
    h('a',
      {class: 'tag', href: `/console/search?${new URLSearchParams({q: `"${keyword.replaceAll('"', '')}"`})}`},
      keyword);

/**
 * @param {string} repository the one in the address; a group's page names the member that has the package
 * @param {Json} about the package
 * @param {Json} version
 */
export function aboutCard(repository, about, version) {
  const links = Object.entries(version.links ?? {}).map(link).filter(Boolean);
  return card(
      t('package.about'),
      h('div', {class: 'about'},
        facts(
            [t('package.license'), version.license], [t('size'), version.size && size(version.size) || null],
            [t('package.published'), time(version.published)], [t('package.publisher'), version.by],
            [t('origin.repository'), version.origin && (version.origin.repository ?? version.origin.subject)],
            [t('origin.commit'), version.origin?.commit], [t('origin.workflow'), version.origin?.workflow],
            [t('package.downloads'), version.downloads > 0 && number(version.downloads)],
            [
              t('package.repository'),
              about.repository !== repository &&
                  h('a', {href: repositoryUrl(about.repository)}, about.repository)
            ])),
      version.keywords &&
          h('nav', {class: 'chips keywords', 'aria-label': t('package.keywords')},
            version.keywords.map(keywordLink)),
      links.length > 0 && h('ul', {class: 'links'}, links));
}
