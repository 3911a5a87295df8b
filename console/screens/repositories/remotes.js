// SPDX-License-Identifier: Apache-2.0
// The form's control for a proxy's upstreams: address, credentials, presets and "Test".
import {call} from '../../api.js';
import {action, attempt} from '../../components.js';
import {h} from '../../dom.js';
import {fieldset} from '../../form.js';
import {t} from '../../texts.js';
import {icon} from '../../ui/icons.js';
import {notice} from '../../ui/parts.js';

/** @type {Record<string, Tone>} */
const TONES = {
  ok: 'good',
  unverified: 'warn',
  failed: 'bad'
};

/** @type {(field: Field, remote: Json, remove: () => void) => {element: HTMLElement, read: () => Json}} */
function upstream(field, remote, remove) {
  const address = fieldset(
      [{name: 'url', type: 'text', required: true, attributes: {inputmode: 'url'}}], {url: remote.url});
  const secrets = [
    {name: 'username', type: 'text'}, {name: 'password', type: 'password'}, {name: 'token', type: 'password'},
    {name: 'auth_host', type: 'text', hint: t('about auth_host')},
    {name: 'aws', type: 'switch', default: false}
  ];
  const fields =
      field.single ? secrets : [...secrets, {name: 'priority', type: 'number', attributes: {min: null}}];
  const manual = 'docs/guide/upstreams.md#credentials';
  const rest = fieldset(
      [{type: 'section', label: t('credentials'), hint: t('about credentials'), manual, fields}], remote);
  const input = address.elements[0].querySelector('input');
  const result = h('div', {role: 'status'});
  const read = () => ({...rest.read(), url: input.value.trim()});
  async function test() {
    if (!input.reportValidity()) return;
    const body = {remotes: [read()], type: field.format, repository: field.repository};
    const [{url, status, message}] = (await call('POST', '/remotes/test', body)).remotes;
    input.value = url;
    result.replaceChildren(notice(TONES[status], h('strong', null, t(`tested.${status}`)), ' ', message));
  }
  const tester =
      h('button', {
        type: 'button',
        onclick: () => attempt(tester, test, (text) => result.replaceChildren(notice('bad', text)))
      },
        t('test'));
  input.addEventListener('input', () => result.replaceChildren());
  const presets =
      (field.presets ?? []).map((/** @type {Json} */ preset) => action([icon('cloud'), preset.label], () => {
                                  input.value = preset.url;
                                  result.replaceChildren();
                                }));
  const element = h(
      'div', {class: 'item upstream'},
      presets.length > 0 && h('div', {class: 'buttons', role: 'group', 'aria-label': t('presets')}, presets),
      h('div', {class: 'address'}, address.elements, tester,
        !field.single && action(icon('trash'), remove, {kind: 'quiet', name: t('remove upstream')})),
      result, rest.elements);
  return {element, read};
}

/**
 * The upstreams to offer for a format: saved presets, the registry that the node's own client uses, and
 * built-in presets. `offered` is the response of GET /quickstart.
 * @type {(format: string, offered: Json) => {label: string, url: string, isBuiltIn?: boolean}[]}
 */
export function presetsFor(format, {formats, presets, built_in: builtIn = []}) {
  const fits = (/** @type {Json} */ row) => row.format === format;
  const found = formats.find(fits)?.suggested_url;
  const isOverridden = (/** @type {Json} */ row) =>
      presets.some((/** @type {Json} */ p) => p.name === row.name);
  return [
    ...presets.filter(fits).map((/** @type {Json} */ {name, url}) => ({label: name, url})),
    ...(found ? [{label: new URL(found).host, url: found}] : []),
    ...builtIn.filter((/** @type {Json} */ row) => fits(row) && !isOverridden(row))
        .map((/** @type {Json} */ {description, url}) => ({label: description, url, isBuiltIn: true})),
  ];
}

/**
 * `field` has `format`, `presets`, `repository` (if it exists) and `single` (exactly one upstream).
 * @type {(field: Field, value?: Json[]) => Widget}
 */
export function remotesWidget(field, value = [{}]) {
  const list = h('div');
  /** @type {Set<{read: () => Json}>} */
  const parts = new Set();
  /** @param {Json} remote */
  function add(remote) {
    const part = upstream(field, remote, () => {
      parts.delete(part);
      part.element.remove();
      adder.focus();
    });
    parts.add(part);
    list.append(part.element);
  }
  const adder = action([icon('plus'), t('add upstream')], () => add({}), {kind: 'quiet'});
  value.forEach(add);
  const element =
      h('fieldset', null, h('legend', null, t(field.single ? 'upstream' : 'field.remotes')), list,
        !field.single && adder);
  return {element, group: true, read: () => [...parts].map((part) => part.read())};
}
