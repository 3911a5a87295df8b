// SPDX-License-Identifier: Apache-2.0
// The storages and upstreams that fail for the cluster's nodes.
import {row, rows, tag} from '../../components.js';
import {h} from '../../dom.js';
import {t, when} from '../../texts.js';
import {card} from '../../ui/parts.js';

/** @typedef {{kind: string, reason: string, title: string, text: string}} NodeFailure */

/** @type {(status: Json) => NodeFailure[]} */
export function nodeFailures(status) {
  /** @type {(member: Json, failure: Json) => NodeFailure} */
  const describe = (member, {kind, name, remote, reason, message, since}) => ({
    kind,
    reason,
    title: t(`failure.${kind}`, {n: member.id, name, remote}),
    text: t('failure.since', {when: when(since), message}),
  });
  return status.members.flatMap(
      (/** @type {Json} */ member) =>
          (member.failures ?? []).map((/** @type {Json} */ failure) => describe(member, failure)));
}

/** @param {Json} status */
export function failureCard(status) {
  const items = nodeFailures(status).map(
      ({reason, title, text}) =>
          row(h('span', {class: 'stack grow'}, h('strong', null, title), h('small', null, text)),
              tag(t(`failure.reason.${reason}`), 'bad')));
  return card(t('failures'), rows(items, t('none.failures')));
}
