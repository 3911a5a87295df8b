// SPDX-License-Identifier: Apache-2.0
// What the credentials that downloaded a version did afterwards, and the dialog that contains them.
import {call, get} from '../../api.js';
import {action, row, rows, tag, time} from '../../components.js';
import {h} from '../../dom.js';
import {formDialog} from '../../form.js';
import {t} from '../../texts.js';
import {notice} from '../../ui/parts.js';
import {shortName} from '../package/image.js';

/** @typedef {import('../../ui/table.js').Column} Column */

const LARGEST_PAGE = 5000;
const ITEMS_PER_REQUEST = 200;

/** @type {(title: Content, note: Content) => HTMLElement} */
const stack = (title, note) => h('span', {class: 'stack grow'}, title, h('small', null, note));

/** @type {(name: string, cell: Column['cell'], more?: Partial<Column>) => Column} */
const column = (name, cell, more = {}) => ({title: t(`affected.${name}`), cell, ...more});

/** @param {Json} credential */
function credentialText({kind, name, job, token_label: label, token_id: id}) {
  if (job) return t('affected.job', {name: job.subject ?? job.rule, run: job.run ?? ''});
  return t(`affected.kind.${kind}`, {name, label: label || id});
}

/** @param {Json} item a credential or a release */
function itemCell(item) {
  if (item.kind) {
    const source = item.source && credentialText(item.source);
    return stack(credentialText(item), t(`affected.reason.${item.reason}`, {source}));
  }
  const notes = [item.repository ?? t('affected.deleted'), ...item.tags];
  return stack(`${item.package} ${shortName(item.version ?? '')}`, notes.join(' · '));
}

/** @param {Json} item */
const certaintyTag = ({certainty}) =>
    tag(t(`affected.${certainty}`), certainty === 'certainly' ? 'bad' : 'warn');

/** @param {string} state */
const stateTag = (state) =>
    tag(t(`affected.state.${state}`), ['active', 'served', 'failed'].includes(state) ? 'bad' : '');

// --- containment ---

/** @param {Json} item */
const isPending = (item) => item.kind ? item.state === 'active' : !item.blocked;

/** The fields by which the server knows an item. @param {Json} item */
const itemName = ({kind, name, token_id, digests}) => kind ? {kind, name, token_id} : {digests};

/**
 * Returns the credentials that still work, and then the releases that are not blocked. @param {string} path
 */
async function pendingItems(path) {
  const credentials = [], releases = [];
  for (let page = 0, total = 1; page * LARGEST_PAGE < total; page++) {
    const answer = await get(`${path}&size=${LARGEST_PAGE}&page=${page}`);
    credentials.push(...answer.credentials.items);
    releases.push(...answer.published.items);
    total = Math.max(answer.credentials.total, answer.published.total);
  }
  return [...credentials, ...releases].filter(isPending);
}

/** Returns the items with their outcomes. @type {(items: Json[], reason: string) => Promise<Json[]>} */
async function contain(items, reason) {
  const outcomes = [];
  for (let first = 0; first < items.length; first += ITEMS_PER_REQUEST) {
    const names = items.slice(first, first + ITEMS_PER_REQUEST).map(itemName);
    const credentials = names.filter((name) => name.kind), releases = names.filter((name) => !name.kind);
    const response = await call('POST', '/affected/contain', {reason, credentials, releases});
    outcomes.push(...response.credentials, ...response.releases);
  }
  return outcomes.map((outcome, i) => ({...items[i], ...outcome}));
}

/** @param {Json} item */
const outcomeRow = (item) =>
    row(itemCell(item), item.message && h('small', null, item.message), stateTag(item.outcome));

/**
 * The dialog acts on exactly the items that it shows. @type {(path: string, reader: Reader) =>
 * Promise<void>}
 */
async function containDialog(path, reader) {
  const items = await pendingItems(path);
  const shown = new Set(items.map((item) => JSON.stringify(itemName(item))));
  const submit = async (/** @type {Json} */ {reason, certain}) => {
    const done = await contain(items.filter((item) => !certain || item.certainty === 'certainly'), reason);
    const hasMore = (await pendingItems(path)).some((item) => !shown.has(JSON.stringify(itemName(item))));
    return [
      rows(done.map(outcomeRow), t('affected.state.unchanged')),
      ...(hasMore ? [notice('warn', t('affected.contain.more'))] : []),
      action(t('close'), () => box.close()),
    ];
  };
  const lead = [
    h('p', null, t('affected.contain.lead')),
    rows(items.map((item) => row(itemCell(item), certaintyTag(item))), ''),
  ];
  const fields = [
    {name: 'reason', type: 'text', required: true, hint: t('affected.contain.reason.why')},
    {name: 'certain', type: 'switch', default: false, label: t('affected.contain.certain')},
  ];
  const box = formDialog(
      {title: t('affected.contain'), manual: 'docs/guide/incidents.md#containing-a-worm', lead}, fields,
      submit, t('affected.contain'));
  box.addEventListener('close', () => reader.reload());
}

// --- the lists ---

/**
 * @param {Json} answer
 * @param {string} path of the question
 * @param {Reader} reader
 * @param {(name: string, list: Json, columns: Column[], lead: string, warning?: Content) => HTMLElement}
 *     listCard
 */
export function spreadCards({credentials, published, changes}, path, reader, listCard) {
  if (!credentials?.total) return null;
  const certainty = column('certainty', certaintyTag);
  const deed = [
    column('by', (item) => credentialText(item.by)),
    certainty,
    column('time', (item) => time(item.time), {minor: true}),
  ];
  const credentialColumns = [
    column('credential', itemCell),
    certainty,
    column('since', (item) => time(item.since), {minor: true}),
    column('state', (item) => stateTag(item.state)),
  ];
  const releaseColumns = [
    column('version', itemCell), ...deed,
    column('state', (item) => stateTag(item.blocked ? 'blocked' : 'served'))
  ];
  const changeColumns = [column('action', (item) => stack(item.action, item.resource)), ...deed];
  const mayBePending =
      [credentials, published].some(({items, total}) => items.length < total || items.some(isPending));
  const offer = mayBePending &&
      notice('warn', h('p', null, t('affected.contain.why')),
             action(t('affected.contain'), () => containDialog(path, reader)));
  return [
    listCard('credentials', credentials, credentialColumns, t('affected.credentials.why'), offer),
    listCard('published', published, releaseColumns, t('affected.published.why')),
    listCard('changes', changes, changeColumns, t('affected.changes.why')),
  ];
}
