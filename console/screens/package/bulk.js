// SPDX-License-Identifier: Apache-2.0
// Blocks or deletes the selected versions of a package, or tags of an image, with one request for each.
import {call} from '../../api.js';
import {action, buttons, dialog, repositoryUrl} from '../../components.js';
import {h} from '../../dom.js';
import {formDialog} from '../../form.js';
import {number, t} from '../../texts.js';
import {formatOf} from '../../ui/formats.js';
import {icon} from '../../ui/icons.js';
import {notice} from '../../ui/parts.js';
import {nameList, sendEach} from '../../ui/selection.js';
import {keepingNotes} from '../deletions/keeping.js';
import {deletionHeaders, offerUndo} from '../deletions/undo.js';

import {deleteVersion, packageExists} from './actions.js';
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

/** @type {(place: Place) => boolean} */
const hasImages = ({about}) => about.images?.length > 0;

/**
 * `summary` is the key of the text that reports the result. If `send` deletes, it uses `headers`, so that one
 * undo restores all entries.
 * @type {(place: Place, entries: Json[], send: (entry: Json) => Promise<unknown>, summary: string,
 *     headers?: import('../deletions/undo.js').DeletionHeaders) => Promise<void>}
 */
const apply = ({repository, about, reader}, entries, send, summary, headers) => sendEach({
  items: entries,
  nameOf: (entry) => shortName(entry.version),
  send,
  summary,
  refresh: async () =>
      (await packageExists(repository, about.title) ? reader.reload() : reader.go(repositoryUrl(repository))),
  conclude: headers && ((result) => offerUndo(result, headers, reader)),
});

/** @type {(place: Place, entries: Json[]) => void} */
function askToBlock(place, entries) {
  const subject = {format: formatOf(place.about.type), package: place.about.title};
  /** @param {Json} value */
  function submit({reason}) {
    const send = (/** @type {Json} */ entry) =>
        call('POST', '/blocks', {...subject, versions: imageOf(entry), reason});
    return apply(place, onePerImage(entries), send, hasImages(place) ? 'tags.blocked' : 'versions.blocked');
  }
  const fields = [{
    name: 'reason',
    type: 'text',
    required: true,
    hint: t(hasImages(place) ? 'tags.about block' : 'versions.about block')
  }];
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
async function askToDeleteTags(place, entries) {
  const {repository, title, hasMore} = place.about;
  const isGroup = place.repository !== repository;  // One member can hide the tags of another.
  const gap = isGroup ? t('tags.in group') : hasMore && t('tags.incomplete');
  const tags = entries.filter((entry) => !isDigest(entry.version));
  const headers = deletionHeaders();
  /** @type {(entry: Json, version: string) => Promise<unknown>} */
  const remove = (entry, version) => deleteVersion(entry.repository ?? repository, title, version, headers);
  const deleteTags = () =>
      apply(place, tags, (entry) => remove(entry, entry.version), 'tags.deleted', headers);
  const deleteImages = () => apply(
      place, onePerImage(entries), (entry) => remove(entry, imageOf(entry)), 'tags.images deleted', headers);
  const notes = await keepingNotes(entries.map((entry) => entry.repository ?? repository));
  const box = dialog(
      t('selection.ask delete', {n: number(entries.length)}), nameList(namesOf(entries)),
      tags.length > 0 && h('p', null, t('tags.about delete')),
      gap ? notice('info', gap) : otherTagsNotice(entries, t('tags.also deleted')), notes,
      buttons(
          action(t('cancel'), () => box.close()),
          tags.length > 0 && action(t('tags.delete tags'), deleteTags, {kind: 'bad'}),
          !gap && action(t('tags.delete images'), deleteImages, {kind: 'bad'})));
}

/** @type {(place: Place, entries: Json[]) => Promise<void>} */
async function askToDeleteVersions(place, entries) {
  const holderOf = (/** @type {Json} */ entry) => entry.repository ?? place.about.repository;
  const headers = deletionHeaders();
  const remove = (/** @type {Json} */ entry) =>
      deleteVersion(holderOf(entry), place.about.title, entry.version, headers);
  const members = [...new Set(entries.map(holderOf))].filter((name) => name !== place.repository);
  const notes = await keepingNotes(entries.map(holderOf));
  const box = dialog(
      t('selection.ask delete', {n: number(entries.length)}), nameList(namesOf(entries)),
      members.length > 0 && notice('warn', t('versions.in group', {members: members.join(', ')})), notes,
      buttons(
          action(t('cancel'), () => box.close()),
          action(
              t('delete'), () => apply(place, entries, remove, 'versions.deleted', headers), {kind: 'bad'})));
}

/**
 * The buttons for the actions that the server allows the reader.
 * @type {(place: Place, selected: () => Json[]) => HTMLButtonElement[]}
 */
export function bulkActions(place, selected) {
  const {actions} = place.about;
  const askToDelete = hasImages(place) ? askToDeleteTags : askToDeleteVersions;
  return [
    actions.includes('block') &&
        action([icon('block'), t('tags.block')], () => askToBlock(place, selected())),
    actions.includes('delete') &&
        action([icon('trash'), t('selection.delete')], () => askToDelete(place, selected()), {kind: 'bad'}),
  ].filter(Boolean);
}
