// SPDX-License-Identifier: Apache-2.0
// The tab with a repository's packages.
import {get} from '../../api.js';
import {endless, filtered, packageUrl, row, time} from '../../components.js';
import {h} from '../../dom.js';
import {t} from '../../texts.js';
import {emptyState} from '../../ui/parts.js';
import {findingTags} from '../policy/findings.js';
import {nothingYet, repositoryApi as api, repositoryScreen} from '../repositories/frame.js';

/**
 * The filter only knows the beginnings of names, so the search is the next step.
 * @type {(q: string) => Content}
 */
const noMatch = (q) => emptyState({
  icon: 'search',
  title: t('search.no prefix', {q}),
  next: [t('search.everywhere'), `/console/search?${new URLSearchParams({q})}`],
});

/** @type {ScreenMaker} */
export async function repository([name], query, reader) {
  const {repo} = await get(api(name));
  const list = await filtered(
      t('filter.packages'),
      (/** @type {string} */ text) => endless(
          (/** @type {Json} */ last) => get(
              `${api(name)}/packages?limit=${last ? 1000 : 100}&prefix=${encodeURIComponent(text)}&after=${
                  encodeURIComponent(last?.name ?? '')}`,
              ),
          (/** @type {Json} */ p) => row(
              h('a', {href: packageUrl(name, p.title ?? p.name)}, p.title ?? p.name),
              h('span', {class: 'version'}, p.latest),
              findingTags(p),
              time(p.updated),
              ),
          text ? noMatch(text) : nothingYet(name, repo),
          ),
      (/** @type {Json} */ {data}) => [name, ...repo.members ?? []].includes(data.repository),
  );
  return repositoryScreen(name, repo, reader, list);
}
