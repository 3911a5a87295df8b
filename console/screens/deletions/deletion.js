// SPDX-License-Identifier: Apache-2.0
// One deletion: who deleted what, when and why, with the buttons to undo or purge it.
import {get} from '../../api.js';
import {action, facts, repositoryUrl, row, screen, tag} from '../../components.js';
import {h} from '../../dom.js';
import {dateTime, size, t} from '../../texts.js';
import {card} from '../../ui/parts.js';

import {amountText, markedList, stateTag, subjectText} from './list.js';
import {mayPurge, previewPurge} from './purge.js';
import {mayUndo, previewUndo} from './undo.js';

/** @param {Json} deletion */
function summary(deletion) {
  const {kind, repository, reason, until} = deletion;
  const hasLabel = ['retention', 'cleanup', 'overwrite', 'backup'].includes(reason);
  return facts(
      [
        t('deletion.repository'),
        kind === 'files' ? h('a', {href: `${repositoryUrl(repository)}/deletions`}, repository) : repository
      ],
      [t('deletion.deleted'), dateTime(deletion.deleted)], [t('deletion.user'), deletion.by],
      [t('size'), amountText(deletion)], [t('deletion.until'), until && dateTime(until)],
      [t('field.reason'), hasLabel ? t(`deletion.reason.${reason}`) : h('code', null, reason)],
      [t('request'), deletion.request_id && h('code', null, deletion.request_id)]);
}

/** @param {Json} file */
const fileRow = ({name, path, size: bytes, state, is_part: isPart}) =>
    row(h('span', {class: 'stack grow'}, name, name !== path && h('small', null, path)),
        isPart && tag(t('internal')),
        state !== 'kept' && tag(t(`deletion.file.${state}`), state === 'restored' ? 'good' : ''),
        h('span', {class: 'quiet'}, size(bytes)));

/** @type {ScreenMaker} */
export async function deletion([id], query, reader) {
  const api = `/deletions/${encodeURIComponent(id)}`;
  const record = await get(api);
  return screen(
      {
        title: t('deletion.title', {id: record.id}),
        above: [[t('deletions'), '/console/deletions']],
        beside: stateTag(record),
        lead: subjectText(record),
        actions: [
          mayPurge(record, reader) && action(t('purge'), () => previewPurge(record, reader), {kind: 'bad'}),
          mayUndo(record, reader) && action(t('undo'), () => previewUndo(record, reader), {kind: 'first'}),
        ],
      },
      card(null, summary(record)),
      record.kind === 'files' && await markedList(`${api}/files`, {}, fileRow, t('deleted.none')));
}
