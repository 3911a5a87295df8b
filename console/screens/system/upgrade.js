// SPDX-License-Identifier: Apache-2.0
// The version of the cluster, what an upgrade waits for, and the buttons that hold and finalize it.
import {action, carefully, facts, row, rows, tag} from '../../components.js';
import {h} from '../../dom.js';
import {number, t} from '../../texts.js';
import {card, notice, progressBar} from '../../ui/parts.js';

/** @param {Json} obstacle an entry of `upgrade.waits_for` */
export const obstacleText = (obstacle) => t(`upgrade.obstacle.${obstacle.kind}`, {n: obstacle.node});

/** @type {(status: Json, reader: Reader) => Content} */
function decision({upgrade, version}, reader) {
  const finalize = () => reader.send('POST', '/cluster/upgrade/finalize');
  if (upgrade.state === 'held')
    return carefully(t('upgrade.finalize'), t('upgrade.finalize?', {version}), finalize, {kind: 'first'});
  if (upgrade.hold) return null;
  const label = t(upgrade.state === 'waiting' ? 'upgrade.hold' : 'upgrade.hold next');
  return action(label, () => reader.send('POST', '/cluster/upgrade/hold'));
}

/** @param {Json} rewrite */
function progress(rewrite) {
  if (rewrite.failed) return notice('bad', t('upgrade.failed', {name: rewrite.name}));
  return h(
      'span', {class: 'stack meter'}, h('span', null, rewrite.name),
      h('span', {class: 'quiet'}, t('upgrade.rows', {n: number(rewrite.rows)})),
      progressBar(rewrite.name, rewrite.percent / 100));
}

/** @type {(status: Json, reader: Reader) => Content} */
export function upgradeCard(status, reader) {
  const {upgrade, version} = status;
  const obstacles = upgrade.waits_for.map((/** @type {Json} */ obstacle) => row(obstacleText(obstacle)));
  const state = t(`upgrade.state.${upgrade.state}`, {version: upgrade.target_version});
  return card(
      {title: t('upgrade'), lead: t('upgrade.lead'), actions: status.current && decision(status, reader)},
      facts(
          [t('upgrade.version'), version],
          [t('upgrade.state'), tag(state, upgrade.state === 'done' ? 'good' : 'info')]),
      rows(obstacles, upgrade.hold && h('p', {class: 'quiet'}, t('upgrade.next is held'))),
      upgrade.rewrite && progress(upgrade.rewrite));
}
