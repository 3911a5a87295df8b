// SPDX-License-Identifier: Apache-2.0
// A table in which people select rows, and the progress of an action that sends one request for each.
import {Failure} from '../api.js';
import {action, buttons, dialog, row, rows, tell} from '../components.js';
import {h} from '../dom.js';
import {number, t} from '../texts.js';

import {progressBar} from './parts.js';
import {sortableTable} from './table.js';

/**
 * Make a new table for each filter, so that an action never includes a row that the filter hides.
 * `actionsFor` returns the buttons. A row whose `nameOf` is empty cannot be selected.
 * @param {{label: string, columns: import('./table.js').Column[], items: Json[],
 *     order: import('./table.js').Order, nameOf: (item: Json) => string,
 *     actionsFor: (selected: () => Json[]) => HTMLButtonElement[]}} options
 */
export function selectableTable({label, columns: [first, ...others], items, order, nameOf, actionsFor}) {
  const selectable = items.filter(nameOf);
  const boxes = new Map(selectable.map((item) => {
    const name = t('selection.select', {name: nameOf(item)});
    return [item, h('input', {type: 'checkbox', 'aria-label': name, onchange: update})];
  }));
  const selected = () => selectable.filter((item) => boxes.get(item)?.checked);
  const actions = selectable.length > 0 ? actionsFor(selected) : [];
  const all = h('input', {type: 'checkbox', onchange: selectAll});
  const status = h('span', {class: 'quiet', role: 'status'});
  function selectAll() {
    for (const box of boxes.values()) box.checked = all.checked;
    update();
  }
  function update() {
    const count = selected().length;
    all.checked = count === selectable.length;
    all.indeterminate = count > 0 && !all.checked;
    status.textContent = t('selection.count', {n: number(count), all: number(selectable.length)});
    for (const button of actions) button.disabled = count === 0;
  }
  const cell = (/** @type {Json} */ item) =>
      h('span', {class: 'line'}, actions.length > 0 && boxes.get(item),
        h('span', {class: 'chips'}, first.cell(item)));
  update();
  return h(
      'div', {class: 'selectable'},
      actions.length > 0 &&
          h('div', {class: 'selection'}, h('label', {class: 'line'}, all, t('selection.all')), status,
            h('div', {class: 'buttons'}, actions)),
      sortableTable({label, columns: [{...first, cell}, ...others], items, order}));
}

/** @param {string[]} names */
export const nameList = (names) =>
    h('ul', {class: 'lost', tabindex: 0}, names.map((name) => h('li', null, h('code', null, name))));

/**
 * Replaces the open dialog with a progress bar, which the user can close to stop. A rejected item does not
 * stop the others. `summary` is the key of the text that reports the result. `refresh` runs before the
 * report, and `conclude` gets the text if anything was done.
 * @param {{items: Json[], nameOf: (item: Json) => string, send: (item: Json) => Promise<unknown>,
 *     summary: string, refresh: () => Promise<unknown>, conclude?: (result: string) => unknown}} options
 */
export async function sendEach({items, nameOf, send, summary, refresh, conclude = tell}) {
  document.querySelector('dialog')?.close();
  const bar = progressBar(t('selection.working'), 0);
  const progress = dialog(
      t('selection.working'), h('p', null, bar),
      buttons(action(t('selection.stop'), () => progress.close())));
  const failures = [];
  let done = 0;
  for (const item of items) {
    if (!progress.open) break;
    try {
      await send(item);
      done += 1;
    } catch (error) {
      const {message} = /** @type {Error} */ (error);
      failures.push(row(h('span', {class: 'stack'}, nameOf(item), h('small', null, message))));
      if (!(error instanceof Failure) || error.status === 401) break;
    }
    bar.value += 1 / items.length;
  }
  progress.close();
  await refresh();
  const result = t(summary, {n: number(done), all: number(items.length)});
  if (failures.length === 0) {
    await conclude(result);
    return;
  }
  const report = dialog(result, rows(failures), buttons(action(t('close'), () => report.close())));
  if (done > 0) report.addEventListener('close', () => conclude(result));
}
