// SPDX-License-Identifier: Apache-2.0
// Exports all pages of an answer of GET /affected as CSV (RFC 4180).
import {get} from '../../api.js';
import {h} from '../../dom.js';

const COLUMNS =
    ('kind repository package version tags user erased token_id token_label job address ' +
     'first last count dependency dependency_versions node reason digest platform platforms deleted ' +
     'cluster namespace workload_kind workload image running ' +
     'credential_kind name state certainty blocked action resource time')
        .split(' ');
const LARGEST_PAGE = 5000;
const SAVE_MS = 60000;

/**
 * Spreadsheets run a text that begins like a formula, so it gets an apostrophe. Those that divide cells at
 * semicolons or tabs ignore our quotes, so the same holds after these and after line ends.
 * @type {(value: Json) => string}
 */
function cell(value) {
  if (Array.isArray(value)) return cell(value.join(' '));
  const text = value && typeof value === 'object' ? JSON.stringify(value) : `${value ?? ''}`;
  return `"${text.replace(/(^|[;\t\r\n])(?=[\s"]*[-=+@－＝＋＠])/g, '$1\'').replaceAll('"', '""')}"`;
}

/** @type {(kind: string, item?: Json) => string} */
const line = (kind, item) =>
    `${COLUMNS.map((name) => cell(name === 'kind' ? kind : item?.[name])).join(',')}\r\n`;

/** The file says what it can lack, as the screen does. @type {(answer: Json) => string[]} */
function limitLines({verdict, unchecked = [], downloads, contents_ready: isReady}) {
  const period = downloads?.complete;
  const span = (/** @type {Json} */ part) => ({...part, first: part.from, last: part.until});
  const lines = [line('verdict', {reason: verdict})];
  for (const gap of unchecked) lines.push(line('unchecked', {reason: gap.message}));
  if (!isReady) lines.push(line('contents_incomplete'));
  if (!period) return [...lines, line('downloads_unavailable')];
  return [
    ...lines, line('complete', span(period)),
    ...period.gaps.map((/** @type {Json} */ gap) => line('gap', span(gap)))
  ];
}

/** @param {string} path of the question */
export async function exportCsv(path) {
  const lines = [`\ufeff${COLUMNS.join(',')}\r\n`];
  for (let page = 0, hasMore = true; hasMore; page++) {
    const answer = await get(`${path}&size=${LARGEST_PAGE}&page=${page}`);
    if (page === 0) lines.push(...limitLines(answer));
    for (const list of ['stored', 'hosted', 'downloads', 'contained', 'pulls', 'unknown']) {
      for (const item of answer[list]?.items ?? []) lines.push(line(item.relation ?? list, item));
    }
    for (const item of answer.running?.items ?? [])
      lines.push(line('in_use', {...item, workload_kind: item.kind}));
    for (const list of ['credentials', 'published', 'changes']) {
      for (const item of answer[list]?.items ?? [])
        lines.push(line(list, {...item.by, ...item, credential_kind: (item.by ?? item).kind}));
    }
    hasMore = answer.hasMore;
  }
  const href = URL.createObjectURL(new Blob(lines, {type: 'text/csv'}));
  h('a', {href, download: 'affected.csv'}).click();
  setTimeout(() => URL.revokeObjectURL(href), SAVE_MS);
}
