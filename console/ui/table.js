// SPDX-License-Identifier: Apache-2.0
// A table that people sort by pressing the heading of a column.
import {h} from '../dom.js';
import {language} from '../texts.js';

import {icon} from './icons.js';

/**
 * @typedef {object} Column
 * @property {string} title
 * @property {(item: Json) => Content} cell
 * @property {(item: Json) => string|number} [sort] the value to sort by
 * @property {boolean} [numeric] aligned to the right; the largest value comes first
 * @property {boolean} [minor] left out on a narrow screen
 * @property {boolean} [unlabelled] only screen readers get the title, as for a column of buttons
 */

/** @typedef {{column: number, descending: boolean}} Order */

const collator = new Intl.Collator(language, {numeric: true});

/** @type {(a: string|number, b: string|number) => number} */
const compare = (a, b) =>
    (typeof a === 'number' && typeof b === 'number' ? a - b : collator.compare(`${a}`, `${b}`));

/** @param {Column} column */
const classOf =
    (column) => [column.numeric && 'numeric', column.minor && 'minor'].filter(Boolean).join(' ') || null;

/**
 * The first column names its row. The table updates `order`, so a caller that makes the table again can pass
 * the same object to keep the reader's choice. Without `order`, the items start in the given order.
 * @param {{label: string, columns: Column[], items: Json[], order?: Order}} options
 */
export function sortableTable({label, columns, items, order = { column: -1, descending: false}}) {
  const lines = items.map(
      (item) => ({
        item,
        element:
            h('tr', null,
              columns.map(
                  (column, i) =>
                      h(i ? 'td' : 'th', {scope: !i && 'row', class: classOf(column)}, column.cell(item)))),
      }));
  const body = h('tbody');
  const heads = columns.map((column, i) => {
    const onclick = () => {
      Object.assign(
          order, {column: i, descending: order.column === i ? !order.descending : Boolean(column.numeric)});
      arrange();
    };
    const title = h('span', {class: column.unlabelled && 'offscreen'}, column.title);
    return h(
        'th', {scope: 'col', class: classOf(column)},
        column.sort ? h('button', {type: 'button', class: 'sort', onclick}, title, icon('up')) : title);
  });
  function arrange() {
    const key = columns[order.column]?.sort;
    const sign = order.descending ? -1 : 1;
    const sorted = key ? lines.toSorted((a, b) => sign * compare(key(a.item), key(b.item))) : lines;
    body.replaceChildren(...sorted.map((line) => line.element));
    heads.forEach((head, i) => {
      head.ariaSort = i !== order.column ? null : order.descending ? 'descending' : 'ascending';
    });
  }
  arrange();
  return h(
      'div', {class: 'wide', tabindex: 0, role: 'region', 'aria-label': label},
      h('table', null, h('thead', null, h('tr', null, heads)), body));
}
