// SPDX-License-Identifier: Apache-2.0
// The form's control for retention rules. Its preview asks the server what the rules would delete now.
import {get} from '../../api.js';
import {action, attempt, buttons, time} from '../../components.js';
import {h} from '../../dom.js';
import {fieldset} from '../../form.js';
import {dateTime, number, size, t} from '../../texts.js';
import {icon} from '../../ui/icons.js';
import {notice, notListed} from '../../ui/parts.js';
import {sortableTable} from '../../ui/table.js';
import {freedText} from '../space/figures.js';

import {repositoryApi} from './frame.js';

const SHOWN = 50;
const RULE_FIELDS = [
  {name: 'older_than', type: 'text', hint: t('rule.age example')},
  {name: 'unused_for', type: 'text', hint: t('rule.age example')},
  {name: 'keep_versions', type: 'number', hint: t('rule.keep hint'), attributes: {min: 1}},
  {
    name: 'prerelease',
    type: 'switch',
    none: t('rule.any version'),
    textOf: (/** @type {string} */ value) => (value === 'true' ? t('rule.prereleases') : t('rule.releases')),
  },
  {
    name: 'untagged',
    type: 'switch',
    none: t('rule.any version'),
    textOf: (/** @type {string} */ value) => (value === 'true' ? t('rule.untagged') : t('rule.tagged')),
  },
  {name: 'packages', type: 'list', hint: t('rule.packages example')},
  {name: 'versions', type: 'list', hint: t('rule.versions example')},
  {name: 'match', type: 'text', hint: t('rule.match example')},
  {name: 'match_on', type: 'word', values: ['tags', 'paths'], hint: t('rule.match_on hint')},
  {name: 'package_paths', type: 'switch', hint: t('rule.package_paths hint')},
  {name: 'folders', type: 'text', hint: t('rule.folders example')},
  {name: 'except', type: 'list', hint: t('rule.except example')},
  {name: 'include_imported', type: 'switch', default: false, hint: t('rule.include_imported hint')},
  {name: 'protect', type: 'switch', default: false, hint: t('rule.protect hint')},
];

/** @type {Record<string, string>} The keys that apply to only one type of repository. */
const ONLY_FOR = {
  untagged: 'docker',
  match_on: 'docker',
  folders: 'file',
  package_paths: 'file'
};

/** @type {(type: string, rule: Json) => typeof RULE_FIELDS} */
const ruleFields = (type, rule) =>
    RULE_FIELDS.filter(({name}) => name in rule || (ONLY_FOR[name] ?? type) === type);

/** @type {(list: HTMLElement) => void} */
function numberRules(list) {
  list.querySelectorAll('.rule > legend').forEach((legend, i) => {
    legend.textContent = t('rule.legend', {n: number(i + 1)});
  });
}

/** @type {(version: Json) => Content} */
function filesCell({path, paths = [path], parts = []}) {
  const all = [...paths, ...parts];
  return h('details', null, h('summary', null, number(all.length)), all.map((each) => h('div', null, each)));
}

/** @type {import('../../ui/table.js').Column[]} */
const COLUMNS = [
  {title: t('field.package'), cell: (v) => v.title ?? v.package},
  {title: t('field.version'), cell: (v) => v.build ?? v.version},
  {title: t('files'), cell: filesCell},
  {title: t('preview.published'), minor: true, cell: (v) => v.published && time(v.published)},
  {title: t('size'), numeric: true, cell: (v) => size(v.size)},
];

const KEPT_COLUMNS =
    [...COLUMNS.slice(0, 2), {title: t('preview.reason'), cell: (/** @type {Json} */ v) => v.reason}];

/** @type {(repository: string, rules: Json[]) => Promise<Content[]>} */
async function preview(repository, rules) {
  const query = new URLSearchParams({rules: JSON.stringify(rules)});
  const page = await get(`${repositoryApi(repository)}/retention?${query}`);
  const {items, kept, hasMore, warnings = []} = page;
  const bytes = items.reduce((/** @type {number} */ sum, /** @type {Json} */ v) => sum + v.size, 0);
  return [
    warnings.map((/** @type {string} */ text) => notice('warn', text)),
    notice(
        items.length ? 'warn' : 'good',
        t('preview.result', {n: number(items.length), size: size(bytes), kept: number(kept.length)}),
        items.length > 0 && ` ${freedText(page)}`, hasMore && ` ${t('preview.partial')}`),
    items.length > 0 && sortableTable({label: t('preview'), columns: COLUMNS, items: items.slice(0, SHOWN)}),
    notListed(items, SHOWN),
    kept.length > 0 &&
        h('details', null, h('summary', null, t('preview.kept')),
          sortableTable({label: t('preview.kept'), columns: KEPT_COLUMNS, items: kept.slice(0, SHOWN)}),
          notListed(kept, SHOWN)),
  ];
}

/**
 * Says when the stored rules run next. Names those that are suspended, and unfolds their section. The answer
 * can take a while, so the form neither waits for it nor fails with it.
 * @type {(repository: string, place: HTMLElement) => Promise<void>}
 */
async function showSchedule(repository, place) {
  const {warnings = [], next_run: next} =
      await get(`${repositoryApi(repository)}/retention`).catch(() => ({}));
  place.append(...warnings.map((/** @type {string} */ text) => notice('warn', text)));
  if (next) place.append(notice('info', t('retention.next run', {time: dateTime(next)})));
  if (warnings.length) place.closest('details')?.setAttribute('open', '');
}

/**
 * `field.repository`: the name, if the repository exists. A new one has nothing to preview.
 * @type {(field: Field, value?: Json[]) => Widget}
 */
export function retentionWidget(field, value = []) {
  const list = h('div', {oninput: () => result.replaceChildren()});
  const result = h('div', {role: 'status'});
  /** @type {Set<{read: () => Json}>} */
  const parts = new Set();
  const rules = () => [...parts].map((part) => part.read()).filter((rule) => Object.keys(rule).length);
  /** @param {Json} rule */
  function add(rule) {
    const part = fieldset(ruleFields(field.repositoryType, rule), rule);
    const remove = () => {
      parts.delete(part);
      element.remove();
      numberRules(list);
      result.replaceChildren();
      adder.focus();
    };
    const element =
        h('fieldset', {class: 'item rule'}, h('legend', null), h('div', null, part.elements),
          action(icon('trash'), remove, {kind: 'quiet', name: t('remove rule')}));
    parts.add(part);
    list.append(element);
    numberRules(list);
    return element;
  }
  const adder = action([icon('plus'), t('add rule')], () => add({}).querySelector('input')?.focus());
  const show = async () => result.replaceChildren(h('div', null, await preview(field.repository, rules())));
  const previewer =
      h('button', {
        type: 'button',
        onclick: () => attempt(previewer, show, (text) => result.replaceChildren(notice('bad', text)))
      },
        t('preview'));
  value.forEach(add);
  const schedule = h('div', {role: 'status'});
  const element =
      h('fieldset', null, h('legend', null, t('field.retention')), schedule, list,
        buttons(adder, field.repository && previewer), result);
  if (field.repository && value.length) showSchedule(field.repository, schedule);
  return {element, group: true, read: () => (rules().length ? rules() : undefined)};
}
