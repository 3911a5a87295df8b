// SPDX-License-Identifier: Apache-2.0
// The table of all repositories.
import {filtered, screen} from '../../components.js';
import {h} from '../../dom.js';
import {sourceTags} from '../../stored.js';
import {number, size, t} from '../../texts.js';
import {copyField} from '../../ui/copy.js';
import {formatName, kindOf, kindTag} from '../../ui/formats.js';
import {emptyState, linkButton} from '../../ui/parts.js';
import {sortableTable} from '../../ui/table.js';

import {
  allRepositories,
  healthTag,
  mayCreate,
  membersOf,
  quickstartButton,
  repositoryLink
} from './overview.js';

/** @param {Json} r */
const isGroup = (r) => kindOf(r.type) === 'group';

/** @type {(all: Json[], sourceTag: SourceTag) => import('../../ui/table.js').Column[]} */
const nameColumns = (all, sourceTag) =>
    [{
      title: t('field.name'),
      sort: (r) => r.name,
      cell: (r) => repositoryLink(
          r, isGroup(r) ? membersOf(r, all).map((m) => m.name).join(' → ') : r.description, sourceTag(r.name))
    },
     {title: t('format'), minor: true, sort: (r) => formatName(r.type), cell: (r) => formatName(r.type)},
     {title: t('kind'), minor: true, sort: (r) => t(`kind.${kindOf(r.type)}`), cell: (r) => kindTag(r.type)},
];

/** @param {Json} r */
const sizeCell = (r) =>
    h('span', {class: 'stack'}, size(r.size),
      r.deleted_size > 0 && h('small', null, t('size.deleted', {size: size(r.deleted_size)})));

/** A group stores nothing itself, so it has no figures. @type {import('../../ui/table.js').Column[]} */
export const figureColumns = [
  {
    title: t('packages'),
    numeric: true,
    minor: true,
    sort: (r) => r.package_count,
    cell: (r) => !isGroup(r) && number(r.package_count) + (r.more_packages ? '+' : '')
  },
  {title: t('size'), numeric: true, sort: (r) => r.size, cell: (r) => !isGroup(r) && sizeCell(r)},
  {
    title: t('upstream'),
    sort: (r) => ['failing', 'unknown', 'ok', undefined].indexOf(r.upstream?.state),
    cell: healthTag
  },
];

/** @type {import('../../ui/table.js').Column} */
const urlColumn = {
  title: 'URL',
  minor: true,
  cell: (r) => copyField(r.url, t('url of', {name: r.name}), `…/${r.name}`)
};

/** @param {Reader} reader */
const noRepositories = (reader) => emptyState({
  icon: 'repository',
  title: t('none.repositories'),
  text: t(mayCreate(reader) ? 'about quickstart' : 'ask for access'),
  next: mayCreate(reader) && quickstartButton(true),
});

/** @type {ScreenMaker} */
export async function repositories(_, query, reader) {
  const load = () =>
      Promise.all([allRepositories(reader), reader.me.anonymous ? () => null : sourceTags('repository')]);
  let [all, sourceTag] = await load();
  let stale = false;
  const order = {column: 0, descending: false};
  /** @param {string} text */
  async function table(text) {
    if (stale) [stale, [all, sourceTag]] = [false, await load()];
    const words = text.toLowerCase().split(/\s+/);
    const items = all.filter((r) => {
      const haystack = [
        r.name, r.type, formatName(r.type), t(`kind.${kindOf(r.type)}`), r.description
      ].join(' ').toLowerCase();
      return words.every((word) => haystack.includes(word));
    });
    if (!items.length)
      return all.length ? emptyState({icon: 'search', title: t('none.results')}) : noRepositories(reader);
    const columns =
        [...nameColumns(all, sourceTag), ...(reader.me.anonymous ? [] : [...figureColumns, urlColumn])];
    return sortableTable({label: t('repositories'), columns, items, order});
  }
  const list = (/** @type {string} */ text) => {
    const element = h('div', {class: 'repositories'});
    return {element, first: table(text).then((content) => element.append(content))};
  };
  const changedBy = (/** @type {Json} */ {type}) => (stale ||= type.startsWith('repository_'));
  const actions = mayCreate(reader) && [
    linkButton(t('new repository'), '/console/new-repository', {icon: 'plus'}),
    all.length > 0 && quickstartButton(true)
  ];
  return screen(
      {title: t('repositories'), actions},
      await filtered(t('filter.repositories'), list, !reader.me.anonymous && changedBy));
}
