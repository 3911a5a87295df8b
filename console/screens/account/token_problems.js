// SPDX-License-Identifier: Apache-2.0
// Who still sends tokens that no longer work, and whose tokens await a new sign-in.
import {allPages} from '../../api.js';
import {screen, tag, time} from '../../components.js';
import {h} from '../../dom.js';
import {number, t} from '../../texts.js';
import {card} from '../../ui/parts.js';
import {sortableTable} from '../../ui/table.js';

/** @type {(main: string, detail: string) => HTMLElement} */
const stacked = (main, detail) => h('span', {class: 'stack'}, main, h('small', null, detail));

/** @param {Json[]} items */
function rejectedTable(items) {
  /** @type {import('../../ui/table.js').Column[]} */
  const columns = [
    {
      title: t('token.owner'),
      sort: ({user}) => user,
      cell: ({user, label, id}) => stacked(user, label || id)
    },
    {
      title: t('token.state'),
      sort: ({state}) => state,
      cell: ({state}) => tag(t(`token.state.${state}`), 'warn')
    },
    {title: t('token.sender'), cell: ({address, client}) => stacked(address ?? '–', client)},
    {title: t('token.last sent'), minor: true, sort: ({last}) => last, cell: ({last}) => time(last)},
    {
      title: t('token.requests'),
      minor: true,
      numeric: true,
      sort: ({count}) => count,
      cell: ({count}) => number(count)
    },
  ];
  return items.length ? sortableTable({label: t('token.rejected'), columns, items}) :
                        h('p', null, t('token.none rejected'));
}

/** @param {Json[]} items */
function suspensionTable(items) {
  /** @type {import('../../ui/table.js').Column[]} */
  const columns = [
    {title: t('token.owner'), sort: ({user}) => user, cell: ({user}) => user},
    {
      title: t('token.suspension'),
      sort: (item) => item.suspends_at,
      cell: (item) => (item.suspended ? tag(t('token.state.suspended'), 'warn') : time(item.suspends_at)),
    },
    {title: t('token.used'), minor: true, cell: (item) => time(item.last_used_at) || t('token.never')},
    {title: t('tokens'), minor: true, numeric: true, cell: ({tokens}) => number(tokens)},
  ];
  return items.length ? sortableTable({label: t('token.suspensions'), columns, items}) :
                        h('p', null, t('token.no suspensions'));
}

/** @type {ScreenMaker} */
export async function tokenProblems() {
  const [rejected, suspensions] =
      await Promise.all([allPages('/rejected-tokens'), allPages('/token-suspensions')]);
  return screen(
      {title: t('token problems')},
      card({title: t('token.rejected'), lead: t('token.rejected.why')}, rejectedTable(rejected)),
      card({title: t('token.suspensions'), lead: t('token.suspensions.why')}, suspensionTable(suspensions)));
}
