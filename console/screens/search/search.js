// SPDX-License-Identifier: Apache-2.0
// The results of the header's search field.
import {get} from '../../api.js';
import {endless, filesUrl, packageUrl, row, screen, tag, time} from '../../components.js';
import {h} from '../../dom.js';
import {number, t} from '../../texts.js';

// Several files of a version are one result.
export function hits(seen = new Set()) {
  return (/** @type {Json} */ hit) => {
    const key = JSON.stringify([hit.repo_name, hit.artifact_name ?? hit.artifact_path, hit.version]);
    if (seen.has(key)) return null;
    seen.add(key);
    const folder = hit.artifact_path.split('/').slice(0, -1).join('/');
    return row(
        h(
            'a',
            {
              href: hit.artifact_name ? packageUrl(hit.repo_name, hit.artifact_name, hit.version) :
                                        filesUrl(hit.repo_name, folder),
            },
            hit.artifact_name ?? hit.artifact_path,
            ),
        h('span', {class: 'version'}, hit.version),
        tag(hit.repo_name),
        time(hit.created_at),
    );
  };
}

// How many results each repository and format has. A link narrows the search to it, or widens it again.
/** @param {Record<string, Record<string, number>>} counts */
function facets(counts) {
  return Object.entries(counts)
      .filter(([, values]) => values && Object.keys(values).length)
      .map(
          ([key, values]) => h(
              'nav',
              {'aria-label': t(`facet.${key}`)},
              h('h2', null, t(`facet.${key}`)),
              h(
                  'ul',
                  {class: 'facets'},
                  Object.entries(values).sort(([, a], [, b]) => b - a).slice(0, 20).map(([value, count]) => {
                    const url = new URL(location.href);
                    const chosen = url.searchParams.get(key) === value;
                    if (chosen)
                      url.searchParams.delete(key);
                    else
                      url.searchParams.set(key, value);
                    return h(
                        'li',
                        null,
                        h('a', {href: url.pathname + url.search, 'aria-current': chosen && 'true'}, value),
                        h('span', {class: 'quiet'}, number(count)),
                    );
                  }),
                  ),
              ),
      );
}

/** @param {string} text */
function results(text) {
  const side = h('aside');
  const chosen = new URLSearchParams(location.search);
  const list = endless(
      async (/** @type {Json} */ last, /** @type {number} */ n) => {
        const query = new URLSearchParams({
          q: text,
          size: '50',
          page: String(n),
          type: chosen.get('type') ?? '',
          repo: chosen.get('repo') ?? '',
        });
        const found = await get(`/search?${query}`);
        if (!n) side.replaceChildren(...facets({type: found.type_counts, repo: found.repo_counts}));
        return found;
      },
      hits(),
      t('none.results'),
  );
  return {element: h('div', {class: 'columns'}, list.element, side), first: list.first};
}

/** @type {ScreenMaker} */
export async function search(_, query) {
  const text = query.get('q')?.trim();
  if (!text) return screen({title: t('search'), lead: t('about search')});
  const list = results(text);
  await list.first;
  return screen({title: t('search')}, list.element);
}
