// SPDX-License-Identifier: Apache-2.0
// Whether the full backups are good, and the form that schedules them (docs/operate/backup.md).
import {call} from '../../api.js';
import {action, facts, tag, tell} from '../../components.js';
import {h} from '../../dom.js';
import {formDialog} from '../../form.js';
import {dateTime, t} from '../../texts.js';
import {card} from '../../ui/parts.js';

import {jobEnd, jobError} from './jobs.js';

/** @type {(verdict: Json) => Tone} */
export function verdictTone({state}) {
  if (state === 'good') return 'good';
  return state === 'failed' ? 'bad' : 'warn';
}

/** The job tests the place, so its failure belongs into the form. @param {number} id */
async function setupEnd(id) {
  const job = await jobEnd(id);
  if (job.state !== 'done') throw jobError(job);
  return job;
}

/** @type {(status: Json, reader: Reader) => void} */
function setUp(status, reader) {
  const access = ['endpoint', 'region', 'credentials.accessKeyId', 'credentials.secretAccessKey'];
  const fields = [
    {name: 'to', label: t('schedule.to'), hint: t('schedule.to.why'), type: 'text', required: true},
    {
      name: 'secret_key',
      label: t('schedule.key'),
      hint: t('schedule.key.why'),
      type: 'list',
      required: !status.key_from_file,
    },
    {
      name: 'access',
      label: t('schedule.access'),
      type: 'section',
      fields: access.map((key) => ({
                           name: `settings.${key}`,
                           label: t(`schedule.${key}`),
                           type: key.endsWith('secretAccessKey') ? 'password' : 'text',
                         })),
    },
  ];
  formDialog(
      {title: t('schedule.backups'), manual: 'docs/operate/backup.md'},
      fields, async (/** @type {Json} */ {to, secret_key: lines, settings}) => {
        if (settings?.credentials) settings.credentials.type = 'basic';
        const {id} = await call('POST', '/backups/setup', {to, settings, secret_key: lines?.join('\n')});
        const {progress} = await setupEnd(id);
        await reader.go(`/console/system/backups?${new URLSearchParams({storage: progress.storage})}`);
        tell(t('schedule.done'));
      }, t('start'));
}

/** @type {(status: Json, reader: Reader) => HTMLElement} */
export function scheduleCard(status, reader) {
  const verdict = status.full_backups;
  return card(
      {
        title: [t('schedule.title'), ' ', tag(t(`schedule.state.${verdict.state}`), verdictTone(verdict))],
        lead: t('schedule.why'),
        actions: action(
            t('schedule.backups'), () => setUp(status, reader),
            {kind: verdict.scheduled ? 'quiet' : 'first'}),
      },
      !['good', 'none'].includes(verdict.state) && h('p', null, verdict.message),
      verdict.storage &&
          facts(
              [t('setting.backup.storage'), verdict.storage],
              [t('schedule.last backup'), verdict.last_backup && dateTime(verdict.last_backup)],
              [t('schedule.last rehearsal'), verdict.last_rehearsal && dateTime(verdict.last_rehearsal)]));
}
