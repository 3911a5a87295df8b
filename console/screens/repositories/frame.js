// SPDX-License-Identifier: Apache-2.0
// The heading and the tabs that all screens of one repository share.
import {repositoryUrl, screen, tabs} from '../../components.js';
import {menuLinks} from '../../features.js';
import {t} from '../../texts.js';
import {formatBadge, kindOf, kindTag} from '../../ui/formats.js';
import {emptyState} from '../../ui/parts.js';

/** @param {string} name */
export const repositoryApi = (name) => `/repositories/${encodeURIComponent(name)}`;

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
