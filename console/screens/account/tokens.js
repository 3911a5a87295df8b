// SPDX-License-Identifier: Apache-2.0
// API tokens: their list with scope and last use, and the dialog that makes one.
import {allPages, call} from '../../api.js';
import {action, buttons, carefully, tag, time} from '../../components.js';
import {h} from '../../dom.js';
import {formDialog} from '../../form.js';
import {dateTime, t} from '../../texts.js';
import {command} from '../../ui/copy.js';
import {formatBadge} from '../../ui/formats.js';
import {emptyState} from '../../ui/parts.js';
import {sortableTable} from '../../ui/table.js';

const ACTIONS = ['read', 'write', 'delete'];
const FILTER_FROM = 7;  // repositories

/** @param {Json} token */
function scope({limited, packages_only: packagesOnly, repositories = {}}) {
  if (packagesOnly) return tag(t('token.packages only'));
  if (!limited)
    return limited === false ? tag(t('token.unlimited'), 'warn') : h('small', null, t('token.unknown'));
  return h(
      'span', {class: 'chips'},
      Object.entries(repositories)
          .map(
              ([name, actions]) =>
                  tag(`${name}: ${actions.map((/** @type {string} */ a) => t(`may.${a}`)).join(', ')}`)));
}

/** @param {Json} token */
function suspension({expired, suspended, suspends_at: start}) {
  if (expired || !start) return null;
  return suspended ? tag(t('token.state.suspended'), 'warn') :
                     h('small', null, t('token.suspends', {time: dateTime(start)}));
}

/** @param {Json} token */
function expiry({expired, expires_at: end}) {
  if (expired) return tag(t('expired'), 'warn');
  return end ? time(end) : h('span', {class: 'quiet'}, t('permanent'));
}

/**
 * Makes a token, and gives what the dialog shows next.
 * @type {(maker: string, order: Json, reader: Reader) => Promise<Content[]>}
 */
async function madeToken(maker, order, reader) {
  const {token} = await call('POST', maker, order);
  const close = action(t('close'), () => {
    document.querySelector('dialog')?.close();
    return reader.reload();
  });
  return [h('p', null, t('shown once')), command(token), buttons(close)];
}

/** @type {(id: string, maker: string, reader: Reader) => HTMLElement} */
const replaceToken = (id, maker, reader) => formDialog(
    {title: t('token.replace'), manual: 'docs/guide/clients.md#tokens'},
    [{name: 'overlap', type: 'duration', label: t('token.overlap'), required: true, default: '24h'}],
    (/** @type {Json} */ value) => madeToken(maker, {...value, replaces: id}, reader), t('token.replace'));

/**
 * @param {Json[]} tokens
 * @param {string|null} path where the API revokes them; null if the reader may not
 * @param {Reader} reader
 * @param {string|null} maker where the API makes a token that replaces one; null if the reader may not
 */
export function tokenTable(tokens, path, reader, maker = null) {
  if (!tokens.length) return emptyState({icon: 'key', title: t('none.tokens')});
  /** @type {import('../../ui/table.js').Column[]} */
  const columns = [
    {
      title: t('field.label'),
      sort: (token) => token.label,
      cell: (token) => h('span', {class: 'stack token'}, token.label, scope(token), suspension(token))
    },
    {
      title: t('token.used'),
      sort: (token) => token.last_used_at ?? '',
      cell: (token) => time(token.last_used_at) ||
          h('span', {class: 'quiet'}, t('limited' in token ? 'token.never' : 'token.not recorded')),
    },
    {
      title: t('token.created'),
      minor: true,
      sort: (token) => token.created_at,
      cell: (token) => time(token.created_at)
    },
    {title: t('token.expires'), minor: true, sort: (token) => token.expires_at ?? 'never', cell: expiry},
    {
      title: t('revoke'),
      unlabelled: true,
      numeric: true,
      cell: ({id, label, limited}) =>
          [maker && limited !== undefined &&
               action(
                   t('token.replace'), () => replaceToken(id, maker, reader),
                   {kind: 'quiet', name: `${t('token.replace')}: ${label}`}),
           path &&
               carefully(
                   t('revoke'), t('ask.revoke', {name: label}), () => reader.send('DELETE', `${path}/${id}`),
                   {kind: 'quiet', name: `${t('revoke')}: ${label}`}),
  ],
    },
  ];
  return sortableTable({label: t('token.list'), columns, items: tokens});
}

/**
 * One line for each repository, with the actions that the reader has there.
 * @type {(repository: Json, reader: Reader) => {name: string, boxes: HTMLInputElement[], element:
 *     HTMLElement}}
 */
function scopeLine({name, type}, reader) {
  const boxes =
      ACTIONS.filter((what) => reader.mayRepo(name, what))
          .map(
              (what) =>
                  h('input', {type: 'checkbox', value: what, 'aria-label': `${name}: ${t(`may.${what}`)}`}));
  const element =
      h('li', null, formatBadge(type, 'small'), h('span', {class: 'grow'}, name),
        boxes.map((box) => h('label', null, box, t(`may.${box.value}`))));
  return {name, boxes, element};
}

/** @type {(repositories: Json[], reader: Reader) => Widget} */
function scopePicker(repositories, reader) {
  const lines = repositories.map((one) => scopeLine(one, reader)).filter(({boxes}) => boxes.length);
  const filter =
      h('input', {type: 'search', placeholder: t('token.filter'), 'aria-label': t('token.filter')});
  filter.addEventListener('input', () => lines.forEach(({name, element}) => {
    element.hidden = !name.toLowerCase().includes(filter.value.trim().toLowerCase());
  }));
  const list =
      h('div', {hidden: true}, lines.length >= FILTER_FROM && filter,
        h('ul', {class: 'scope'}, lines.map(({element}) => element)));
  const [whole, limited] =
      [true, false].map((checked) => h('input', {type: 'radio', name: 'scope', checked}));
  const element =
      h('fieldset', {
        class: 'checks picker',
        onchange: () => {
          list.hidden = whole.checked;
        }
      },
        h('legend', null, t('token.scope')), h('label', null, whole, t('token.whole')),
        lines.length > 0 && h('label', null, limited, t('token.limited')), list);
  function read() {
    if (whole.checked) return undefined;
    const chosen =
        lines.map(({name, boxes}) => [name, boxes.filter((box) => box.checked).map((box) => box.value)])
            .filter(([, actions]) => actions.length);
    if (!chosen.length) throw new Error(t('token.choose'));
    return Object.fromEntries(chosen);
  }
  return {element, read, group: true};
}

/** @param {Reader} reader */
export async function newToken(reader, maker = '/auth/token/generate') {
  const repositories = Object.keys(reader.me.repositories).length ? await allPages('/repositories') : [];
  formDialog(
      {title: t('new token'), manual: 'docs/guide/clients.md#tokens'},
      [
        {name: 'label', type: 'text', required: true, hint: ''},  // help.label is about repositories
        {name: 'expiry_days', type: 'number', required: true, default: 30},
        {name: 'repositories', label: t('token.scope'), widget: () => scopePicker(repositories, reader)},
      ],
      (/** @type {Json} */ value) => madeToken(maker, value, reader));
}
