// SPDX-License-Identifier: Apache-2.0
// Blocks or deletes the selected tags of an image, with one request for each.
import {call, Failure} from '../../api.js';
import {action, buttons, dialog, repositoryUrl, row, rows, tell} from '../../components.js';
import {h} from '../../dom.js';
import {formDialog} from '../../form.js';
import {number, t} from '../../texts.js';
import {formatOf} from '../../ui/formats.js';
import {icon} from '../../ui/icons.js';
import {notice, progressBar} from '../../ui/parts.js';
import {keepingNotes} from '../deletions/keeping.js';
import {deletionHeaders, offerUndo} from '../deletions/undo.js';

import {deleteVersion, nameList, packageExists} from './actions.js';
import {isDigest, shortName} from './image.js';

/** @typedef {{repository: string, about: Json, reader: Reader}} Place `repository` can be a group */

/** @type {(entries: Json[]) => string[]} */
const namesOf = (entries) => entries.map((entry) => shortName(entry.version));

/** @type {(entry: Json) => string} */
const imageOf = (entry) => entry.digest ?? entry.version;

/** @type {(entries: Json[]) => Json[]} */
const onePerImage =
    (entries) => [...new Map(entries.map((entry) => [`${entry.repository} ${imageOf(entry)}`, entry]))
                      .values()];

/**
 * Lists the tags that are not selected, but point to a selected image.
 * @type {(entries: Json[], text: string) => Content}
 */
function otherTagsNotice(entries, text) {
  const others = new Set(onePerImage(entries).flatMap((entry) => entry.image?.tags ?? []));
  for (const {version} of entries) others.delete(version);
  return others.size > 0 && notice('warn', h('p', null, text), nameList([...others]));
}

/**
 * Replaces the open dialog with a progress bar, which the user can close to stop. A rejected entry does not
 * stop the others. `summary` is the key of the text that reports the result. If `send` deletes, it uses
 * `headers`, so that one undo restores all entries.
 * @type {(place: Place, entries: Json[], send: (entry: Json) => Promise<unknown>, summary: string,
 *     headers?: import('../deletions/undo.js').DeletionHeaders) => Promise<void>}
 */
async function sendEach({repository, about, reader}, entries, send, summary, headers) {
  document.querySelector('dialog')?.close();
  const bar = progressBar(t('tags.working'), 0);
  const progress =
      dialog(t('tags.working'), h('p', null, bar), buttons(action(t('tags.stop'), () => progress.close())));
  const failures = [];
  let done = 0;
  for (const entry of entries) {
    if (!progress.open) break;
    try {
      await send(entry);
      done += 1;
    } catch (error) {
      const {message} = /** @type {Error} */ (error);
      failures.push(row(h('span', {class: 'stack'}, shortName(entry.version), h('small', null, message))));
      if (!(error instanceof Failure) || error.status === 401) break;
    }
    bar.value += 1 / entries.length;
  }
  progress.close();
  await (
      await packageExists(repository, about.title) ? reader.reload() : reader.go(repositoryUrl(repository)));
  const result = t(summary, {n: number(done), all: number(entries.length)});
  if (failures.length === 0) {
    await (headers ? offerUndo(result, headers, reader) : tell(result));
    return;
  }
  const report = dialog(result, rows(failures), buttons(action(t('close'), () => report.close())));
  if (headers && done > 0) report.addEventListener('close', () => offerUndo(result, headers, reader));
}

/** @type {(place: Place, entries: Json[]) => void} */
function askToBlock(place, entries) {
  const subject = {format: formatOf(place.about.type), package: place.about.title};
  /** @param {Json} value */
  function submit({reason}) {
    const send = (/** @type {Json} */ entry) =>
        call('POST', '/blocks', {...subject, versions: imageOf(entry), reason});
    return sendEach(place, onePerImage(entries), send, 'tags.blocked');
  }
  const fields = [{name: 'reason', type: 'text', required: true, hint: t('tags.about block')}];
  const box = formDialog(
      {title: t('tags.ask block', {n: number(entries.length)}), manual: 'docs/guide/blocks.md'}, fields,
      submit, t('package.block'));
  box.firstChild?.after(
      h('div', null, nameList(namesOf(entries)), otherTagsNotice(entries, t('tags.also blocked'))));
}

/**
 * An incomplete list cannot show all the tags that would be lost with an image, so it only deletes tags.
 * @type {(place: Place, entries: Json[]) => Promise<void>}
 */
async function askToDelete(place, entries) {
  const {repository, title, hasMore} = place.about;
  const isGroup = place.repository !== repository;  // One member can hide the tags of another.
  const gap = isGroup ? t('tags.in group') : hasMore && t('tags.incomplete');
  const tags = entries.filter((entry) => !isDigest(entry.version));
  const headers = deletionHeaders();
  /** @type {(entry: Json, version: string) => Promise<unknown>} */
  const remove = (entry, version) => deleteVersion(entry.repository ?? repository, title, version, headers);
  const deleteTags = () =>
      sendEach(place, tags, (entry) => remove(entry, entry.version), 'tags.deleted', headers);
  const deleteImages = () => sendEach(
      place, onePerImage(entries), (entry) => remove(entry, imageOf(entry)), 'tags.images deleted', headers);
  const notes = await keepingNotes(entries.map((entry) => entry.repository ?? repository), place.reader);
  const box = dialog(
      t('tags.ask delete', {n: number(entries.length)}), nameList(namesOf(entries)),
      tags.length > 0 && h('p', null, t('tags.about delete')),
      gap ? notice('info', gap) : otherTagsNotice(entries, t('tags.also deleted')), notes,
      buttons(
          action(t('cancel'), () => box.close()),
          tags.length > 0 && action(t('tags.delete tags'), deleteTags, {kind: 'bad'}),
          !gap && action(t('tags.delete images'), deleteImages, {kind: 'bad'})));
}

/**
 * The buttons for the actions that the server allows the reader.
 * @type {(place: Place, selected: () => Json[]) => HTMLButtonElement[]}
 */
export function bulkActions(place, selected) {
  const {actions} = place.about;
  return [
    actions.includes('block') &&
        action([icon('block'), t('tags.block')], () => askToBlock(place, selected())),
    actions.includes('delete') &&
        action([icon('trash'), t('tags.delete')], () => askToDelete(place, selected()), {kind: 'bad'}),
  ].filter(Boolean);
}
