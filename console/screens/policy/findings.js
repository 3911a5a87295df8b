// SPDX-License-Identifier: Apache-2.0
// Findings, as package pages and lists show them.
import {action, row, tag} from '../../components.js';
import {h} from '../../dom.js';
import {t} from '../../texts.js';
import {card} from '../../ui/parts.js';

/** @type {(item: Json) => string} */
const fixText = ({fixed}) => (fixed ? t('finding.fixed in', {version: fixed}) : t('finding.no fix'));

/** @type {(item: Json) => Content} */
export const severityTag = (item) => item.severity &&
    tag(t(`value.${item.severity}`), ['high', 'critical'].includes(item.severity) ? 'bad' : 'warn',
        fixText(item));

/** @type {(item: Json) => Content} */
export const findingTags = (item) => item.severity && [severityTag(item), tag(fixText(item))];

/** @type {(version: Json, waive: false | ((id: string) => Promise<void>)) => Content} */
export function findingsCard({findings}, waive) {
  const name = (/** @type {Json} */ f) =>
      (/^https?:\/\//.test(f.link) ? h('a', {href: f.link, rel: 'noreferrer'}, f.id) : f.id);
  const line = (/** @type {Json} */ f) =>
      row(h('span', {class: 'stack grow'}, h('span', null, name(f), ' ', f.summary),
            h('small', null, [...f.aliases, f.source].join(' · '))),
          findingTags(f), f.waived && tag(t('waived')),
          waive && !f.waived && !f.malware &&
              action(t('waive'), () => waive(f.id), {kind: 'quiet', name: `${t('waive')}: ${f.id}`}));
  return findings && card(t('findings', {n: findings.length}), h('ul', {class: 'rows'}, findings.map(line)));
}
