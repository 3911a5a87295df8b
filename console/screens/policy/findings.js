// SPDX-License-Identifier: Apache-2.0
// Findings, as package pages and lists show them.
import {action, row, tag} from '../../components.js';
import {h} from '../../dom.js';
import {dateTime, t} from '../../texts.js';
import {card, notice} from '../../ui/parts.js';

/** A version in cooldown only has to wait, so it must not look like a threat. @param {string} reason */
export const isCooldown = (reason) => ['TOO_YOUNG', 'UNKNOWN_AGE', 'FROZEN'].includes(reason);

/** @type {(blocked: Json) => Content} */
export const blockedTag = ({reason}) =>
    (isCooldown(reason) ? tag(t('in cooldown'), 'info') : tag(t('blocked'), 'bad', reason));

/** @param {string} severity */
export const severityTone = (severity) => (['high', 'critical'].includes(severity) ? 'bad' : 'warn');

/** @type {(item: Json) => string} */
const fixText = ({fixed}) => (fixed ? t('finding.fixed in', {version: fixed}) : t('finding.no fix'));

/** The most common gap gets the next step instead of the server's words. @type {(text: string) => string} */
const gapText = (text) => text === 'the contents are unknown: no SBOM is attached' ?
    t('finding.not scanned') :
    t('finding.unchecked', {text});

/**
 * The server writes for terminals: commands in backticks, and times in UTC. @type {(text: string) =>
 * Content}
 */
const readable = (text) => text.replaceAll(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, dateTime)
                               .split('`')
                               .map((part, i) => (i % 2 ? h('code', null, part) : part));

/** @type {(gaps: string[]) => Content} */
export const gapList = (gaps) => gaps.map((text) => h('p', null, readable(gapText(text))));

/** @type {(item: Json) => Content} */
const gapTag = ({contents}) => contents?.unchecked.length > 0 &&
    tag(t(contents.known ? 'finding.incomplete' : 'finding.unknown'), '', contents.unchecked.join('\n'));

/** The components of an image have no common fix. @type {(item: Json) => string} */
const detailText = (item) => (item.contents ? t('findings', {n: item.finding_count}) : fixText(item));

/** @type {(item: Json) => Content} */
const severityTag = (item) =>
    item.severity && tag(t(`value.${item.severity}`), severityTone(item.severity), detailText(item));

/** @type {(item: Json) => Content} */
export const briefFindingTags = (item) => [severityTag(item), gapTag(item)];

/** @type {(item: Json) => Content} */
export const findingTags =
    (item) => [severityTag(item), item.severity && tag(detailText(item)), gapTag(item)];

/** @typedef {false | ((id: string, isOfContents: boolean) => Promise<void>)} Allow */

/** @type {(id: string, isOfContents: boolean, allow: Allow) => Content} */
const allowAction = (id, isOfContents, allow) =>
    allow && action(t('allow'), () => allow(id, isOfContents), {kind: 'quiet', name: `${t('allow')}: ${id}`});

/** @type {(f: Json, allow: Allow) => Content} */
function findingRow(f, allow) {
  const name = /^https?:\/\//.test(f.link) ? h('a', {href: f.link, rel: 'noreferrer'}, f.id) : f.id;
  const component = 'contained_version' in f && `${f.format}:${f.package} ${f.contained_version}`;
  return row(
      h('span', {class: 'stack grow'}, h('span', null, name, ' ', f.summary),
        h('small', null, [component, ...f.aliases, f.source].filter(Boolean).join(' · '))),
      findingTags(f), f.waived && tag(t('finding.allowed')),
      !f.waived && !f.malware && f.source !== 'block' && allowAction(f.id, Boolean(component), allow));
}

/** @type {(version: Json, allow: Allow, isHosted: boolean) => Content} */
export function findingsCard(
    {findings = [], contents, digest, version, pull_refusal: reason}, allow, isHosted) {
  if (!findings.length && !contents && !reason) return null;
  const {known = true, unchecked = [], tool, scanned} = contents ?? {};
  const origin =
      [tool && t('finding.tool', {tool}), scanned && t('finding.scanned', {date: dateTime(scanned)})];
  const isEmpty = !known && !findings.length;
  return card(
      {
        title: isEmpty ? t('finding.unknown') : t('findings', {n: findings.length}),
        lead: [...origin, ...(isEmpty ? unchecked.map(gapText) : [])].filter(Boolean).join(' · '),
        actions: !known && isHosted && allowAction(digest ?? version, true, allow),
      },
      reason && notice('warn', t('finding.pulls refused', {reason})),
      !isEmpty && unchecked.length > 0 && notice('warn', gapList(unchecked)),
      findings.length > 0 &&
          h('ul', {class: 'rows'}, findings.map((/** @type {Json} */ f) => findingRow(f, allow))));
}
