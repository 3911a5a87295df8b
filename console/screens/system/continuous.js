// SPDX-License-Identifier: Apache-2.0
// The state of the continuous backup (docs/operate/backup.md).
import {get} from '../../api.js';
import {facts, tag} from '../../components.js';
import {h} from '../../dom.js';
import {dateTime, duration, t} from '../../texts.js';
import {command} from '../../ui/copy.js';
import {card, figure, linkButton, notice} from '../../ui/parts.js';

// The alert PanteraBackupLags has the same limit.
const LATE_SECONDS = 60;

/** Null if the reader may not see it. @type {(reader: Reader) => Promise<Json>} */
export const continuousStatus = async (reader) =>
    (reader.may('api_admin_permissions', 'admin') ? get('/backups/continuous') : null);

/** @type {(status: Json) => Tone} */
export function continuousTone(status) {
  if (status.state === 'off') return '';
  if (['failing', 'foreign_log'].includes(status.state)) return 'bad';
  if (status.problem || status.lag_seconds > LATE_SECONDS) return 'warn';
  return status.state === 'shipping' ? 'good' : 'info';
}

/** A lag of 0 would promise too much while nothing is shipped. @param {Json} status */
const lagText = (status) =>
    (status.state === 'shipping' || status.lag_seconds ? duration(status.lag_seconds) : '–');

/** @param {Json} status */
export const continuousFigure = (status) => figure({
  label: t('continuous.lag'),
  icon: 'archive',
  tone: continuousTone(status),
  value: lagText(status),
  href: '/console/system/backups',
  note: t(`continuous.${status.state}`)
});

/** @param {Json} status */
export function continuousCard(status) {
  const heading = {
    title: [t('setting.backup'), ' ', tag(t(`continuous.${status.state}`), continuousTone(status))],
    lead: t('setting.backup.why'),
    actions: linkButton(t('continuous.configure'), '/console/system/settings')
  };
  if (status.state === 'off') return card(heading);
  return card(
      heading, status.problem && notice(continuousTone(status), status.problem),
      status.warnings?.map((/** @type {string} */ text) => notice('warn', text)),
      facts(
          [t('continuous.lag'), lagText(status)], [t('setting.backup.storage'), status.storage],
          [t('continuous.period'), status.period_seconds > 0 && duration(status.period_seconds)],
          [t('continuous.earliest'), status.earliest && dateTime(status.earliest)]),
      status.state === 'shipping' && [
        h('p', null, t('continuous.restore')),
        command(`pantera backup restore ${status.storage} --keep-storages --key-file cluster.key`)
      ]);
}
