// SPDX-License-Identifier: Apache-2.0
// Chooses the order of a list that the server sorts. The order is in the address, so it survives a reload.
import {h} from '../dom.js';
import {t} from '../texts.js';

/**
 * @param {string[]} orders values of the parameter `sort`; the first one is the default
 * @param {URLSearchParams} query
 * @param {Reader} reader
 * @returns {{sort: string, element: HTMLElement}}
 */
export function sortChoice(orders, query, reader) {
  const sort = orders.find((order) => order === query.get('sort')) ?? orders[0];
  const select =
      h('select', {id: 'sort'},
        orders.map((value) => h('option', {value, selected: value === sort}, t(`sort.${value}`))));
  select.addEventListener('change', async () => {
    const url = new URL(location.href);
    url.searchParams.set('sort', select.value);
    await reader.go(url.href);
    document.getElementById('sort')?.focus();
  });
  return {sort, element: h('div', {class: 'line order'}, h('label', {'for': 'sort'}, t('sort by')), select)};
}
