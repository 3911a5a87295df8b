// SPDX-License-Identifier: Apache-2.0
// The table of a package's versions, with a filter and a selection for the actions of bulk.js.
import {filtered, packageUrl, rows, tag, time} from '../../components.js';
import {h} from '../../dom.js';
import {number, size, t} from '../../texts.js';
import {card} from '../../ui/parts.js';
import {selectableTable} from '../../ui/selection.js';
import {briefFindingTags} from '../policy/findings.js';

import {stateTag} from './about.js';
import {bulkActions} from './bulk.js';

/** @type {(repository: string, name: string) => string} */
export const versionsUrl = (repository, name) => `${packageUrl(repository, name)}?view=versions`;

/** @type {(place: import('./bulk.js').Place) => import('../../ui/table.js').Column[]} */
function columnsOf({repository, about}) {
  // The server lists the highest version first, in the format's own order.
  const ranks = new Map(about.versions.map((/** @type {Json} */ v, /** @type {number} */ i) => [v, -i]));
  const nameCell = (/** @type {Json} */ v) =>
      [h('a', {href: packageUrl(repository, about.title, v.version)}, v.version || t('no version')),
       v.version === about.latest && tag(t('package.latest'), 'info'),
       v.tags?.filter((/** @type {string} */ text) => text !== 'latest')
           .map((/** @type {string} */ text) => tag(text)),
       stateTag(v)];
  return [
    {title: t('versions.version'), sort: (v) => ranks.get(v) ?? 0, cell: nameCell},
    {title: t('tags.findings'), minor: true, cell: (v) => h('span', {class: 'chips'}, briefFindingTags(v))},
    {
      title: t('versions.downloads'),
      numeric: true,
      minor: true,
      sort: (v) => v.downloads ?? 0,
      cell: (v) => 'downloads' in v && number(v.downloads),
    },
    {
      title: t('size'),
      numeric: true,
      minor: true,
      sort: (v) => v.size ?? 0,
      cell: (v) => 'size' in v && size(v.size)
    },
    {
      title: t('versions.published'),
      numeric: true,
      sort: (v) => v.published ?? '',
      cell: (v) => time(v.published)
    },
  ];
}

/** @param {import('./bulk.js').Place} place */
export async function versionsTable(place) {
  const {versions, hasMore} = place.about;
  const options = {
    label: t('versions'),
    columns: columnsOf(place),
    order: {column: 0, descending: true},
    nameOf: (/** @type {Json} */ v) => v.version,
    actionsFor: (/** @type {() => Json[]} */ selected) => bulkActions(place, selected),
  };
  const [filter, table] = await filtered(t('versions.filter'), (/** @type {string} */ text) => {
    const items =
        versions.filter((/** @type {Json} */ v) => v.version.toLowerCase().includes(text.toLowerCase()));
    return {element: items.length ? selectableTable({...options, items}) : rows([], t('versions.none'))};
  });
  return card(
      {
        title: [t('versions'), ' ', tag(number(versions.length))],
        lead: hasMore && t('older versions'),
        actions: filter
      },
      h('div', {class: 'flush'}, table));
}
