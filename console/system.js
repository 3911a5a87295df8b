// SPDX-License-Identifier: Apache-2.0
// What administrators watch: members of the cluster, storages, this node's disks, garbage and upstreams,
// jobs, and the audit log.
import {call, get} from './api.js';
import {
  action,
  below,
  buttons,
  carefully,
  endless,
  facts,
  page,
  row,
  rows,
  section,
  table,
  tag,
  tell,
  time
} from './components.js';
import {h} from './dom.js';
import {form, formDialog} from './form.js';
import {dateTime, number, size, t, translated} from './texts.js';

// --- the cluster, and the node that answers ---

// Prometheus' text format: name{label="value"} number
const metrics = async () => [...(await get('/metrics')).matchAll(/^pantera_(\w+)(?:\{(.*)\})? (\S+)$/gm)].map(
    ([, name, labels = '', value]) => ({
      name,
      value: Number(value),
      labels: Object.fromEntries(
          [...labels.matchAll(/(\w+)="((?:\\.|[^"\\])*)"/g)].map(([, key, text]) => [key, text])),
    }));

const BREAKERS = [['closed', 'good'], ['half open', 'warn'], ['open', 'bad']];

function node(all) {
  const find = (name, volume) => all.find((m) => m.name === name && (!volume || m.labels.volume === volume));
  const value = (name) => find(name).value;
  const list = (name) => all.filter((m) => m.name === name);
  const upstreams = list('upstream_breaker_state');
  return [
    facts(
        [t('version'), find('build_info').labels.version],
        [t('started'), time(new Date(Date.now() - value('uptime_seconds') * 1000).toISOString())],
        [t('metadata'), size(value('replica_bytes'))], [t('garbage'), number(value('store_garbage_objects'))],
        [t('missing objects'), number(value('store_missing_objects_total'))]),
    section(
        t('disks'),
        table(
            t('disks'), [t('disk'), t('free'), t('size')],
            list('disk_free_bytes')
                .map(({labels: {volume},
                       value: free}) => [volume, size(free), size(find('disk_size_bytes', volume).value)]))),
    section(
        t('upstreams'),
        upstreams.length ? table(
                               t('upstreams'), [t('upstream'), t('state')],
                               upstreams.map(
                                   (u) =>
                                       [Object.values(u.labels).join(' '),
                                        tag(t(BREAKERS[u.value][0]), BREAKERS[u.value][1])])) :
                           h('p', {class: 'quiet'}, t('none.upstreams'))),
  ];
}

function memberCells(member, about, reader) {
  const state = !member.reachable ? ['unreachable', 'bad'] :
      member.lease                ? ['ready', 'good'] :
                                    ['behind', 'warn'];
  return [
    member.id,
    member.address,
    member.leader ? t('leader') : t(member.role),
    tag(t(state[0]), state[1]),
    number(Math.max(about.applied - member.applied, 0)),
    member.reachable && !member.leader &&
        action(
            t('make leader'), () => reader.send('POST', '/cluster/transfer', {id: member.id}),
            {kind: 'quiet', name: `${t('make leader')}: ${member.id}`}),
  ];
}

export async function cluster(_, query, reader) {
  const [about, figures] =
      await Promise.all([get('/cluster'), reader.may('api_metrics_permissions', 'read') && metrics()]);
  return page(
      t('cluster'),
      table(
          t('members'), [t('member'), t('address'), t('role'), t('state'), t('lag'), ''],
          about.members.map((m) => memberCells(m, about, reader))),
      figures && section(t('this node', {n: about.node}), node(figures)));
}

// --- storages: docs/guide/configuration.md ---

const storageFields = {
  fs: [{name: 'path', type: 'text', required: true}, {name: 'shared', type: 'switch', default: false}],
  s3: [
    {name: 'bucket', type: 'text', required: true},
    {name: 'region', type: 'text'},
    {name: 'endpoint', type: 'url'},
    {name: 'path-style', type: 'switch', default: false},
    {name: 'prefix', type: 'text'},
    {
      name: 'credentials.type',
      type: 'word',
      values: ['basic', 'profile', 'web-identity', 'imds'],
      default: 'default'
    },
    {name: 'credentials.accessKeyId', type: 'text'},
    {name: 'credentials.secretAccessKey', type: 'password'},
  ],
};

const storageUrl = (name) => `/console/system/storages/${encodeURIComponent(name)}`;

export async function storages(_, query, reader) {
  const all = await get('/storages');
  return page(
      t('storages'),
      rows(
          all.map(
              ({name, config}) =>
                  row(h('a', {href: storageUrl(name)}, name), tag(config.type),
                      h('span', {class: 'quiet'}, config.path ?? config.bucket))),
          t('none.storages')),
      reader.may('api_alias_permissions', 'create') &&
          section(
              t('new storage'),
              buttons(Object.keys(storageFields)
                          .map(
                              (type) =>
                                  h('a', {class: 'button', href: `/console/system/new-storage?type=${type}`},
                                    t(`storage.${type}`))))));
}

export async function storage([name], query, reader) {
  const known = name && (await get('/storages')).find((s) => s.name === name);
  const type = known?.config.type ?? query.get('type') ?? 'fs';
  const done = () => reader.go('/console/system/storages');
  return below(
      [t('storages'), '/console/system/storages'], name ?? t('new storage'), form({
        fields: [
          ...(known ? [] : [{name: 'name', type: 'text', required: true, attributes: {autofocus: true}}]),
          ...storageFields[type]
        ],
        value: known?.config ?? {type},
        submit: async ({name: given, ...config}) => {
          const answer = await call('PUT', `/storages/${encodeURIComponent(name ?? given)}`, config);
          tell([t('saved'), ...answer?.warnings ?? []].join('\n'), answer?.warnings ? 'bad' : '');
          await done();
        },
        buttons: known && reader.may('api_alias_permissions', 'delete') &&
            carefully(
                     t('delete'), t('ask.delete', {name}),
                     async () => {
                       await call('DELETE', `/storages/${encodeURIComponent(name)}`);
                       await done();
                     },
                     {kind: 'bad'}),
      }));
}

// --- jobs ---

const newJob = (title, path, fields, reader) =>
    action(title, () => formDialog(title, fields, (value) => reader.send('POST', path, value), t('start')));
const off = (name) => ({name, type: 'switch', default: false});
const states = {
  done: 'good',
  failed: 'bad',
  canceled: 'warn'
};

const jobRow = (reader) => (job) =>
    row(h('strong', null, translated(`job.${job.kind}`) ?? job.kind),
        tag(t(`state.${job.state}`), states[job.state]), time(job.created),
        job.message && h('span', {class: 'error'}, job.message),
        job.progress &&
            h('details', null, h('summary', null, t('details')),
              h('pre', {tabindex: 0}, JSON.stringify(job.progress, null, 2))),
        ['running', 'waiting'].includes(job.state) &&
            action(
                t('cancel'), () => reader.send('DELETE', `/jobs/${job.id}`),
                {kind: 'quiet', name: `${t('cancel')}: ${job.kind} ${job.id}`}));

export async function jobs(_, query, reader) {
  const [{items}, all] = await Promise.all([get('/jobs'), get('/storages')]);
  return page(
      t('jobs'),
      buttons(
          newJob(
              t('new check'), '/check',
              [{...off('quick'), default: true}, off('repair'), off('delete_surplus')], reader),
          newJob(
              t('new backup'), '/backups',
              [
                {name: 'storage', type: 'word', required: true, values: all.map((s) => s.name)},
                off('metadata_only'), {name: 'keep', type: 'number'}
              ],
              reader),
          action(t('refresh'), reader.reload)),
      rows(items.map(jobRow(reader)), t('none.jobs')));
}

// --- the audit log ---

const auditRow = (item) => row(
    h('details', null,
      h('summary', null, h('strong', null, item.action), ' ', item.resource, ' ',
        h('span', {class: 'quiet'}, t('by', {name: item.actor || '?'}), ' · ', dateTime(item.time))),
      facts([t('address'), item.address], [t('request'), item.request_id]),
      h('pre', {tabindex: 0}, JSON.stringify({before: item.before, after: item.after}, null, 2))));

async function verify() {
  const {ok, count, first_bad: bad} = await get('/audit/verify');
  tell(
      ok ? t('verified', {n: number(count)}) : t('not verified', {row: JSON.stringify(bad)}),
      ok ? '' : 'bad');
}

export async function audit(_, query, reader) {
  const list = endless((last, n) => get(`/audit?size=100&page=${n}&${query}`), auditRow, t('none.audit'));
  await list.first;
  return page(
      t('audit'), form({
        fields: ['actor', 'action', 'resource', 'from', 'to'].map(
            (name) => ({name, type: ['from', 'to'].includes(name) ? 'time' : 'text'})),
        value: Object.fromEntries(query),
        inline: true,
        label: t('filter'),
        submit: (value) => reader.go(`/console/system/audit?${new URLSearchParams(value)}`),
        buttons: action(t('verify'), verify),
      }),
      list.element);
}
