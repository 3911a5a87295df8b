// SPDX-License-Identifier: Apache-2.0
// The first screen: what happens on this server.
import {get} from './api.js';
import {facts, page, repositoryUrl, row, rows, section} from './components.js';
import {h, svg} from './dom.js';
import {hits} from './screens/search/search.js';
import {number, size, t} from './texts.js';

function chart({data}) {
  const most = Math.max(...data.map((d) => d.requests), 1);
  const sum = (key) => number(data.reduce((total, d) => total + d[key], 0));
  return h(
      'figure',
      null,
      svg(
          'svg',
          {
            viewBox: `0 0 ${data.length} 20`,
            preserveAspectRatio: 'none',
            role: 'img',
            'aria-label': t('chart', {requests: sum('requests'), errors: sum('errors')}),
          },
          data.map(
              ({requests, errors}, x) => [[requests, 'bar'],
                                          [errors, 'bar bad'],
  ]
                                             .map(
                                                 ([n, kind]) => n > 0 && svg('rect', {
                                                                  class: kind,
                                                                  x: x + 0.1,
                                                                  width: 0.8,
                                                                  y: 20 - (n / most) * 20,
                                                                  height: (n / most) * 20,
                                                                }),
                                                 ),
              ),
          ),
      h('figcaption', {class: 'quiet'}, t('chart', {requests: sum('requests'), errors: sum('errors')})),
  );
}

async function overview() {
  const [stats, requests, recent] = await Promise.all([
    get('/dashboard/stats'), get('/dashboard/requests?period=24h'),
    get('/search?q=NOT+type:none&sort=created_at&size=20&facets=false'),  // everything: no type is called so
  ]);
  return [
    facts(
        [t('repositories'), h('a', {href: '/console/repositories'}, number(stats.repo_count))],
        [t('files'), number(stats.artifact_count)],
        [t('size'), size(stats.total_storage)],
        [t('blocked versions'), number(stats.blocked_count)],
        ),
    chart(requests),
    h(
        'div',
        {class: 'columns'},
        section(t('recent'), rows(recent.items.map(hits()).filter(Boolean).slice(0, 10), t('none.recent'))),
        section(
            t('largest'),
            rows(
                stats.top_repos.filter((r) => r.artifact_count)
                    .map(
                        (r) => row(
                            h('a', {href: repositoryUrl(r.name)}, r.name),
                            h('span', {class: 'quiet'}, size(r.size)),
                            ),
                        ),
                t('none.recent'),
                ),
            ),
        ),
  ];
}

export const home = async () => page(t('home'), await overview());
