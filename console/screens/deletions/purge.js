// SPDX-License-Identifier: Apache-2.0
// Purges a deletion, after showing where its content will remain.
import {call} from '../../api.js';
import {action, buttons, dialog, tell} from '../../components.js';
import {h} from '../../dom.js';
import {dateTime, number, t} from '../../texts.js';
import {notice} from '../../ui/parts.js';

/** @type {(deletion: Json, reader: Reader) => boolean} */
export function mayPurge({kind, repository, state}, reader) {
  if (state !== 'kept') return false;
  if (kind === 'repository') return reader.may('api_repository_permissions', 'delete');
  return reader.may('api_repository_permissions', 'update') && reader.mayRepo(repository, 'delete');
}

/** @param {Json} place */
function placeItem({kind, repository, name, deletion, images = []}) {
  const key = images.length > 0 ? 'images' : kind;
  const text = t(`purge.place.${key}`, {repository, name, images: images.join(', ')});
  return h('li', null, deletion ? h('a', {href: `/console/deletions/${deletion}`}, text) : text);
}

/** @param {Json} backup */
function backupItem({kind, storage, has_files: hasFiles, until}) {
  const key = kind === 'continuous' && !hasFiles ? 'descriptions' : kind;
  return h('li', null, t(`purge.backup.${key}`, {storage, until: until && dateTime(until)}));
}

/** @param {Json} remains */
function remainsView({items, total, unreadable, complete, backups}) {
  const unlisted = total - items.length + unreadable;
  const places = [
    ...items.map(placeItem),
    ...(unlisted > 0 ? [h('li', null, t('purge.place.more', {n: number(unlisted)}))] : []),
    ...backups.map(backupItem),
  ];
  return [
    places.length > 0 && [h('p', null, t('purge.remains')), h('ul', null, places)],
    places.length === 0 && complete && h('p', null, t('purge.nowhere')),
    !complete && notice('warn', t('purge.incomplete')),
  ];
}

/** @type {(id: number, reader: Reader) => Promise<void>} */
async function purge(id, reader) {
  let n = 0;
  for (let more = true; more;) {
    const step = await call('POST', `/deletions/${id}/purge`);
    n += step.files;
    more = step.more;
  }
  await reader.reload();
  tell(t('purge.done', {n: number(n)}));
}

/** @type {(deletion: Json, reader: Reader) => Promise<void>} */
export async function previewPurge({id, kind, repository}, reader) {
  const {files: count, remains, warnings = []} = await call('POST', `/deletions/${id}/purge/preview`);
  const files = t(count === 1 ? 'one file' : 'n files', {n: number(count)});
  const consent = async () => {
    await purge(id, reader);
    box.close();
  };
  const box = dialog(
      t(`purge.ask.${kind}`, {name: repository, files}),
      warnings.map((/** @type {string} */ text) => notice('warn', text)), remainsView(remains),
      buttons(action(t('cancel'), () => box.close()), action(t('purge'), consent, {kind: 'bad'})));
}
