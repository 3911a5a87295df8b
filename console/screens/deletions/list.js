// SPDX-License-Identifier: Apache-2.0
// The recent deletions of all repositories, or of one.
import {get} from '../../api.js';
import {action, endless, repositoryUrl, row, screen, tabs, tag, time} from '../../components.js';
import {h} from '../../dom.js';
import {number, size, t} from '../../texts.js';
import {formatBadge} from '../../ui/formats.js';
import {emptyState} from '../../ui/parts.js';
import {repositoryApi, repositoryScreen} from '../repositories/frame.js';

import {mayUndo, previewUndo} from './undo.js';

/** @type {Record<string, Tone>} */
const STATE_TONES = {
  kept: 'info',
  undone: 'good'
};

/** @param {Json} deletion */
export const stateTag = ({state}) => tag(t(`deletion.state.${state}`), STATE_TONES[state]);

/** @param {Json} deletion */
function authorText({reason, by}) {
  if (reason === 'retention') return t('deletion.by retention');
  return t(reason === 'overwrite' ? 'deletion.overwritten by' : 'deletion.by', {name: by});
}

/** @param {Json} deletion */
export const amountText = ({files, bytes}) =>
    `${t(files === 1 ? 'one file' : 'n files', {n: number(files)})} (${size(bytes)})`;

/** @param {Json} deletion */
export function subjectText({kind, repository, first, files}) {
  if (kind === 'repository') return t('deletion.of repository', {name: repository});
  if (!first) return t('deletion.of layers');
  return files > 1 ? `${first}, …` : first;
}

/**
 * A list whose pages the server links with markers.
 * @type {(path: string, filters: Record<string, string>, show: (item: Json) => Content, empty: Content) =>
 *     Promise<HTMLElement>}
 */
export async function markedList(path, filters, show, empty) {
  const query = new URLSearchParams(filters);
  async function load() {
    // The server leaves out what the reader may not see, so a page can be empty although more follow.
    for (;;) {
      const page = await get(`${path}?${query}`);
      if (page.hasMore) query.set('marker', page.marker);
      if (page.items.length > 0 || !page.hasMore) return page;
    }
  }
  const list = endless(load, show, empty);
  await list.first;
  return list.element;
}

/** @type {(filters: {repository?: string}, reader: Reader) => Promise<HTMLElement>} */
function deletionList(filters, reader) {
  /** @param {Json} deletion */
  function line(deletion) {
    const subject = subjectText(deletion);
    const notes = [
      !filters.repository && deletion.kind === 'files' && deletion.repository,
      amountText(deletion),
      authorText(deletion),
    ];
    return row(
        !filters.repository && formatBadge(deletion.type),
        h('span', {class: 'stack grow'},
          h('a', {class: 'plain', href: `/console/deletions/${deletion.id}`}, subject),
          h('small', null, notes.filter(Boolean).join(' · '))),
        time(deletion.deleted),
        mayUndo(deletion, reader) ?
            action(t('undo'), () => previewUndo(deletion, reader), {name: `${t('undo')}: ${subject}`}) :
            stateTag(deletion));
  }
  return markedList('/deletions', filters, line, emptyState({icon: 'trash', title: t('deletions.none')}));
}

/**
 * The switch between the two views of a repository's tab, and `actions` beside it.
 * @type {(name: string, actions?: Content) => HTMLElement}
 */
export function viewSwitch(name, actions) {
  const views = tabs(
      t('deletions'), [t('deletions.by deletion'), `${repositoryUrl(name)}/deletions`],
      [t('deletions.by file'), `${repositoryUrl(name)}/deleted`]);
  views.classList.add('switch');
  return h('div', {class: 'buttons'}, views, actions);
}

/** @type {ScreenMaker} */
export async function deletions(_, query, reader) {
  return screen({title: t('deletions'), lead: t('deletions.about')}, await deletionList({}, reader));
}

/** @type {ScreenMaker} */
export async function repositoryDeletions([name], query, reader) {
  const [{repo}, list] =
      await Promise.all([get(repositoryApi(name)), deletionList({repository: name}, reader)]);
  return repositoryScreen(name, repo, reader, viewSwitch(name), list);
}
