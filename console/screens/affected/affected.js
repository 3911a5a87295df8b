// SPDX-License-Identifier: Apache-2.0
// Who is affected by a package or an advisory: who downloaded it, what contains it, and where it is stored.
import {call, get} from '../../api.js';
import {action, packageUrl, row, rows, screen, tag, tell, time} from '../../components.js';
import {h} from '../../dom.js';
import {form, formDialog} from '../../form.js';
import {dateTime, number, t} from '../../texts.js';
import {formatBadge} from '../../ui/formats.js';
import {card, notice} from '../../ui/parts.js';
import {sortableTable} from '../../ui/table.js';
import {WORKLOAD_COLUMNS} from '../fleet/workloads.js';
import {shortName} from '../package/image.js';
import {gapList} from '../policy/findings.js';

import {exportCsv} from './csv.js';
import {spreadCards} from './spread.js';

/** @typedef {import('../../ui/table.js').Column} Column */

const DETAILS_SHOWN = 20;

/** @type {(title: Content, note: Content) => HTMLElement} */
const stack = (title, note) => h('span', {class: 'stack grow'}, title, h('small', null, note));

/** @type {(name: string, cell?: Column['cell'], more?: Partial<Column>) => Column} */
const column = (name, cell = (item) => item[name], more = {}) =>
    ({title: t(`affected.${name}`), cell, sort: (item) => item[name] ?? '', ...more});

/** @param {Json} item */
function packageCell({repository, package: name, version, tags, deleted, platform, platforms = [platform]}) {
  const href = repository && version && !deleted && packageUrl(repository, name, tags?.[0] ?? version);
  const notes = [tags?.join(', ') || shortName(version ?? ''), ...platforms, deleted && t('affected.gone')];
  return stack(href ? h('a', {href}, name) : name, notes.filter(Boolean).join(' · '));
}

/** @param {Json} item */
function userCell({user, erased, job, token_label: label, token_id: id, downloaders}) {
  const name = user ?? t(erased ? 'affected.erased' : 'affected.anonymous');
  const via = job ? t('affected.job', {name: job.subject ?? job.rule, run: job.run ?? ''}) :
                    id && t('affected.token', {name: label ?? id});
  const many = downloaders > 1 && t('affected.many', {count: number(downloaders)});
  return stack(name, [via, many].filter(Boolean).join(' · '));
}

/** @param {Json} item */
const relationCell = ({relation, dependency, dependency_versions: versions}) =>
    [tag(t(`affected.${relation}`), relation === 'contains' ? 'bad' : 'warn'), ` ${dependency} ${versions}`];

/** @type {(name: string, list: Json, columns: Column[], lead: string, warning?: Content) => HTMLElement} */
function listCard(name, {items, total, summary}, columns, lead, warning) {
  const label = t(`affected.${name}`);
  /** @type {(shown: Json[], hasMore: boolean, title: string) => Content} */
  const table = (shown, hasMore, title) =>
      [sortableTable({label: title, columns, items: shown}),
       hasMore && h('p', null, h('small', null, t('affected.more', {n: shown.length}))),
  ];
  const heading = {title: `${label}: ${number(total)}`, lead};
  const details = total > 0 && table(items, items.length < total, label);
  if (!summary || total <= DETAILS_SHOWN) return card(heading, warning, details);
  return card(
      heading, warning, table(summary.items, summary.hasMore, t('affected.by account', {name: label})),
      h('details', {class: 'fold'}, h('summary', null, t('affected.details')), details));
}

/** @param {Json} gap */
const gapLine = ({reason, node, from, until}) =>
    h('p', null, t(`affected.gap.${reason}`, {node, from: dateTime(from), until: until && dateTime(until)}));

const useColumns = () =>
    [column('address', undefined, {minor: true}),
     column('first', (item) => time(item.first), {minor: true}),
     column('last', (item) => time(item.last)),
     column('count', (item) => number(item.count), {numeric: true, minor: true}),
];

/** @param {Json} answer */
const countsText = (answer) => ['running', 'downloads', 'pulls', 'contained', 'stored', 'hosted']
                                   .filter((name) => answer[name]?.total > 0)
                                   .map((name) => `${t(`affected.${name}`)}: ${number(answer[name].total)}`)
                                   .join(' · ');

/**
 * The gaps qualify an empty result, so they are part of it. After a match, they are the lesser news.
 * @param {Json} answer
 */
function verdictNotice(answer) {
  const verdict =
      h('p', null, h('strong', null, t(`affected.verdict.${answer.verdict}`)), ' ', countsText(answer));
  const gaps = gapList(answer.unchecked.map((/** @type {Json} */ gap) => gap.message));
  return answer.verdict === 'affected' ?
      [notice('bad', verdict), answer.unchecked.length > 0 && notice('info', gaps)] :
      notice('warn', verdict, gaps);
}

/** @param {Json} downloads */
function downloadsCard(downloads) {
  if (!downloads?.complete) {
    return card(
        t('affected.downloads'), notice('warn', t(downloads ? 'affected.no record' : 'affected.hidden')));
  }
  const {from, until, gaps} = downloads.complete;
  const columns = [
    column('user', userCell),
    column(
        'version',
        (item) => stack(`${item.package} ${item.version}`, item.repository ?? t('affected.deleted'))),
    ...useColumns(),
  ];
  return listCard(
      'downloads', downloads, columns, t('affected.period', {from: dateTime(from), until: dateTime(until)}),
      gaps.length > 0 && notice('warn', h('div', null, gaps.map(gapLine))));
}

/** @param {Json} subject */
function blockButton(subject) {
  const submit = async (/** @type {Json} */ {reason}) => {
    const block = await call('POST', '/blocks', {...subject, reason});
    const versions = block.versions === '*' ? t('block.all versions') : block.versions;
    tell(t('block.understood', {name: block.package, versions, n: block.matches}));
  };
  const name = `${t('affected.block')}: ${subject.package}`;
  const fields = [{name: 'reason', type: 'text', required: true, hint: t('affected.block.why')}];
  return action(
      t('affected.block'),
      () => formDialog({title: name, manual: 'docs/guide/blocks.md'}, fields, submit, t('affected.block')),
      {name});
}

/** @type {(answer: Json, path: string, reader: Reader) => Promise<Content>} */
async function answerCards(answer, path, reader) {
  // SBOMs also name types of packages that no repository serves.
  const blockable =
      reader.may('api_cooldown_permissions', 'write') ? (await get('/repository-types')).types : [];
  const place = [
    column('package', packageCell), column('repository', (item) => item.repository ?? t('affected.deleted'))
  ];
  const subjectRow = (/** @type {Json} */ subject) =>
      row(formatBadge(subject.format),
          stack(subject.package, subject.versions === '*' ? t('block.all versions') : subject.versions),
          blockable.includes(subject.format) && blockButton(subject));
  return [
    verdictNotice(answer),
    card(
        {
          title: answer.advisory ?? t('affected.package'),
          actions: action(t('affected.export'), () => exportCsv(path))
        },
        rows(answer.packages.map(subjectRow), '')),
    answer.running && listCard('running', answer.running, WORKLOAD_COLUMNS, t('affected.running.why')),
    downloadsCard(answer.downloads),
    spreadCards(answer, path, reader, listCard),
    listCard(
        'contained', answer.contained, [...place, column('relation', relationCell)],
        t('affected.contained.why')),
    answer.pulls?.total > 0 &&
        listCard(
            'pulls', answer.pulls, [column('user', userCell), ...place, ...useColumns()],
            t('affected.pulls.why')),
    listCard('stored', answer.stored, place, t('affected.stored.why')),
    answer.hosted?.total > 0 && listCard('hosted', answer.hosted, place, t('affected.hosted.why')),
    answer.unknown.total > 0 &&
        listCard('unknown', answer.unknown, [...place, column('reason')], t('affected.unknown.why')),
  ];
}

/** @type {ScreenMaker} */
export async function affected(_, query, reader) {
  const q = query.get('q') ?? undefined;
  const path =
      `/affected?${new URLSearchParams([...query].filter(([key]) => ['q', 'versions'].includes(key)))}`;
  const result =
      q && await get(`${path}&summary=true`).then((answer) => answerCards(answer, path, reader), (error) => {
        if (![400, 404].includes(error.status)) throw error;
        return notice('bad', error.message);
      });
  const field = {
    name: 'q',
    type: 'text',
    required: true,
    label: t('affected.question'),
    hint: t('affected.question.why'),
    attributes: {autofocus: !q}
  };
  const submit = (/** @type {Json} */ value) =>
      reader.go(`/console/affected?q=${encodeURIComponent(value.q.trim())}`);
  return screen(
      {title: t('affected'), lead: t('affected.why')}, form({
        manual: 'docs/guide/incidents.md#who-is-affected',
        fields: [field],
        value: {q},
        label: t('affected.ask'),
        submit,
        query: true
      }),
      result);
}
