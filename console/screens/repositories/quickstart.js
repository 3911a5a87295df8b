// SPDX-License-Identifier: Apache-2.0
// Creates a format's hosted repository, proxy and group in one step, and leads on to the set-up page.
// Administrators also keep the presets of upstreams here.
import {call, create, get} from '../../api.js';
import {action, carefully, repositoryUrl, row, rows, screen, tell} from '../../components.js';
import {h} from '../../dom.js';
import {form, formDialog} from '../../form.js';
import {sourceTags} from '../../stored.js';
import {t} from '../../texts.js';
import {copyField} from '../../ui/copy.js';
import {formatBadge, KIND_ICONS} from '../../ui/formats.js';
import {icon} from '../../ui/icons.js';
import {card} from '../../ui/parts.js';

import {reviveField} from './names.js';
import {presetsFor, remotesWidget} from './remotes.js';
import {formatTiles} from './tiles.js';

/** @param {string} name of the group */
const plan = (name) => [['group', name], ['hosted', `${name}-hosted`], ['proxy', `${name}-proxy`]].map(
    ([kind, repository]) =>
        row(h('span', {class: 'symbol'}, icon(KIND_ICONS[kind])),
            h('span', {class: 'stack grow'}, h('strong', null, repository),
              h('small', null, t(`plan.${kind}`)))));

/** @param {string} name */
const presetApi = (name) => `/presets/${encodeURIComponent(name)}`;

/** @type {(presets: Json[], formats: string[], reader: Reader) => Promise<HTMLElement>} */
async function presetCard(presets, formats, reader) {
  const sourceTag = await sourceTags('preset');
  const fields = [
    {name: 'name', type: 'text', required: true},
    {name: 'format', label: t('format'), type: 'word', required: true, values: formats},
    {name: 'url', type: 'text', required: true},
  ];
  const add = () => formDialog(
      {title: t('new preset'), manual: 'docs/reference/upstreams.md#presets'}, fields,
      async (/** @type {Json} */ {name, ...preset}) => {
        await create(presetApi(name), preset);
        await reader.reload();
      });
  const items = presets.map(
      ({name, format, url}) =>
          row(formatBadge(format, 'small'), h('span', {class: 'grow', title: url}, name), sourceTag(name),
              carefully(
                  t('delete'), t('ask.delete', {name}), () => reader.send('DELETE', presetApi(name)),
                  {kind: 'quiet', name: `${t('delete')}: ${name}`})));
  return card({title: t('presets'), actions: action(t('new preset'), add)}, rows(items, t('none.presets')));
}

/** @type {(about: Json, offered: Json, replaces: Element|null, reader: Reader) => HTMLElement} */
function quickstartForm(
    {format, name, upstream_command: command, malware_feed: feed}, offered, replaces, reader) {
  const presets = presetsFor(format, offered);
  const hint = command ? [t('upstream command'), ' ', copyField(command)] : t('about upstream');
  const fields = [
    {name: 'remotes', widget: remotesWidget, single: true, format, presets, hint},
    {name: 'name', type: 'text', required: true, hint: t('about name')},
    ...(feed ? [{name: 'malware_feed', type: 'switch', default: true, hint: t('about malware_feed')}] : []),
    {name: 'force', type: 'switch', default: false},
    reviveField(),
  ];
  /** @param {Json} value */
  async function submit({malware_feed: followsFeed = true, ...value}) {
    const made = await call('POST', '/quickstart', {...value, malware_feed: followsFeed ? feed : undefined});
    await reader.go(`${repositoryUrl(made.group)}/setup`);
    const created =
        made.created.length ? t('created', {names: made.created.join(', ')}) : t('nothing created');
    tell(made.cooldown ? `${created} ${t('with cooldown', {age: made.cooldown})}` : created);
  }
  const remotes = [{url: presets.find((preset) => !preset.isBuiltIn)?.url}];
  return form({
    manual: 'docs/guide/repositories.md#quick-start',
    fields,
    value: {format, name, remotes},
    replaces,
    label: t('create and set up'),
    submit
  });
}

/** @type {ScreenMaker} */
export async function quickstart(_, query, reader) {
  const offered = await get('/quickstart');
  const {formats, presets} = offered;
  /** @type {string[]} */
  const names = formats.map((/** @type {Json} */ f) => f.format);
  const planned = h('ul', {class: 'rows plan'});
  const nameField = () => /** @type {HTMLInputElement|null} */ (place.querySelector('[name=name]'));
  const showPlan = () => planned.replaceChildren(...plan(nameField()?.value.trim() || '…'));
  const place = h('div', {oninput: showPlan});
  /** @param {string} format */
  function choose(format) {
    const about = formats[names.indexOf(format)];
    place.replaceChildren(quickstartForm(about, offered, place.querySelector('form'), reader));
    if (place.isConnected) history.replaceState(null, '', `?format=${format}`);
    showPlan();
  }
  const first = names.find((name) => name === query.get('format')) ?? 'npm';
  choose(first);
  return screen(
      {
        title: t('quickstart'),
        above: [[t('repositories'), '/console/repositories']],
        lead: t('about quickstart')
      },
      h('div', {class: 'columns'}, card(null, formatTiles(names, first, choose), place),
        h('div', null, card(t('plan'), planned),
          reader.may('api_admin_permissions', 'admin') && await presetCard(presets, names, reader))));
}
