// SPDX-License-Identifier: Apache-2.0
// The first screen: first steps while the server is empty, and then what happens on it.
import {get} from '../../api.js';
import {repositoryUrl, row, rows, screen, tabs} from '../../components.js';
import {h} from '../../dom.js';
import {dateTime, number, percent, size, t, timeTick} from '../../texts.js';
import {barChart} from '../../ui/chart.js';
import {formatBadge} from '../../ui/formats.js';
import {icon} from '../../ui/icons.js';
import {card, figure, grid, linkButton, progressBar} from '../../ui/parts.js';
import {allRepositories, mayCreate, quickstartButton} from '../repositories/overview.js';
import {continuousFigure, continuousStatus} from '../system/continuous.js';

import {attention} from './attention.js';
import {fixesCard} from './fixes.js';

const FIXES_SHOWN = 5;

/** @type {(items: Json[], key: string) => number} */
const sum = (items, key) => items.reduce((total, item) => total + item[key], 0);

/** @type {(hits: number, misses: number) => string} */
const hitRate = (hits, misses) => (hits + misses ? percent(hits / (hits + misses)) : '–');

/** @type {(all: Json[], reader: Reader) => HTMLElement} */
function firstSteps(all, reader) {
  const target = all.find(({type}) => type.endsWith('-group')) ??
      all.find(({type}) => type.endsWith('-proxy')) ?? (!mayCreate(reader) && all[0]);
  const steps = [
    {name: 'create', done: Boolean(target), next: mayCreate(reader) && quickstartButton(!target)},
    {
      name: 'connect',
      next: target && linkButton(t('set up client'), `${repositoryUrl(target.name)}/setup`, {kind: 'first'})
    },
    {
      name: 'protect',
      next: reader.may('api_cooldown_permissions', 'write') && linkButton(t('rules'), '/console/policy/rules')
    },
    {
      name: 'invite',
      next: reader.may('api_user_permissions', 'create') && linkButton(t('users'), '/console/users')
    },
  ];
  const items =
      steps.filter(({next}) => next || mayCreate(reader))
          .map(
              ({name, done, next}, i) =>
                  row(h('span', {class: done ? 'symbol good' : 'symbol'},
                        done ? [icon('check'), h('span', {class: 'offscreen'}, t('state.done'))] : i + 1),
                      h('span', {class: 'stack grow'}, h('strong', null, t(`first.${name}`)),
                        h('small', null, t(`first.${name}.why`))),
                      next));
  // Readers of a group see none of its members' figures, so they cannot be told that there are no packages.
  const lead =
      mayCreate(reader) ? t('about first steps') : t(target ? 'about first steps.reader' : 'none.readable');
  return card({title: t('first steps'), lead}, items.length > 0 && h('ol', {class: 'rows steps'}, items));
}

/** @type {(stats: Json, data: Json[], continuous: Json, reader: Reader) => HTMLElement} */
function figures(stats, data, continuous, reader) {
  const hits = sum(data, 'cache_hits');
  const misses = sum(data, 'cache_misses');
  const blocked = sum(data, 'blocked');
  return grid(
      figure({
        label: t('stored'),
        icon: 'disk',
        value: size(stats.total_storage),
        href: '/console/repositories',
        note: t('stored.note', {files: number(stats.artifact_count)})
      }),
      figure({
        label: t('traffic'),
        icon: 'download',
        value: size(sum(data, 'bytes_out')),
        note: t('traffic.note', {n: number(sum(data, 'requests'))})
      }),
      figure({
        label: t('hit rate'),
        icon: 'bolt',
        tone: 'good',
        value: hitRate(hits, misses),
        note: t('hit rate.note', {n: number(misses)})
      }),
      figure({
        label: t('blocked downloads'),
        icon: 'shield',
        tone: blocked ? 'bad' : '',
        value: number(blocked),
        href: reader.may('api_cooldown_permissions', 'read') && '/console/policy',
        note: t('blocked downloads.note', {n: number(stats.blocked_count)})
      }),
      continuous && continuous.state !== 'off' && continuousFigure(continuous));
}

/** @type {(data: Json[], week: boolean) => HTMLElement} */
function chart(data, week) {
  const bars = data.map((d) => ({
                          tick: timeTick(d.time, week),
                          title: dateTime(d.time),
                          values: [Math.max(d.requests - d.blocked, 0), d.blocked],
                          lines: [
                            [t('requests'), number(d.requests)],
                            [t('traffic'), size(d.bytes_out)],
                            [t('hit rate'), hitRate(d.cache_hits, d.cache_misses)],
                            [t('blocked downloads'), number(d.blocked)],
                          ],
                        }));
  const periods = tabs(
      t('period'), [t('period.day'), '/console/', !week], [t('period.week'), '/console/?period=7d', week]);
  periods.classList.add('switch');
  return card({title: t('requests'), actions: periods}, barChart({
                label: t('chart', {n: number(sum(data, 'requests'))}),
                series: [{name: t('answered'), tone: ''}, {name: t('blocked downloads'), tone: 'bad'}],
                bars,
              }));
}

/** @param {Json[]} top */
function largest(top) {
  const items =
      top.filter((r) => r.size)
          .map(
              (r) => row(
                  formatBadge(r.type),
                  h('span', {class: 'stack grow meter'},
                    h('a', {class: 'plain', href: repositoryUrl(r.name)}, r.name),
                    h('span', {class: 'quiet'}, size(r.size)), progressBar(r.name, r.size / top[0].size))));
  return card(t('largest'), rows(items, t('none.packages')));
}

/** @type {ScreenMaker} */
export async function home(_, query, reader) {
  const week = query.get('period') === '7d';
  const [stats, {data}, all, continuous, fixes] = await Promise.all([
    get('/dashboard/stats'),
    get(`/dashboard/traffic?period=${week ? '7d' : '24h'}`),
    allRepositories(reader),
    continuousStatus(reader),
    fixesCard(reader, FIXES_SHOWN),
  ]);
  const problems = await attention(all, stats, continuous, reader);
  // The first steps would make repositories, and a restore refuses a cluster that has any.
  if (!stats.artifact_count && continuous?.state === 'foreign_log')
    return screen({title: t('home')}, problems.card);
  if (!stats.artifact_count)
    return screen({title: t('home')}, firstSteps(all, reader), problems.count > 0 && problems.card);
  return screen(
      {
        title: t('home'),
        lead: t(week ? 'about week' : 'about day'),
        actions: mayCreate(reader) && quickstartButton(true)
      },
      fixes, figures(stats, data, continuous, reader), chart(data, week),
      grid(problems.card, largest(stats.top_repos)));
}
