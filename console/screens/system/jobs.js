// SPDX-License-Identifier: Apache-2.0
// Long jobs with their progress. No event tells of progress, so the list asks again while a job is active.
import {get} from '../../api.js';
import {action, carefully, row, rows, screen, tag, time} from '../../components.js';
import {h} from '../../dom.js';
import {formDialog} from '../../form.js';
import {number, percent, size, t, translated} from '../../texts.js';
import {icon} from '../../ui/icons.js';
import {emptyState, progressBar} from '../../ui/parts.js';

import {periodicWork} from './periodic.js';

const REFRESH_MS = 1500;
const LOOK_EVERY_MS = 300;
/** @type {Record<string, Tone>} */
const TONES = {
  done: 'good',
  failed: 'bad',
  canceled: 'warn',
  running: 'info'
};
/** @type {Record<string, string>} */
const ICONS = {
  backup: 'archive',
  backup_setup: 'archive',
  prepare_rollback: 'archive',
  base: 'archive',
  verify: 'shield',
  restore: 'refresh',
  retrieve: 'refresh',
  check: 'check',
  scrub: 'check',
  repair: 'refresh',
  retention: 'trash',
  relocate: 'arrow'
};

/** @param {Json} job */
const isActive = (job) => ['running', 'waiting'].includes(job.state);

/** Returns the job once it has ended. @param {number} id */
export async function jobEnd(id) {
  for (;;) {
    const job = await get(`/jobs/${id}`);
    if (!isActive(job)) return job;
    await new Promise((resolve) => setTimeout(resolve, LOOK_EVERY_MS));
  }
}

/** @param {Json} job */
export const jobError = (job) => new Error(job.message ?? t(`state.${job.state}`));

/**
 * The counters and names of a job's progress as one line. A counter without a text is the job's bookmark.
 * @param {Json} progress
 */
const summary = (progress) => Object.entries(progress)
                                  .filter(([key, value]) => value && translated(`progress.${key}`))
                                  .map(
                                      ([key, value]) => `${t(`progress.${key}`)}: ${
                                          key.endsWith('bytes')         ? size(value) :
                                              typeof value === 'number' ? number(value) :
                                                                          value}`)
                                  .join(' · ');

/** @param {Json} progress */
function findings(progress) {
  const all = Object.values(progress).filter(Array.isArray).flat();
  const text = (/** @type {Json} */ finding) => typeof finding === 'string' ?
      finding :
      Object.values(finding).filter((value) => value && value !== true).join(' · ');
  return all.length > 0 &&
      h('details', null, h('summary', null, t('findings', {n: all.length})),
        h('ul', null, all.map((finding) => h('li', null, text(finding)))));
}

/**
 * What a restore loses and brings back, by repository.
 * @param {Json} progress
 */
const differences = (progress) =>
    Object.entries(progress.differences ?? {})
        .map(
            ([kind, {count, repositories}]) => count > 0 &&
                h('details', null, h('summary', null, `${t(`difference.${kind}`)}: ${number(count)}`),
                  h('ul', null,
                    repositories.map(
                        (/** @type {Json} */ repo) =>
                            h('li', null, `${repo.name} (${number(repo.count)}): ${repo.examples.join(', ')}`,
                              repo.count > repo.examples.length && ', …')))));

/** @type {(job: Json, reader: Reader) => HTMLElement} */
function jobRow(job, reader) {
  const {progress = {}} = job;
  const name = translated(`job.${job.kind}`) ?? job.kind;
  const part = job.state === 'done' ? 1 : progress.percent === undefined ? null : progress.percent / 100;
  const cancel = () => reader.send('DELETE', `/jobs/${job.id}`);
  return row(
      h('span', {class: `symbol ${TONES[job.state] ?? ''}`}, icon(ICONS[job.kind] ?? 'activity')),
      h('div', {class: 'stack grow'}, h('strong', null, name),
        h('small', null, time(job.created), job.started_by && ` · ${t('by', {name: job.started_by})}`,
          summary(progress) && ` · ${summary(progress)}`),
        job.message && h('span', {class: 'error'}, job.message), differences(progress), findings(progress)),
      h('span', {class: 'stack meter job'}, h('span', null, tag(t(`state.${job.state}`), TONES[job.state])),
        h('span', {class: 'quiet'}, part !== null && percent(part)),
        progressBar(
            `${name} ${job.id}`, job.state === 'running' ? part : part ?? 0,
            job.state === 'running' ? '' : TONES[job.state])),
      isActive(job) &&
          action(t('cancel'), cancel, {kind: 'quiet', name: `${t('cancel')}: ${name} ${job.id}`}));
}

/**
 * The jobs that `wanted` accepts. `ended` is called when none of them is active any more, and
 * `expectsMore` keeps the list watching for the next one.
 * @type {(reader: Reader, wanted: (job: Json) => boolean, empty: Content, ended?: () => unknown,
 *     expectsMore?: () => boolean) => Promise<HTMLElement>}
 */
export async function jobList(reader, wanted, empty, ended, expectsMore) {
  const place = h('div');
  async function update() {
    const items = (await get('/jobs')).items.filter(wanted);
    const active = items.some(isActive);
    if (!active || !place.contains(document.activeElement))
      place.replaceChildren(rows(items.map((/** @type {Json} */ job) => jobRow(job, reader)), empty));
    if (!active && place.isConnected) await ended?.();
    if (active || expectsMore?.()) setTimeout(() => place.isConnected && update(), REFRESH_MS);
  }
  await update();
  return place;
}

/** @type {ScreenMaker} */
export async function jobs(_, query, reader) {
  const fields = ['quick', 'repair', 'delete_surplus'].map(
      (name) => ({name, type: 'switch', default: name === 'quick'}));
  const check = () => formDialog(
      {title: t('new check'), manual: 'docs/guide/storage.md#checking-your-storage'}, fields,
      (/** @type {Json} */ value) => reader.send('POST', '/check', {quick: true, ...value}), t('start'));
  const actions = [
    carefully(t('run retention'), t('ask.retention'), () => reader.send('POST', '/retention')),
    action(t('new check'), check, {kind: 'first'}),
  ];
  const empty =
      emptyState({icon: 'activity', title: t('none.jobs'), next: [t('backups'), '/console/system/backups']});
  const [recent, periodic] = await Promise.all([jobList(reader, () => true, empty), periodicWork()]);
  recent.className = 'spaced';
  return screen({title: t('jobs'), lead: t('about jobs'), actions}, recent, periodic);
}
