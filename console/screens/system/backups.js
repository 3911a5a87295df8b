// SPDX-License-Identifier: Apache-2.0
// The backups in a storage, and the jobs that make and verify them: docs/operate/backup.md.
import {call, get} from '../../api.js';
import {action, screen, tabs, tag, tell} from '../../components.js';
import {h} from '../../dom.js';
import {formDialog} from '../../form.js';
import {dateTime, t} from '../../texts.js';
import {command} from '../../ui/copy.js';
import {card, emptyState, linkButton, notice} from '../../ui/parts.js';
import {sortableTable} from '../../ui/table.js';
import {allRepositories} from '../repositories/overview.js';

import {restorePackage} from './backup_retrieve.js';
import {scheduleCard} from './backup_setup.js';
import {continuousCard, continuousStatus} from './continuous.js';
import {jobList} from './jobs.js';
import {liveStorages} from './live.js';

/** @param {string} storage */
const address = (storage) => `/console/system/backups?${new URLSearchParams({storage})}`;

/** @param {Json} job */
const concernsBackups =
    (job) => ['backup', 'backup_setup', 'base', 'verify', 'restore', 'retrieve'].includes(job.kind);

/** @type {(storage: string, reader: Reader) => import('../../ui/table.js').Column[]} */
const columns = (storage, reader) =>
    [{
      title: t('made'),
      sort: (b) => b.made ?? '',
      cell: (b) => [b.made ? dateTime(b.made) : b.name, b.base && [' ', tag(t('backup.base'), 'info')]]
    },
     {title: t('field.name'), minor: true, cell: (b) => h('code', null, b.name)},
     {
       title: t('backup.content'),
       minor: true,
       cell: (b) => t(b.metadata_only ? 'field.metadata_only' : 'backup.full')
     },
     {
       title: t('state'),
       cell: (b) =>
           (b.complete === false ? tag(t('backup.damaged'), 'bad') : tag(t('backup.complete'), 'good'))
     },
     {
       title: t('job.verify'),
       unlabelled: true,
       numeric: true,
       cell: (b) => action(
           t('backup.verify'), () => reader.send('POST', '/backups/verify', {storage, backup: b.name}),
           {kind: 'quiet', name: `${t('backup.verify')}: ${b.name}`})
     },
];

/** @type {(names: string[], live: string[], storage: string, reader: Reader) => void} */
function newBackup(names, live, storage, reader) {
  /** @param {string} name */
  function textOf(name) {
    if (!name) return t('backup.choose');
    return live.includes(name) ? t('backup.live choice', {name}) : name;
  }
  const fields = [
    {
      name: 'storage',
      type: 'word',
      required: true,
      values: ['', ...names],
      default: live.includes(storage) ? '' : storage,
      textOf,
      hint: t('about backup storage')
    },
    {name: 'metadata_only', type: 'switch', default: false},
    {name: 'keep', type: 'number'},
  ];
  formDialog(
      {title: t('new backup'), manual: 'docs/operate/backup.md'},
      fields, async (/** @type {Json} */ value) => {
        await call('POST', '/backups', value);
        await reader.go(address(value.storage));
        tell(t('backup.started'));
      }, t('start'));
}

/** @param {string} storage */
const restoreCard = (storage) => card(
    t('backup.key'), h('p', null, t('backup.key.why')),
    command('umask 077\npanterad -f /etc/pantera/pantera.yml --print-cluster-key > cluster.key'),
    h('p', null, t('backup.restore')), command(`pantera backup restore ${storage} --key-file cluster.key`));

/** @type {ScreenMaker} */
export async function backups(_, query, reader) {
  const [storages, jobs, live, continuous] = await Promise.all(
      [get('/storages'), get('/jobs'), allRepositories(reader).then(liveStorages), continuousStatus(reader)]);
  /** @type {string[]} */
  const names = storages.map((/** @type {Json} */ s) => s.name);
  const wanted = query.get('storage') ?? jobs.items.find(concernsBackups)?.options?.storage;
  const storage =
      names.find((name) => name === wanted) ?? names.find((name) => !live.includes(name)) ?? names[0];
  const place = h('div');
  const schedule = h('div');
  let status = continuous;
  const isStarting = () =>
      status?.full_backups.scheduled && ['pending', 'unrehearsed'].includes(status.full_backups.state);
  async function list() {
    status = await continuousStatus(reader);
    if (status) schedule.replaceChildren(scheduleCard(status, reader));
    const {items} = await get(`/backups?${new URLSearchParams({storage})}`);
    place.replaceChildren(
        items.length ? sortableTable({
          label: t('backups'),
          columns: columns(storage, reader),
          items,
          order: {column: 0, descending: true}
        }) :
                       emptyState({
                         icon: 'archive',
                         title: t('none.backups'),
                         text: t('about backup storage'),
                         next: linkButton(t('storages'), '/console/system/storages')
                       }));
  }
  const [recent] =
      await Promise.all([jobList(reader, concernsBackups, t('none.jobs'), list, isStarting), list()]);
  recent.className = 'flush';
  return screen(
      {
        title: t('backups'),
        lead: t('about backups'),
        actions: [
          action(t('retrieve.open'), () => restorePackage(storage, reader)),
          action(t('new backup'), () => newBackup(names, live, storage, reader)),
        ]
      },
      continuous && [schedule, continuousCard(continuous)],
      names.length > 1 &&
          tabs(t('storages'), ...names.map((name) => [name, address(name), name === storage])),
      h('div', {class: 'spaced'}, live.includes(storage) && notice('warn', t('backup.live', {name: storage})),
        place),
      restoreCard(storage), card(t('jobs'), recent));
}
