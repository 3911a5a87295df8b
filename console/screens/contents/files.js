// SPDX-License-Identifier: Apache-2.0
// The tab with a repository's files: one folder as a table, with uploads and deletion.
import {get} from '../../api.js';
import {action, downloadUrl, filesUrl, filtered, path, rows, time} from '../../components.js';
import {h} from '../../dom.js';
import {number, size, t} from '../../texts.js';
import {kindOf} from '../../ui/formats.js';
import {card} from '../../ui/parts.js';
import {selectableTable} from '../../ui/selection.js';
import {repositoryApi as api, repositoryScreen} from '../repositories/frame.js';

import {isFolder, isRemovable, removeActions, removeButton, shownName} from './removal.js';
import {uploader} from './upload.js';

/** @typedef {import('./removal.js').Place} Place */

const ROWS_AT_FIRST = 2000;

/**
 * The server lists names in byte order, so the table needs them all before it can sort them.
 * @type {(name: string, folder: string, most: number) => Promise<{items: Json[], hasMore: boolean}>}
 */
async function entriesOf(name, folder, most) {
  /** @type {Json[]} */
  const items = [];
  let page = {marker: '', hasMore: true, items: []};
  while (page.hasMore && items.length < most) {
    page = await get(`${api(name)}/tree?${new URLSearchParams({path: folder, marker: page.marker})}`);
    items.push(...page.items);
  }
  return {items, hasMore: page.hasMore};
}

/**
 * The table also works without them, as for a reader who can see only a part of the repository.
 * @type {(place: Place, folder: string, items: Json[]) => Promise<void>}
 */
async function addFolderSizes({name}, folder, items) {
  const folders = new Map(items.filter(isFolder).map((item) => [item.path, item]));
  if (folders.size === 0) return;
  const sizes =
      await get(`${api(name)}/folders?path=${encodeURIComponent(folder)}`).catch(() => ({items: []}));
  for (const found of sizes.items) Object.assign(folders.get(found.path) ?? {}, found);
}

/** @type {(place: Place) => import('../../ui/table.js').Column[]} */
function columnsOf(place) {
  const link = (/** @type {Json} */ item) => isFolder(item) ?
      {href: filesUrl(place.name, item.path)} :
      {href: downloadUrl(place.name, item.path), download: item.name};
  return [
    {
      title: t('files.name'),
      sort: (item) => `${isFolder(item) ? 'a' : 'b'} ${item.name}`,  // folders first
      cell: (item) => h('a', link(item), shownName(item)),
    },
    {
      title: t('size'),
      numeric: true,
      sort: (item) => item.size ?? 0,
      cell: (item) => 'size' in item && `${item.partial ? '> ' : ''}${size(item.size)}`,
    },
    {
      title: t('files.modified'),
      numeric: true,
      minor: true,
      sort: (item) => item.modified ?? '',
      cell: (item) => !item.partial && time(item.modified),
    },
    {title: t('files.actions'), unlabelled: true, numeric: true, cell: (item) => removeButton(place, item)},
  ];
}

/** @type {(place: Place, folder: string, query: URLSearchParams) => Promise<HTMLElement>} */
async function folderCard(place, folder, query) {
  const most = Number(query.get('rows')) || ROWS_AT_FIRST;
  const {items: all, hasMore} = await entriesOf(place.name, folder, most).catch((error) => {
    if (error.status !== 404) throw error;
    return {items: [], hasMore: false};  // A folder ends with its last file.
  });
  await addFolderSizes(place, folder, all);
  const options = {
    label: t('files'),
    columns: columnsOf(place),
    order: {column: 0, descending: false},
    nameOf: (/** @type {Json} */ item) => (isRemovable(place, item) ? shownName(item) : ''),
    actionsFor: (/** @type {() => Json[]} */ selected) => removeActions(place, selected),
  };
  if (all.length === 0) return rows([], t('none.files'));
  const [filter, table] = await filtered(t('filter.packages'), (/** @type {string} */ text) => {
    const items = all.filter((item) => item.name.toLowerCase().includes(text.toLowerCase()));
    return {element: items.length ? selectableTable({...options, items}) : rows([], t('files.none'))};
  });
  function loadMore() {
    const address = new URLSearchParams(location.search);
    address.set('rows', String(most * 2));
    return place.reader.go(`${filesUrl(place.name, folder)}?${address}`);
  }
  return card(
      {
        title: t('files.count', {n: number(all.length)}),
        lead: hasMore && [t('files.incomplete'), ' ', action(t('files.more'), loadMore)],
        actions: filter
      },
      h('div', {class: 'flush'}, table));
}

/** @type {ScreenMaker} */
export async function files([name, folder], query, reader) {
  const at = folder.replace(/\/$/, '');
  const {repo} = await get(api(name));
  const steps = at ? at.split('/') : [];
  return repositoryScreen(
      name,
      repo,
      reader,
      at &&
          path(
              t('folder'),
              [name, filesUrl(name)],
              ...steps.map((step, i) => [step, filesUrl(name, steps.slice(0, i + 1).join('/'))]),
              ),
      kindOf(repo.type) === 'hosted' && reader.mayRepo(name, 'write') &&
          uploader(name, repo.type, at, reader.reload),
      await folderCard({name, repo, reader}, at, query),
  );
}
