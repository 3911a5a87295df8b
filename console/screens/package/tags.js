// SPDX-License-Identifier: Apache-2.0
// The table of an image's tags, with a filter and a selection for the actions of bulk.js.
import {filtered, packageUrl, rows, tag, time} from '../../components.js';
import {h} from '../../dom.js';
import {number, size, t} from '../../texts.js';
import {icon} from '../../ui/icons.js';
import {card} from '../../ui/parts.js';
import {selectableTable} from '../../ui/selection.js';
import {briefFindingTags} from '../policy/findings.js';

import {stateTag} from './about.js';
import {bulkActions} from './bulk.js';
import {isDigest, manifestKindTag, shortName} from './image.js';

/** @typedef {import('../../ui/table.js').Column} Column */

/**
 * Platforms, and signatures with their tags "sha256-HEX.sig", are shown with the image that they belong to.
 * @param {Json} entry
 */
function hasOwnRow({version, image, blocked}) {
  if (isDigest(version)) return image ? image.tags.length === 0 : Boolean(blocked);
  return Boolean(image) || !version.startsWith('sha256-');
}

/**
 * The versions that are tags or untagged images, each with its `image`. A proxy knows some tags without one.
 * @param {Json} about
 * @returns {Json[]}
 */
function entriesOf(about) {
  const images = new Map(about.images.map((/** @type {Json} */ image) => [image.digest, image]));
  /** @type {Json[]} */
  const all = about.versions.map((/** @type {Json} */ v) => ({...v, image: images.get(v.digest)}));
  return all.filter(hasOwnRow);
}

/** A short text would match most digests by chance. @type {(entry: Json, text: string) => boolean} */
function matches({version, digest = version}, text) {
  const name = isDigest(version) ? t('image.untagged') : version;
  return name.toLowerCase().includes(text) || (/^sha\d+:|^[0-9a-f]{7}/.test(text) && digest.includes(text));
}

/** @param {Json} entry */
const marks = (entry) =>
    [isDigest(entry.version) && tag(t('image.untagged')),
     stateTag(entry),
     entry.pull_refusal && tag(t('tags.pulls rejected'), 'bad', entry.pull_refusal),
     manifestKindTag(entry),
     entry.image?.referrers?.some((/** @type {Json} */ r) => r.kind === 'signature') &&
         tag([icon('shield'), t('referrer.signature')]),
];

/** @type {Column[]} */
const DETAIL_COLUMNS = [
  {
    title: t('tags.findings'),
    minor: true,
    cell: (entry) => h('span', {class: 'chips'}, briefFindingTags(entry))
  },
  {
    title: t('image.digest'),
    minor: true,
    cell: ({digest}) => digest && h('code', {title: digest}, digest.split(':')[1].slice(0, 12)),
  },
  {
    title: t('image.platforms'),
    minor: true,
    cell: ({image}) =>
        h('span', {class: 'chips'},
          image?.platforms?.map((/** @type {Json} */ p) => p.platform && tag(p.platform))),
  },
  {
    title: t('size'),
    numeric: true,
    minor: true,
    sort: ({image}) => image?.size ?? 0,
    cell: ({image}) => image?.size > 0 && size(image.size),
  },
  {
    title: t('image.pushed'),
    numeric: true,
    sort: (entry) => entry.published ?? '',
    cell: (entry) => time(entry.published),
  },
];

/** @param {import('./bulk.js').Place} place */
export async function tagsCard(place) {
  const entries = entriesOf(place.about);
  const nameCell = (/** @type {Json} */ entry) =>
      [h('a', {href: packageUrl(place.repository, place.about.title, entry.version)},
         shortName(entry.version)),
       marks(entry)];
  const options = {
    label: t('image.tags'),
    columns: [
      {title: t('history.tag'), sort: (/** @type {Json} */ entry) => entry.version, cell: nameCell},
      ...DETAIL_COLUMNS
    ],
    order: {column: -1, descending: false},
    nameOf: (/** @type {Json} */ entry) => shortName(entry.version),
    actionsFor: (/** @type {() => Json[]} */ selected) => bulkActions(place, selected),
  };
  const [filter, table] = await filtered(t('tags.filter'), (/** @type {string} */ text) => {
    const found = entries.filter((entry) => matches(entry, text.toLowerCase()));
    return {element: found.length ? selectableTable({...options, items: found}) : rows([], t('tags.none'))};
  });
  const count = entries.filter((entry) => !isDigest(entry.version)).length;
  return card(
      {
        title: [t('image.tags'), ' ', tag(number(count))],
        lead: place.about.hasMore && t('older versions'),
        actions: filter
      },
      h('div', {class: 'flush tags'}, table));
}
