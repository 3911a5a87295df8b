// SPDX-License-Identifier: Apache-2.0
// What needs attention: new advisories, failing upstreams, suspended retention rules, and for operators also
// copies, backups, damagedFiles, shortenedHistory, certificates, disks, storages, members, upgrades and the
// directory.
import {get} from '../../api.js';
import {repositoryUrl, row, rows} from '../../components.js';
import {h} from '../../dom.js';
import {duration, size, t, when} from '../../texts.js';
import {icon} from '../../ui/icons.js';
import {card, emptyState} from '../../ui/parts.js';
import {recentMatches} from '../affected/matches.js';
import {quotaText, spaceUrl} from '../space/figures.js';
import {verdictTone} from '../system/backup_setup.js';
import {continuousTone} from '../system/continuous.js';
import {nodeFailures} from '../system/failures.js';
import {readMetrics} from '../system/metrics.js';
import {obstacleText} from '../system/upgrade.js';


/** @typedef {{tone: Tone, icon: string, title: string, text: string, href?: string}} Problem */
/** @typedef {import('../system/metrics.js').Metrics} Metrics */

const DAY_SECONDS = 86400;
const CERTIFICATE_DAYS = 30;
const LOW_DISK = 0.1;

/** @param {number} seconds since 1970 */
const daysUntil = (seconds) => (seconds - Date.now() / 1000) / DAY_SECONDS;

/** @type {(all: Json[]) => Problem[]} */
const upstreams = (all) =>
    all.filter((r) => r.upstream?.state === 'failing' && !r.upstream.offline)
        .map((r) => ({
               tone: 'bad',
               icon: 'cloud',
               title: t('attention.upstream', {name: r.name}),
               text: t('attention.upstream.why', {when: when(r.upstream.since ?? r.upstream.time)}),
               href: repositoryUrl(r.name),
             }));

/** @type {(all: Json[]) => Problem[]} */
const offlineProxies = (all) =>
    all.filter((r) => r.upstream?.offline).map((r) => ({
                                                 tone: 'warn',
                                                 icon: 'cloud',
                                                 title: t('attention.offline', {name: r.name}),
                                                 text: t('attention.offline.why'),
                                                 href: repositoryUrl(r.name),
                                               }));

/** @type {(all: Json[]) => Problem[]} */
const undatedUpstreams = (all) =>
    all.filter((r) => r.lacks_dates).map((r) => ({
                                           tone: 'warn',
                                           icon: 'shield',
                                           title: t('attention.undated', {name: r.name}),
                                           text: t('attention.undated.why'),
                                           href: `${repositoryUrl(r.name)}/settings`,
                                         }));

/** @type {(all: Json[], reader: Reader) => Problem[]} */
function suspendedRules(all, reader) {
  if (!reader.may('api_repository_permissions', 'update')) return [];
  return all.filter((r) => r.suspended_rules).map((r) => ({
                                                    tone: 'warn',
                                                    icon: 'trash',
                                                    title: t('attention.retention', {name: r.name}),
                                                    text: t('attention.retention.why'),
                                                    href: `${repositoryUrl(r.name)}/settings`,
                                                  }));
}

/** @type {(r: Json) => Problem} */
const fullQuota = (r) => ({
  tone: 'warn',
  icon: 'disk',
  title: t('space.attention', {name: r.name}),
  text: quotaText(r),
  href: spaceUrl(r.name),
});

/** @type {(status: Json) => Problem[]} */
function ownership({copy, claims}) {
  const command = 'pantera backup take-over';
  const disputes = claims.filter((/** @type {Json} */ c) => ['disputed', 'yielded'].includes(c.state))
                       .map((/** @type {Json} */ c) => ({
                              tone: 'bad',
                              icon: 'disk',
                              title: t(`attention.${c.state}`, {name: c.storage}),
                              text: t('attention.disputed.why', {command}),
                            }));
  if (!copy) return disputes;
  const text = t('attention.copy.why', {command});
  return [{tone: 'warn', icon: 'cluster', title: t('attention.copy'), text}, ...disputes];
}

/** @type {(status: Json) => Problem[]} */
function continuousBackup(status) {
  const tone = continuousTone(status);
  if (tone !== 'bad' && tone !== 'warn') return [];
  return [{
    tone,
    icon: 'archive',
    title: t('attention.continuous'),
    text: status.problem ?? t('attention.continuous.why', {lag: duration(status.lag_seconds)}),
    href: '/console/system/backups',
  }];
}

/** @type {(status: Json) => Problem[]} */
function fullBackups({full_backups: verdict}) {
  if (['good', 'pending'].includes(verdict.state)) return [];
  const isMissing = verdict.state === 'none';
  return [{
    tone: verdictTone(verdict),
    icon: 'archive',
    title: t(isMissing ? 'attention.no backup' : 'attention.unsafe backup'),
    text: isMissing ? t('attention.no backup.why') : verdict.message,
    href: '/console/system/backups',
  }];
}

/** @type {(metrics: Metrics) => Problem[]} */
const failedJobs = (metrics) =>
    metrics.all('job_last_failed').filter(({value}) => value).map(({labels}) => ({
                                                                    tone: 'bad',
                                                                    icon: 'activity',
                                                                    title: t('attention.job'),
                                                                    text: t(`job.${labels.kind}`),
                                                                    href: '/console/system/jobs',
                                                                  }));

/** @type {(metrics: Metrics) => Problem[]} */
function failingWork(metrics) {
  const failing = metrics.all('periodic_failing').filter(({value}) => value);
  return failing.map(({labels}) => ({
                       tone: 'bad',
                       icon: 'activity',
                       title: t('attention.periodic'),
                       text: t(`periodic.${labels.work}`),
                       href: '/console/system/jobs',
                     }));
}

/** @type {(metrics: Metrics) => Problem[]} */
function damagedFiles(metrics) {
  if (!metrics.value('store_bad_objects')) return [];
  return [{
    tone: 'bad',
    icon: 'disk',
    title: t('attention.damaged'),
    text: t('attention.damaged.why'),
    href: '/console/system/jobs',
  }];
}

/** @type {(metrics: Metrics) => Problem[]} */
function shortenedHistory(metrics) {
  if (!metrics.value('download_history_shortened')) return [];
  return [{
    tone: 'warn',
    icon: 'list',
    title: t('attention.history'),
    text: t('attention.history.why'),
    href: '/console/system/settings',
  }];
}

/** @type {(metrics: Metrics) => Problem[]} */
const certificates = (metrics) =>
    metrics.all('certificate_expires_seconds')
        .filter(({value}) => daysUntil(value) < CERTIFICATE_DAYS)
        .map(({labels, value}) => ({
               tone: daysUntil(value) < 7 ? 'bad' : 'warn',
               icon: 'lock',
               title: t(daysUntil(value) < 0 ? 'attention.expired' : 'attention.certificate'),
               text: `${labels.file}: ${when(value * 1000)}`,
             }));

/** @type {(metrics: Metrics) => Problem[]} */
const disks = (metrics) =>
    metrics.all('disk_free_bytes')
        .filter(({labels, value}) => value < LOW_DISK * metrics.value('disk_size_bytes', labels))
        .map(({labels, value}) => ({
               tone: 'warn',
               icon: 'disk',
               title: t('attention.disk', {name: labels.volume}),
               text: t('attention.disk.why', {free: size(value)}),
               href: '/console/system',
             }));

/** @type {(status: Json) => Problem[]} */
const members = (status) => status.members.filter((/** @type {Json} */ m) => m.reachable === false)
                                .map((/** @type {Json} */ m) => ({
                                       tone: 'bad',
                                       icon: 'server',
                                       title: t('attention.member', {n: m.id}),
                                       text: m.address,
                                       href: '/console/system',
                                     }));

/** Failing upstreams are listed by repository. @type {(status: Json) => Problem[]} */
const storages = (status) =>
    nodeFailures(status)
        .filter(({kind}) => kind === 'storage')
        .map(({title, text}) => ({tone: 'bad', icon: 'disk', title, text, href: '/console/system'}));

/** @type {(status: Json) => Problem[]} */
function waitingUpgrade({upgrade}) {
  if (!upgrade.waits_for.length) return [];
  return [{
    tone: 'warn',
    icon: 'cluster',
    title: t('attention.upgrade', {version: upgrade.target_version}),
    text: obstacleText(upgrade.waits_for[0]),
    href: '/console/system',
  }];
}

/** @type {() => Promise<Problem[]>} */
async function pausedRetention() {
  const answer = await get('/agents?size=1').catch(() => null);
  if (!answer?.retention_paused) return [];
  return [{
    tone: 'warn',
    icon: 'server',
    title: t('fleet.attention'),
    text: t('fleet.attention.why'),
    href: '/console/fleet',
  }];
}

/** @type {() => Promise<Problem[]>} */
async function failingComparison() {
  const {comparison_failure: failure} = await get('/auth-providers');
  if (!failure) return [];
  return [{
    tone: 'bad',
    icon: 'lock',
    title: t('attention.directory'),
    text: t('attention.directory.why', {when: when(failure.since), message: failure.message}),
    href: '/console/providers/ldap',
  }];
}

/**
 * @type {(all: Json[], stats: Json, continuous: Json, reader: Reader) =>
 *     Promise<{count: number, card: HTMLElement}>}
 */
export async function attention(all, stats, continuous, reader) {
  const operator = reader.may('api_admin_permissions', 'admin');
  const [metrics, status, directory, matches, paused] = await Promise.all([
    operator && readMetrics(reader), operator && get('/cluster'),
    operator && reader.may('api_role_permissions', 'read') ? failingComparison() : [],
    reader.me.anonymous ? [] : recentMatches(),
    reader.may('api_agent_permissions', 'read') ? pausedRetention() : []
  ]);
  const checks = [failedJobs, failingWork, damagedFiles, shortenedHistory, certificates, disks];
  const problems = [
    ...(continuous ? [...ownership(continuous), ...continuousBackup(continuous)] : []), ...matches,
    ...directory, ...upstreams(all), ...offlineProxies(all), ...undatedUpstreams(all),
    ...suspendedRules(all, reader), ...paused, ...all.filter((r) => r.nearly_full).map(fullQuota),
    ...(status ? [...members(status), ...storages(status), ...waitingUpgrade(status)] : []),
    ...(metrics ? checks.flatMap((check) => check(metrics)) : []),
    ...(continuous && stats.artifact_count ? fullBackups(continuous) : [])
  ];
  const items = problems.map(
      ({tone, icon: name, title, text, href}) =>
          row(h('span', {class: `symbol ${tone}`}, icon(name)),
              h('span', {class: 'stack grow'},
                href ? h('a', {class: 'plain', href}, title) : h('strong', null, title),
                h('small', null, text))));
  return {
    count: items.length,
    card: card(t('attention'), rows(items, emptyState({icon: 'check', title: t('none.attention')})))
  };
}
