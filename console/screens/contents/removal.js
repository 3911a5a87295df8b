// SPDX-License-Identifier: Apache-2.0
// Deletes files and folders of a hosted repository, or removes them from a proxy's cache.
import {call, get} from '../../api.js';
import {action, buttons, carefully, dialog, tag} from '../../components.js';
import {h} from '../../dom.js';
import {number, t} from '../../texts.js';
import {kindOf} from '../../ui/formats.js';
import {icon} from '../../ui/icons.js';
import {nameList, sendEach} from '../../ui/selection.js';
import {keepingText} from '../deletions/keeping.js';
import {deletionHeaders, offerUndo} from '../deletions/undo.js';
import {repositoryApi as api} from '../repositories/frame.js';

/** @typedef {{name: string, repo: Json, reader: Reader}} Place */

/** @param {Json} item */
export const isFolder = (item) => item.type === 'directory';

/** @param {Json} item */
export const shownName = (item) => `${item.name}${isFolder(item) ? '/' : ''}`;

/** @param {Place} place */
const isCache = ({repo}) => kindOf(repo.type) === 'proxy';

/** @param {Place} place */
const mayRemove = ({name, repo, reader}) => reader.may('api_repository_permissions', 'delete') &&
    reader.mayRepo(name, 'delete') && kindOf(repo.type) !== 'group';

/**
 * Versions consist of internal files, so people delete those on the page of the package.
 * @type {(place: Place, item: Json) => boolean}
 */
export const isRemovable = (place, item) => !item.internal || isCache(place);

/** @type {(place: Place, item: Json, headers: object) => Promise<unknown>} */
function remove(place, item, headers) {
  const base = api(place.name);
  if (isCache(place))
    return call('DELETE', `${base}/cache?path=${encodeURIComponent(item.path)}&tree=${isFolder(item)}`);
  return call('DELETE', `${base}/${isFolder(item) ? 'packages' : 'artifacts'}`, {path: item.path}, headers);
}

/** @type {(place: Place, item: Json) => Promise<string>} */
async function question(place, item) {
  if (isCache(place)) return t('ask.forget', {name: item.path});
  const keeping = keepingText(place.repo);
  if (!isFolder(item)) return `${t('deletion.ask', {name: item.path})} ${keeping}`;
  const {file_count: count, file_count_exact: isExact} =
      await get(`${api(place.name)}/tree?limit=1&count=true&path=${encodeURIComponent(item.path)}`);
  const amount = t(count === 1 ? 'one file' : 'n files', {n: `${number(count)}${isExact ? '' : '+'}`});
  return `${t('ask.delete folder', {name: item.path, files: amount})} ${keeping}`;
}

/** The button in a row. @type {(place: Place, item: Json) => Content} */
export function removeButton(place, item) {
  if (!mayRemove(place)) return null;
  if (!isRemovable(place, item)) return tag(t('internal'), '', t('about internal'));
  const label = t(isCache(place) ? 'forget' : 'delete');
  async function run() {
    const headers = deletionHeaders();
    await remove(place, item, headers);
    await place.reader.reload();
    if (!isCache(place)) await offerUndo(t('deletion.done', {name: item.path}), headers, place.reader);
  }
  return carefully(label, () => question(place, item), run, {kind: 'quiet', name: `${label}: ${item.name}`});
}

/** @type {(place: Place, items: Json[]) => Promise<void>} */
async function askToRemove(place, items) {
  const {repo, reader} = place;
  const headers = deletionHeaders();
  const run = () => sendEach({
    items,
    nameOf: shownName,
    send: (item) => remove(place, item, headers),
    summary: isCache(place) ? 'files.forgotten' : 'files.deleted',
    refresh: reader.reload,
    conclude: isCache(place) ? undefined : (result) => offerUndo(result, headers, reader),
  });
  const box = dialog(
      t(isCache(place) ? 'files.ask forget' : 'selection.ask delete', {n: number(items.length)}),
      nameList(items.map(shownName)), items.some(isFolder) && h('p', null, t('files.with contents')),
      !isCache(place) && h('p', null, keepingText(repo)),
      buttons(
          action(t('cancel'), () => box.close()),
          action(t(isCache(place) ? 'forget' : 'delete'), run, {kind: 'bad'})));
}

/**
 * The buttons for the selected rows. @type {(place: Place, selected: () => Json[]) => HTMLButtonElement[]}
 */
export function removeActions(place, selected) {
  const label = [icon('trash'), t(isCache(place) ? 'files.forget' : 'selection.delete')];
  return mayRemove(place) ? [action(label, () => askToRemove(place, selected()), {kind: 'bad'})] : [];
}
