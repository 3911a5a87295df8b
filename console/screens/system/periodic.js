// SPDX-License-Identifier: Apache-2.0
// The work that the nodes repeat by themselves, with the rows that need attention first.
import {get} from '../../api.js';
import {tag, time} from '../../components.js';
import {h} from '../../dom.js';
import {duration, t, translated} from '../../texts.js';
import {card} from '../../ui/parts.js';
import {sortableTable} from '../../ui/table.js';

/** @type {Record<string, Tone>} */
const TONES = {
  ok: 'good',
  failing: 'bad',
  hanging: 'bad'
};

/** @param {Json} work */
const isBad = (work) => TONES[work.state] === 'bad';

/** @param {Json} work */
function nameCell(work) {
  return h(
      'span', {class: 'stack'}, translated(`periodic.${work.name}`) ?? work.description,
      h('small', null, work.name));
}

/** @param {Json} work */
function errorCell(work) {
  if (!work.last_error) return null;
  const retry = work.failures > 0 && t('periodic retry', {pause: duration(work.backoff_ms / 1000)});
  return h(
      'span', {class: 'stack'}, h('span', {class: isBad(work) ? 'error' : 'quiet'}, work.last_error),
      h('small', null, time(work.last_failure), retry && ` · ${retry}`));
}

/** @type {() => Promise<HTMLElement>} */
export async function periodicWork() {
  /** @type {{items: Json[]}} */
  const {items} = await get('/periodic-work');
  /** @type {import('../../ui/table.js').Column[]} */
  const columns = [
    {title: t('periodic name'), cell: nameCell},
    {title: t('state'), cell: (work) => tag(t(`periodic state.${work.state}`), TONES[work.state])},
    {title: t('periodic interval'), cell: (work) => duration(work.interval_ms / 1000), minor: true},
    {title: t('periodic success'), cell: (work) => time(work.last_success), minor: true},
    {title: t('periodic error'), cell: errorCell},
  ];
  const sorted = [...items.filter(isBad), ...items.filter((work) => !isBad(work))];
  return card(
      {title: t('periodic work'), lead: t('about periodic work')},
      sortableTable({label: t('periodic work'), columns, items: sorted}));
}
