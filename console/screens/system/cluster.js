// SPDX-License-Identifier: Apache-2.0
// The cluster as a picture of its nodes, and the figures of the node that answers.
import {Failure, get} from '../../api.js';
import {action, facts, row, rows, screen, tag, time} from '../../components.js';
import {h} from '../../dom.js';
import {number, size, t} from '../../texts.js';
import {icon} from '../../ui/icons.js';
import {card, grid, notice, progressBar} from '../../ui/parts.js';

import {failureCard} from './failures.js';
import {readMetrics} from './metrics.js';
import {upgradeCard} from './upgrade.js';

/** @typedef {import('./metrics.js').Metrics} Metrics */

/** Only the leader's answer tells of leases and lag. @type {(member: Json, status: Json) => boolean} */
const isReady = (member, status) => (status.current || status.view === 'leader') && member.reachable &&
    member.lease !== false && !member.lost_storage;

/** @type {(label: string, free: number, total: number) => HTMLElement} */
function diskMeter(label, free, total) {
  const used = total ? 1 - free / total : 0;
  return h(
      'span', {class: 'stack grow meter'}, h('span', null, label),
      h('span', {class: 'quiet'}, t('free of', {free: size(free), size: size(total)})),
      progressBar(
          label, used,
          used > 0.95    ? 'bad' :
              used > 0.9 ? 'warn' :
                           ''));
}

/** @type {(member: Json, status: Json, reader: Reader) => HTMLElement} */
function node(member, status, reader) {
  const [state, tone] = !member.reachable ? ['unreachable', 'bad'] :
      member.lost_storage                 ? ['no traffic', 'bad'] :
      isReady(member, status)             ? ['ready', 'good'] :
                                            ['behind', 'warn'];
  const lead = () => reader.send('POST', '/cluster/transfer', {id: member.id});
  const lag = 'applied' in member ? t('lag', {n: number(Math.max(status.applied - member.applied, 0))}) :
                                    t('lag unknown');
  return h(
      'li', {class: `node ${member.leader ? 'leader' : ''} ${member.reachable ? '' : 'away'}`},
      h('div', null,
        h('div', {class: 'line'},
          h('span', {class: member.reachable ? 'symbol' : 'symbol bad'}, icon('server')),
          h('span', {class: 'stack'}, h('strong', null, t('node', {n: member.id})),
            h('small', null, member.address),
            member.version && h('small', null, `${t('version')} ${member.version}`),
            member.round_trip_ms > 0 && h('small', null, t('round trip', {n: number(member.round_trip_ms)}))),
          tag(t(state), tone)),
        h('div', {class: 'line'},
          member.leader ?
              tag(t('leader'), 'info') :
              h('small', null,
                member.reachable && status.current ? lag : t(member.remote ? 'voter' : member.role)),
          member.remote && tag(t('remote member'), 'info', t('remote member.why')),
          status.current && member.reachable && !member.leader && !member.lost_storage && !member.remote &&
              action(t('make leader'), lead, {kind: 'quiet', name: `${t('make leader')}: ${member.id}`})),
        member.problem && notice('bad', member.problem),
        member.lost_storage && notice('bad', t('lost storage', {name: member.lost_storage})),
        member.disk && diskMeter(t('disk'), member.disk.free, member.disk.size)));
}

/** @type {(status: Json, reader: Reader) => HTMLElement} */
function picture(status, reader) {
  /** @type {(leads: boolean) => HTMLElement[]} */
  const nodes = (leads) => status.members.filter((/** @type {Json} */ m) => Boolean(m.leader) === leads)
                               .map((/** @type {Json} */ m) => node(m, status, reader));
  const followers = nodes(false);
  return h(
      'div', {class: 'card topology'}, h('ul', {'aria-label': t('leader')}, nodes(true)),
      followers.length ? h('ul', {class: 'followers', 'aria-label': t('members')}, followers) :
                         h('p', {class: 'quiet'}, t('single node')));
}

/** @param {Metrics} metrics */
function disks(metrics) {
  const items = metrics.all('disk_free_bytes')
                    .map(
                        ({labels, value}) =>
                            row(diskMeter(labels.volume, value, metrics.value('disk_size_bytes', labels))));
  return card(t('disks'), rows(items));
}

/** @param {Metrics} metrics */
const thisNode = (metrics) => card(
    t('this node'),
    facts(
        [t('version'), metrics.all('build_info')[0].labels.version],
        [t('started'), time(new Date(Date.now() - metrics.value('uptime_seconds') * 1000).toISOString())],
        [t('metadata'), size(metrics.value('replica_bytes'))],
        [t('garbage'), number(metrics.value('store_garbage_objects'))],
        [t('missing objects'), number(metrics.value('store_missing_objects_total'))]));

/** A node without a majority still tells whom it reaches. */
async function readStatus() {
  try {
    return await get('/cluster');
  } catch (error) {
    if (!(error instanceof Failure) || error.status !== 503) throw error;
    return get('/cluster/view').catch(() => Promise.reject(error));
  }
}

/** @param {Json} status */
function viewNotice(status) {
  if (status.view === 'leader') return notice('bad', t('view of leader', {n: status.node}));
  const reached = status.members.filter((/** @type {Json} */ member) => member.reachable).length;
  return notice('bad', t('view of node', {n: status.node, reached, all: status.members.length}));
}

/** @type {ScreenMaker} */
export async function cluster(_, query, reader) {
  const status = await readStatus();
  const metrics = status.current && reader.me && await readMetrics(reader);
  const ready = status.members.filter((/** @type {Json} */ member) => isReady(member, status)).length;
  const all = status.members.length;
  return screen(
      {
        title: t('cluster'),
        beside: status.current && tag(t('nodes ready', {ready, all}), ready === all ? 'good' : 'warn'),
        actions: action([icon('refresh'), t('refresh')], reader.reload)
      },
      !status.current && viewNotice(status), status.dispute && notice('bad', status.dispute),
      status.superseded && notice('bad', status.superseded), picture(status, reader),
      upgradeCard(status, reader), failureCard(status), metrics && grid(thisNode(metrics), disks(metrics)));
}
