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
function lastError(work) {
  const retry = work.failures > 0 && t('periodic retry', {pause: duration(work.backoff_ms / 1000)});
  return h(
      'small', {class: isBad(work) && 'error'}, `${t('periodic error')} (`, time(work.last_failure),
      `): ${work.last_error}`, retry && ` · ${retry}`);
}

/** @param {Json} work */
function nameCell(work) {
  return h(
      'span', {class: 'stack'}, translated(`periodic.${work.name}`) ?? work.description,
      h('small', null, work.name), work.last_error && lastError(work));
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
  ];
  const sorted = [...items.filter(isBad), ...items.filter((work) => !isBad(work))];
  return card(
      {title: t('periodic work'), lead: t('about periodic work')},
      sortableTable({label: t('periodic work'), columns, items: sorted}));
}
