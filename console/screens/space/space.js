// SPDX-License-Identifier: Apache-2.0
// Shows which repositories, folders and packages use the most space.
import {get} from '../../api.js';
import {filesUrl, packageUrl, repositoryUrl, screen} from '../../components.js';
import {h} from '../../dom.js';
import {size, t} from '../../texts.js';
import {formatBadge} from '../../ui/formats.js';
import {manualUrl} from '../../ui/manual.js';
import {card, emptyState, figure, grid, linkButton, notice, progressBar} from '../../ui/parts.js';
import {sortableTable} from '../../ui/table.js';

import {quotaText, spaceUrl} from './figures.js';

/** @typedef {import('../../ui/table.js').Column} Column */

/** @type {(href: string, text: string) => HTMLElement} */
const link = (href, text) => h('a', {class: 'plain', href}, text);

/** @param {Json} r */
const quotaMeter = (r) =>
    h('span', {class: 'stack'}, h('small', null, quotaText(r)),
      progressBar(t('field.quota'), r.size / r.quota, r.nearly_full ? 'warn' : ''));

/** @type {Column[]} */
const REPOSITORY_COLUMNS = [
  {
    title: t('field.name'),
    sort: (r) => r.name,
    cell: (r) => h('span', {class: 'line'}, formatBadge(r.type), link(spaceUrl(r.name), r.name))
  },
  {title: t('field.quota'), minor: true, cell: (r) => r.quota && quotaMeter(r)},
  {
    title: t('space.deleted'),
    numeric: true,
    sort: (r) => r.deleted_size,
    cell: (r) => r.deleted_size > 0 && link(`${repositoryUrl(r.name)}/deletions`, size(r.deleted_size))
  },
  {title: t('size'), numeric: true, sort: (r) => r.size, cell: (r) => size(r.size)},
];

/** @type {Column[]} */
const PACKAGE_COLUMNS = [
  {
    title: t('field.package'),
    cell: (p) => (p.listed ? link(packageUrl(p.repository, p.name), p.name) : p.name)
  },
  {title: t('space.repository'), cell: (p) => link(repositoryUrl(p.repository), p.repository)},
  {title: t('size'), numeric: true, cell: (p) => size(p.size)},
];

/** @type {Column[]} */
const FOLDER_COLUMNS = [
  {title: t('folder'), cell: (f) => link(filesUrl(f.repository, f.name), `${f.name}/`)},
  ...PACKAGE_COLUMNS.slice(1),
];

/** @type {(label: string, columns: Column[], items: Json[]) => Content} */
const tableCard = (label, columns, items) =>
    items.length > 0 && card(label, sortableTable({label, columns, items}));

/** @type {(items: Json[], key: string) => number} */
const sum = (items, key) => items.reduce((total, item) => total + item[key], 0);

/** @type {ScreenMaker} */
export async function space(_, query) {
  const repository = query.get('repository') ?? '';
  const report = await get(`/dashboard/space?${new URLSearchParams({repository, top: '50'})}`);
  const {repositories, packages, folders, deleted_repositories_size: deletedRepositories = 0} = report;
  const heading = {
    title: repository || t('space.title'),
    above: repository ? [[t('space.title'), '/console/usage']] : undefined,
    lead: t('space.lead'),
    actions: linkButton(t('space.how to free'), manualUrl('docs/guide/storage.md#finding-and-freeing-space')),
  };
  if (!repositories.length && !deletedRepositories)
    return screen(heading, emptyState({icon: 'disk', title: t('none.repositories')}));
  const stored = figure({label: t('space.stored'), value: size(sum(repositories, 'size')), icon: 'disk'});
  const deleted = figure({
    label: t('space.deleted'),
    value: size(sum(repositories, 'deleted_size') + deletedRepositories),
    note: t('space.deleted note'),
    icon: 'trash',
    href: '/console/deletions',
  });
  return screen(
      heading, grid(stored, deleted), tableCard(t('repositories'), REPOSITORY_COLUMNS, repositories),
      report.folders_partial && notice('info', t('space.folders partial')),
      tableCard(t('space.folders'), FOLDER_COLUMNS, folders),
      tableCard(t('space.largest'), PACKAGE_COLUMNS, packages));
}
