// SPDX-License-Identifier: Apache-2.0
// The card that shows who has set, moved and deleted the tags of an image.
import {get} from '../../api.js';
import {action, packageUrl, time} from '../../components.js';
import {h} from '../../dom.js';
import {t} from '../../texts.js';
import {card} from '../../ui/parts.js';
import {sortableTable} from '../../ui/table.js';

const SHOWN_AT_FIRST = 5;

/** @param {Json} change */
function changeText({action: verb, from, source}) {
  if (verb === 'promote' && source) return t('history.promote from', {source});
  return t(verb === 'push' && from ? 'history.move' : `history.${verb}`);
}

/**
 * @param {string} repository
 * @param {Json} about all images of the name
 * @returns {import('../../ui/table.js').Column[]}
 */
function columnsOf(repository, about) {
  const stored = new Set(about.versions.map((/** @type {Json} */ v) => v.digest));
  const digestCell = (/** @type {string | null} */ digest) => {
    if (!digest) return null;
    const code = h('code', {title: digest}, digest.split(':')[1].slice(0, 12));
    return stored.has(digest) ? h('a', {href: packageUrl(repository, about.title, digest)}, code) : code;
  };
  return [
    {title: t('history.tag'), cell: (change) => h('span', {class: 'name'}, change.tag)},
    {
      title: t('history.change'),
      cell: (change) =>
          h('span', {class: 'stack'}, changeText(change), h('small', null, t('by', {name: change.actor})))
    },
    {title: t('history.from'), minor: true, cell: (change) => digestCell(change.from)},
    {title: t('history.to'), minor: true, cell: (change) => digestCell(change.to)},
    {title: t('history.time'), numeric: true, cell: (change) => time(change.time)},
  ];
}

/**
 * Without entries there is no card. Only hosted repositories have a history.
 * @param {string} repository
 * @param {Json} about all images of the name
 * @returns {Promise<Content>}
 */
export async function historyCard(repository, about) {
  const path =
      `/repositories/${encodeURIComponent(repository)}/tag-history?package=${encodeURIComponent(about.name)}`;
  let {items, marker} = await get(path).catch(() => ({items: [], marker: null}));
  if (!items.length) return null;
  let shown = SHOWN_AT_FIRST;
  const columns = columnsOf(repository, about);
  const table = () => sortableTable({label: t('history'), columns, items: items.slice(0, shown)});
  const place = h('div', {class: 'history'}, table());
  const more = action(t('history.more'), async () => {
    if (shown >= items.length && marker) {
      const page = await get(`${path}&marker=${encodeURIComponent(marker)}`);
      items = [...items, ...page.items];
      marker = page.marker;
    }
    shown = items.length;
    place.replaceChildren(table());
    if (!marker) more.remove();
  }, {kind: 'quiet'});
  return card({title: t('history'), actions: items.length > shown && more}, place);
}
