// SPDX-License-Identifier: Apache-2.0
// Tables of workloads, and the card that shows where an image runs.
import {get} from '../../api.js';
import {action, tag} from '../../components.js';
import {h} from '../../dom.js';
import {number, t} from '../../texts.js';
import {card, notice} from '../../ui/parts.js';
import {sortableTable} from '../../ui/table.js';

const PAGE_SIZE = 5;

/** @param {string} id */
export const agentUrl = (id) => `/console/fleet/${encodeURIComponent(id)}`;

/** @param {Json} item */
const workloadCell = ({kind, namespace, workload}) =>
    h('span', {class: 'stack grow reference'}, workload,
      h('small', null, [namespace, kind].filter(Boolean).join(' · ')));

/** @param {Json} item */
export const stateCell = ({running}) =>
    (running ? tag(t('fleet.running'), 'good') : tag(t('fleet.referenced'), '', t('fleet.referenced.why')));

/** @type {import('../../ui/table.js').Column[]} */
export const WORKLOAD_COLUMNS = [
  {title: t('fleet.workload'), cell: workloadCell, sort: (item) => item.workload},
  {
    title: t('fleet.in cluster'),
    cell: (item) => h('a', {href: agentUrl(item.agent)}, item.cluster),
    sort: (item) => item.cluster
  },
  {title: t('fleet.image'), cell: (item) => h('span', {class: 'reference'}, item.image), minor: true},
  {title: t('fleet.state'), cell: stateCell, sort: (item) => Number(!item.running)},
];

/**
 * Without agents there is no card. The rest of the page does not depend on this request.
 * @type {(repository: string, name: string, version: string, reader: Reader) => Promise<Content>}
 */
export async function runningCard(repository, name, version, reader) {
  if (!reader.may('api_agent_permissions', 'read')) return null;
  const query = new URLSearchParams({package: name, version, size: `${PAGE_SIZE}`});
  const path = `/repositories/${encodeURIComponent(repository)}/workloads?${query}`;
  const first = await get(path).catch(() => null);
  if (!first?.inventories) return null;
  const items = first.items;
  const columns = WORKLOAD_COLUMNS.filter((column) => !column.minor);
  const table = () => sortableTable({label: t('fleet.where'), columns, items});
  const place = h('div', {class: 'history'}, table());
  let page = 0;
  const more = action(t('fleet.more'), async () => {
    const next = await get(`${path}&page=${page + 1}`);
    page += 1;
    items.push(...next.items);
    place.replaceChildren(table());
    if (!next.hasMore) more.remove();
  }, {kind: 'quiet'});
  const counts = {running: number(first.running), referenced: number(first.total - first.running)};
  return card(
      {
        title: t('fleet.where'),
        lead: first.total ? t('fleet.where.counts', counts) : t('fleet.where.none'),
        actions: first.hasMore && more
      },
      first.unchecked.length > 0 &&
          notice(
              'warn', t('fleet.where.unchecked', {n: first.unchecked.length}), ' ',
              h('a', {href: '/console/fleet'}, t('fleet.open'))),
      items.length > 0 && place);
}
