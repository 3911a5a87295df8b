// SPDX-License-Identifier: Apache-2.0
// The security fixes that the cooldown holds back, for the home page and the policy.
import {row, rows, tag, time} from '../../components.js';
import {h} from '../../dom.js';
import {t} from '../../texts.js';
import {formatBadge} from '../../ui/formats.js';
import {card} from '../../ui/parts.js';

import {allowButton} from './allow.js';
import {severityTone} from './findings.js';

/** @type {(reader: Reader, fix: Json) => Content} */
function fixRow(reader, fix) {
  const {package: subject, version, repository: repo} = fix;
  const reason = t('fixes.reason', {id: fix.advisories[0]});
  return row(
      formatBadge(fix.format),
      h('span', {class: 'stack grow'},
        h('span', null, h('strong', null, subject), ' ', h('span', {class: 'version'}, version)),
        h('small', null,
          t('fixes.about', {ids: fix.advisories.join(', '), versions: fix.downloaded.join(', ')}),
          fix.until && [' · ', t('fixes.ends'), ' ', time(fix.until)])),
      tag(t(`value.${fix.severity}`), severityTone(fix.severity)), tag(repo),
      allowButton(reader, {subject, version, repo, reason}, ''));
}

/** @type {(reader: Reader, page: Json, isIncomplete: boolean) => Content} */
export function fixList(reader, {items, total}, isIncomplete) {
  return card(
      {title: t('fixes'), lead: t('about fixes')},
      rows(items.map((/** @type {Json} */ fix) => fixRow(reader, fix)), ''),
      total > items.length && h('p', {class: 'quiet'}, t('fixes.more', {n: total - items.length})),
      isIncomplete && h('p', {class: 'quiet'}, t('fixes.incomplete')));
}
