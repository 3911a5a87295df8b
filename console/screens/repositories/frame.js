// SPDX-License-Identifier: Apache-2.0
// The heading and the tabs that all screens of one repository share.
import {get} from '../../api.js';
import {repositoryUrl, screen, tabs, tag} from '../../components.js';
import {h} from '../../dom.js';
import {menuLinks} from '../../features.js';
import {t} from '../../texts.js';
import {copyField} from '../../ui/copy.js';
import {formatBadge, kindOf, kindTag} from '../../ui/formats.js';
import {emptyState} from '../../ui/parts.js';
import {quotaTag} from '../space/figures.js';

/** @param {string} name */
export const repositoryApi = (name) => `/repositories/${encodeURIComponent(name)}`;

/**
 * The repository's URL, the use of its quota, and a mark if it is read-only. The screen does not wait for
 * them, and works without them.
 * @param {string} name
 * @param {Json} repo
 * @param {Reader} reader
 */
function address(name, repo, reader) {
  const slot = h('div', {class: 'address-slot'});
  Promise.all([get(`${repositoryApi(name)}/setup`), reader.me.anonymous ? {items: []} : get('/read-only')])
      .then(([{url}, {items}]) => {
        const order =
            items.find((/** @type {Json} */ item) => [name, null].includes(item.repository ?? null));
        slot.append(
            ...(order ? [tag(t('read-only'), 'warn', order.reason)] : []),
            copyField(url, t('url of', {name})));
      }, () => slot.remove());
  if (repo.quota && !reader.me.anonymous) quotaTag(name).then((mark) => slot.prepend(mark), () => null);
  return slot;
}

/**
 * A tab of a repository. `repo`: the member of that name in the answer of GET /repositories/NAME.
 * @param {string} name
 * @param {Json} repo
 * @param {Reader} reader
 * @param {...Content} content
 */
export function repositoryScreen(name, repo, reader, ...content) {
  const links =
      menuLinks('repository', reader, name).filter(({types}) => new RegExp(types ?? '').test(repo.type));
  const heading = {
    title: name,
    above: [[t('repositories'), '/console/repositories']],
    badge: formatBadge(repo.type, 'large'),
    beside: kindTag(repo.type),
    lead: repo.description,
    actions: address(name, repo, reader),
  };
  return screen(
      heading, tabs(name, ...links.map(({text, href, current}) => [t(text), href, current])), content);
}

/**
 * The empty state of a repository without packages.
 * @param {string} name
 * @param {Json} repo
 */
export const nothingYet = (name, repo) => emptyState({
  icon: 'package',
  title: t('none.packages'),
  text: t(`empty.${kindOf(repo.type)}`),
  next: [t('set up client'), `${repositoryUrl(name)}/setup`],
});
