// SPDX-License-Identifier: Apache-2.0
// The deleted files that a repository still keeps, by path. This view restores part of a deletion, and files
// that were deleted before there were records of deletions.
import {call, get} from '../../api.js';
import {action, row, tell, time} from '../../components.js';
import {h} from '../../dom.js';
import {formDialog} from '../../form.js';
import {dateTime, size, t} from '../../texts.js';
import {repositoryApi as api, repositoryScreen} from '../repositories/frame.js';

import {markedList, viewSwitch} from './list.js';

/**
 * A large folder takes several requests. `id` chooses one of a file's copies.
 * @type {(name: string, at: string, reader: Reader, id?: number) => Promise<void>}
 */
async function restore(name, at, reader, id) {
  let n = 0;
  try {
    for (let more = true; more;) {
      const part = await call('POST', `${api(name)}/restore`, {path: at, id});
      n += part.files;
      more = part.more;
    }
  } catch (/** @type {Json} */ error) {
    if (error.status !== 404 || n === 0) throw error;  // otherwise the request before had restored the rest
  }
  await reader.reload();
  tell(t('deleted.restored', {n}));
}

/** @type {ScreenMaker} */
export async function deletedFiles([name], query, reader) {
  const {repo} = await get(api(name));
  const mayRestore = reader.mayRepo(name, 'write') && reader.mayRepo(name, 'delete');
  const label = t('deleted.restore');
  const line = (/** @type {Json} */ item) => row(
      h('span', {class: 'stack grow'}, item.path,
        h('small', null, size(item.size), ' · ', t('deleted.until', {date: dateTime(item.until)}))),
      time(item.deleted),
      mayRestore &&
          action(label, () => restore(name, item.path, reader, item.id), {name: `${label}: ${item.path}`}));
  const askForFolder = () => formDialog(
      {title: t('deleted.restore folder'), manual: 'docs/guide/deletions.md#restoring-single-files'},
      [{name: 'path', type: 'text', required: true, label: t('folder')}],
      (/** @type {Json} */ value) => restore(name, value.path, reader), label);
  return repositoryScreen(
      name, repo, reader, viewSwitch(name, mayRestore && action(t('deleted.restore folder'), askForFolder)),
      h('p', {class: 'quiet'}, t('deleted.about')),
      await markedList(`${api(name)}/deleted`, {}, line, t('deleted.none')));
}
