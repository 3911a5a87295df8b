// SPDX-License-Identifier: Apache-2.0
// A group's members: the tab that shows them in order, and the form's control that arranges them.
import {get} from '../../api.js';
import {row, tag} from '../../components.js';
import {h} from '../../dom.js';
import {t} from '../../texts.js';
import {kindTag} from '../../ui/formats.js';
import {icon} from '../../ui/icons.js';
import {card} from '../../ui/parts.js';
import {sortableTable} from '../../ui/table.js';

import {repositoryApi, repositoryScreen} from './frame.js';
import {figureColumns} from './list.js';
import {allRepositories, membersOf, repositoryLink} from './overview.js';

/** @type {ScreenMaker} */
export async function members([name], query, reader) {
  const [{repo}, all] = await Promise.all([get(repositoryApi(name)), allRepositories(reader)]);
  const items = membersOf({...all.find((r) => r.name === name), ...repo}, all);
  /** @type {import('../../ui/table.js').Column[]} */
  const columns = [
    {
      title: t('field.name'),
      cell: (r) =>
          h('span', {class: 'line'}, h('span', {class: 'place'}, items.indexOf(r) + 1),
            repositoryLink(r, r.description))
    },
    {
      title: t('kind'),
      minor: true,
      cell: (r) => [kindTag(r.type), ' ', r.name === repo.upload_to && tag(t('takes uploads'), 'info')]
    },
    ...(reader.me.anonymous ? [] : figureColumns.map((column) => ({...column, sort: undefined}))),
  ];
  return repositoryScreen(
      name, repo, reader,
      card(
          {title: t('members'), lead: t('about members')},
          sortableTable({label: t('members'), columns, items})));
}

/**
 * `field.candidates`: the repositories that can be members.
 * @type {(field: Field, value?: string[]) => Widget}
 */
export function membersWidget(field, value = []) {
  const chosen = [...value];
  const list = h('ol', {class: 'rows arranged'});
  const more = h('select', {'aria-label': t('add member')});
  /** @param {string} [focus] the label of the button that keeps the focus */
  function draw(focus) {
    list.replaceChildren(...chosen.map(line));
    list.hidden = !chosen.length;
    more.required = !chosen.length;
    const others = field.candidates.filter((/** @type {Json} */ r) => !chosen.includes(r.name));
    more.replaceChildren(
        h('option', {value: ''}, t('add member')),
        ...others.map((/** @type {Json} */ r) => h('option', null, r.name)));
    if (focus)
      ([...list.querySelectorAll('button')].find((b) => b.ariaLabel === focus && !b.disabled) ?? more)
          .focus();
  }
  /** @type {(name: string, at: number) => HTMLElement} */
  function line(name, at) {
    /** @type {(symbol: string, text: string, to: number|null) => HTMLElement} */
    const mover = (symbol, text, to) => {
      const label = `${t(text)}: ${name}`;
      const onclick = () => {
        chosen.splice(at, 1);
        if (to !== null) chosen.splice(to, 0, name);
        draw(label);
      };
      const disabled = to === -1 || to === chosen.length;
      return h(
          'button', {type: 'button', class: 'quiet', 'aria-label': label, title: t(text), disabled, onclick},
          icon(symbol));
    };
    const type = field.candidates.find((/** @type {Json} */ r) => r.name === name)?.type;
    return row(
        h('span', {class: 'place'}, at + 1),
        h('span', {class: 'grow'}, h('strong', null, name), ' ', type && kindTag(type)),
        h('span', null, mover('up', 'move up', at - 1), mover('down', 'move down', at + 1),
          mover('close', 'remove', null)));
  }
  more.addEventListener('change', () => {
    chosen.push(more.value);
    draw();
  });
  draw();
  return {
    element: h('fieldset', null, h('legend', null, t('field.members')), list, more),
    group: true,
    read: () => [...chosen]
  };
}
