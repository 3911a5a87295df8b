// SPDX-License-Identifier: Apache-2.0
// The tab with a repository's packages.
import {get} from '../../api.js';
import {endless, filtered, packageUrl, row} from '../../components.js';
import {h} from '../../dom.js';
import {t} from '../../texts.js';
import {emptyState} from '../../ui/parts.js';
import {sortChoice} from '../../ui/sort.js';
import {findingTags} from '../policy/findings.js';
import {nothingYet, repositoryApi as api, repositoryScreen} from '../repositories/frame.js';
import {packageFigures, packageTitle} from '../search/rows.js';

/**
 * The filter only knows the names in this repository, so the search is the next step.
 * @type {(q: string) => Content}
 */
const noMatch = (q) => emptyState({
  icon: 'search',
  title: t('search.no name', {q}),
  next: [t('search.everywhere'), `/console/search?${new URLSearchParams({q})}`],
});

/**
 * Names continue after the last one, which is stable while packages come and go. Other orders count.
 * @type {(name: string, part: string, sort: string) => (last: Json) => Promise<Json>}
 */
function pageLoader(name, part, sort) {
  let count = 0;
  return async (last) => {
    const place = sort === 'name' ? `after=${encodeURIComponent(last?.name ?? '')}` : `offset=${count}`;
    const page = await get(`${api(name)}/packages?limit=${last ? 1000 : 100}&sort=${sort}&q=${
        encodeURIComponent(part)}&${place}`);
    count += page.items.length;
    return page;
  };
}

/** @type {ScreenMaker} */
export async function repository([name], query, reader) {
  const {repo} = await get(api(name));
  const order = sortChoice(['name', 'updated', 'size'], query, reader);
  const line = (/** @type {Json} */ p) =>
      row(packageTitle(p, p.title ?? p.name, packageUrl(name, p.title ?? p.name)), findingTags(p),
          packageFigures(p));
  const [filter, list] = await filtered(
      t('filter.packages'),
      (/** @type {string} */ text) =>
          endless(pageLoader(name, text, order.sort), line, text ? noMatch(text) : nothingYet(name, repo)),
      (/** @type {Json} */ {data}) => [name, ...repo.members ?? []].includes(data.repository),
  );
  return repositoryScreen(name, repo, reader, h('div', {class: 'toolbar'}, filter, order.element), list);
}
