// SPDX-License-Identifier: Apache-2.0
// Restores a package, a version or a folder from a backup: a job makes a deletion of the files, which is
// then undone (docs/guide/deletions.md).
import {call, get} from '../../api.js';
import {action, buttons} from '../../components.js';
import {h} from '../../dom.js';
import {formDialog} from '../../form.js';
import {number, t} from '../../texts.js';
import {notice} from '../../ui/parts.js';
import {outcomeList, report, sendUndo} from '../deletions/undo.js';
import {allRepositories} from '../repositories/overview.js';

import {jobEnd, jobError} from './jobs.js';

/** A job that has lost some versions fails, but still has the others. @param {Json} order */
async function retrieve(order) {
  const job = await jobEnd((await call('POST', '/backups/retrieve', order)).id);
  if (!job.progress.outcomes) throw jobError(job);
  return job.progress;
}

/** @type {(order: Json, reader: Reader) => Promise<void>} */
async function restore(order, reader) {
  const {outcomes, deletion} = await retrieve(order);
  const undone = deletion ? (await sendUndo({id: deletion}, {})).outcomes : [];
  await report([...outcomes, ...undone], reader);
}

/** @type {(order: Json, reader: Reader) => Promise<Content[]>} */
async function preview(order, reader) {
  const {backup, outcomes, warnings = [], restorable = 0, skipped = 0, present = 0} =
      await retrieve({...order, dry_run: true});
  const counts = {backup, n: number(restorable), skipped: number(skipped), present: number(present)};
  return [
    ...warnings.map((/** @type {string} */ text) => notice('warn', text)),
    h('p', null, t('retrieve.source', counts)),
    outcomeList(outcomes),
    buttons(
        action(t('cancel'), () => document.querySelector('dialog')?.close()),
        restorable > 0 &&
            action(t('retrieve.start'), () => restore({...order, backup}, reader), {kind: 'first'})),
  ].filter(Boolean);
}

/** @type {(storage: string, reader: Reader) => Promise<void>} */
export async function restorePackage(storage, reader) {
  const [repositories, backups] =
      await Promise.all([allRepositories(reader), get(`/backups?${new URLSearchParams({storage})}`)]);
  const hosted = repositories.filter(({type}) => !/-(proxy|group)$/.test(type)).map(({name}) => name);
  const fields = [
    {
      name: 'repository',
      label: t('retrieve.repository'),
      type: 'word',
      required: true,
      values: hosted,
      textOf: String
    },
    {name: 'name', label: t('retrieve.name'), hint: t('retrieve.name.why'), type: 'text', required: true},
    {name: 'version', label: t('retrieve.version'), hint: t('retrieve.version.why'), type: 'text'},
    {
      name: 'backup',
      label: t('retrieve.backup'),
      type: 'word',
      values: ['', ...backups.items.map((/** @type {Json} */ b) => b.name)],
      default: '',
      textOf: (/** @type {string} */ name) => name || t('retrieve.newest'),
    },
    {name: 'include_purged', label: t('retrieve.purged'), type: 'switch', default: false},
  ];
  formDialog(
      {
        title: t('retrieve.open'),
        lead: h('p', null, t('retrieve.why')),
        manual: 'docs/guide/deletions.md#restoring-from-a-backup'
      },
      fields,
      (/** @type {Json} */ value) => preview({...value, storage, backup: value.backup || null}, reader),
      t('retrieve.preview'));
}
