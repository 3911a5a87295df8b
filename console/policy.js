// SPDX-License-Identifier: Apache-2.0
// The three tabs of the policy: the rules for all repositories, what is blocked, and the exceptions.
import {call, get} from './api.js';
import {
  action,
  carefully,
  endless,
  filtered,
  menuTabs,
  packageUrl,
  repositoryUrl,
  row,
  rows,
  screen,
  tag,
  tell,
  time
} from './components.js';
import {h} from './dom.js';
import {form, formDialog} from './form.js';
import {fixesCard} from './screens/home/fixes.js';
import {allowAnything, allowButton} from './screens/policy/allow.js';
import {blockedTag} from './screens/policy/findings.js';
import {rulePreview} from './screens/policy/preview.js';
import {sourceTags, Stored} from './stored.js';
import {dateTime, duration, t, translated} from './texts.js';
import {formatBadge} from './ui/formats.js';
import {icon} from './ui/icons.js';
import {card} from './ui/parts.js';

// A tab of the policy: `about` is its sentence, `next` its main button.
const policyScreen = (reader, about, next, ...content) =>
    screen({title: t('policy'), lead: t(about), actions: next}, menuTabs('policy', reader), content);
const adder = (text, work, reader, kind = '') =>
    mayChange(reader) && action([icon('plus'), t(text)], () => work(reader), {kind});
const badge = (format) =>
    (format && format !== '*' ? formatBadge(format) : h('span', {class: 'symbol'}, icon('shield')));
const subject = (title, version, ...note) =>
    h('span', {class: 'stack grow'}, h('span', null, title, ' ', h('span', {class: 'version'}, version)),
      h('small', null, note));
const mayChange = (reader) => reader.may('api_cooldown_permissions', 'write');
const hasEnd = (date) => date && !date.startsWith('9999');
const pages = (path, text) => (last, n) =>
    get(`${path}?size=100&page=${n}&search=${encodeURIComponent(text)}`);
const until = (date) => hasEnd(date) && [' · ', t('ends'), ' ', time(date)];

// A list in a card. It scrolls by itself, so that a long one does not hide the cards below it.
function listCard({title, lead, actions}, list) {
  const element = card(
      {title: t(title), lead: t(lead), actions},
      h('div', {class: 'flush scrolling', tabindex: 0, role: 'group', 'aria-label': t(title)}, list.element));
  return {element, first: list.first};
}

const stacked = (...cards) => ({
  element: h('div', null, cards.map((one) => one.element)),
  first: Promise.all(cards.map((one) => one.first))
});

// --- the tab Blocked: refused downloads ---

// Leaves out the repository '*', which stands for a block.
const refusedRow = (reader) => (item) => item.repo !== '*' &&
    row(badge(item.repo_type),
        subject(
            h('a', {class: 'plain', href: packageUrl(item.repo, item.package_name, item.version)},
              item.package_name),
            item.version, refusalText(item)),
        blockedTag(item), tag(item.repo),
        allowButton(reader, {subject: item.package_name, version: item.version, repo: item.repo}));

function refusalText({reason, blocked_until: end}) {
  const seconds = (new Date(end) - Date.now()) / 1000;
  if (reason !== 'TOO_YOUNG' || !hasEnd(end) || seconds <= 0)
    return [translated(`reason.${reason}`) ?? reason, until(end)];
  return h(
      'time', {datetime: end, title: dateTime(end)}, t('cooldown left', {time: duration(seconds, 'long')}));
}

// --- the tab Blocked: blocks ---

// What a block reaches under other names.
function partsText({images, binaries}) {
  if (images) return t('block.images', {names: images.join(', ')});
  if (!binaries) return '';
  return binaries.length ? t('block.binaries', {names: binaries.join(', ')}) : t('block.source');
}

async function newBlock(reader) {
  const formats = (await get('/repository-types')).types.filter((type) => !/-(proxy|group)$/.test(type));
  const fields = [
    {name: 'subject', type: 'text', required: true, fills: ['package', 'digest', 'upstream']},
    {name: 'format', type: 'word', values: formats},
    {name: 'versions', type: 'text'},
    {name: 'reason', type: 'text', required: true},
    {name: 'expires', type: 'time'},
  ];
  formDialog({title: t('new block'), manual: 'docs/guide/blocks.md'}, fields, async ({subject, ...rest}) => {
    const what = subject.trim();
    const key = what.startsWith('sha256:') ? 'digest' : /^https?:\/\//.test(what) ? 'upstream' : 'package';
    const block = await call('POST', '/blocks', {[key]: what, ...rest});
    const versions = block.versions === '*' ? t('block.all versions') : block.versions;
    tell(
        block.package ?
            [t('block.understood', {name: block.package, versions, n: block.matches}), partsText(block)]
                .join(' ')
                .trim() :
            t('saved'));
    await reader.reload();
  });
}

const blockRow = (reader, sourceTag) => (item) => {
  const name = item.package ?? item.digest ?? item.upstream;
  const remove = () => reader.send('DELETE', `/blocks/${item.id}`);
  const widen = () => reader.send('PUT', `/blocks/${item.id}`, {widen: true});
  const parts = item.images ?? item.binaries ?? [];
  return row(
      badge(item.format),
      subject(
          h('strong', null, name), item.versions, item.reason, ' · ', t('by', {name: item.created_by}),
          until(item.expires)),
      sourceTag(item.id), !item.active && tag(t('expired'), 'warn'),
      item.released && tag(t('block.released', {names: item.released.join(', ')}), 'bad'),
      item.problem ? tag(t('block.problem'), 'bad', item.problem) :
                     item.package && tag(t('block.matches', {n: item.matches})),
      parts.length > 0 && tag(t('block.parts', {n: parts.length}), '', partsText(item)),
      item.narrow && tag(t('block.narrow'), 'warn', t('block.about narrow')),
      item.narrow && mayChange(reader) && action(t('block.widen'), widen, {kind: 'quiet'}),
      mayChange(reader) &&
          carefully(
              t('remove block'), t('ask.remove block', {name}), remove,
              {kind: 'quiet', name: `${t('remove block')}: ${name}`}));
};

export async function blocked(_, query, reader) {
  const [sourceTag, fixes] = await Promise.all([sourceTags('block'), fixesCard(reader, 100)]);
  const lists = (text) => stacked(
      listCard(
          {title: 'blocks', lead: 'about blocks'},
          endless(
              pages('/blocks', text), blockRow(reader, sourceTag), t(text ? 'none.results' : 'none.blocks'))),
      listCard(
          {title: 'refused downloads', lead: 'about refused'},
          endless(
              pages('/cooldown/blocked', text), refusedRow(reader),
              t(text ? 'none.results' : 'none.refused'))));
  return policyScreen(
      reader, 'about blocked', adder('new block', newBlock, reader, 'first'), fixes,
      await filtered(t('filter.blocked'), lists, ({type}) => /block|released/.test(type)));
}

// --- the tab Exceptions ---

const overrideTags = ({cooldown, advisory, blocks}) =>
    [cooldown && tag(t('overrides.cooldown'), 'info'), advisory && tag(t('overrides.advisory'), 'warn'),
     blocks.map((id) => tag(t('overrides.block', {id}), 'bad'))];

const exceptionRow = (reader, sourceTag) => (item) => {
  const name = [item.subject, item.version].filter(Boolean).join(' ');
  return row(
      badge(),
      subject(
          h('strong', null, item.subject), item.version, item.reason && `${item.reason} · `,
          t('by', {name: item.created_by ?? '?'}), until(item.expires)),
      item.kind === 'package' && sourceTag(item.id.slice(1)), overrideTags(item.overrides),
      tag(item.repo ?? t('all repositories')), !item.active && tag(t('expired'), 'warn'),
      mayChange(reader) &&
          carefully(
              t('remove'), t('ask.remove exception', {name}),
              () => reader.send('DELETE', `/exceptions/${encodeURIComponent(item.id)}`),
              {kind: 'quiet', name: `${t('remove')}: ${name}`}));
};

export async function exceptions(_, query, reader) {
  const sourceTag = await sourceTags('exemption');
  const list = (text) => endless(
      pages('/exceptions', text), exceptionRow(reader, sourceTag),
      t(text ? 'none.results' : 'none.exceptions'));
  return policyScreen(
      reader, 'about exceptions', adder('allow', allowAnything, reader, 'first'),
      await filtered(t('filter.exceptions'), list, ({type}) => /block|released/.test(type)));
}

// --- the tab Rules ---

const ruleFields = [
  {name: 'enabled', type: 'switch', default: false},
  {name: 'minimum_allowed_age', type: 'text', required: true, default: '7d'},
  {name: 'unknown', type: 'word', required: true, values: ['first_seen', 'allow', 'block']},
  {name: 'frozen_at', type: 'time'},
  {name: 'release_contact', type: 'text'},
];

export async function rules(_, query, reader) {
  const [stored, {repos, not_covered: notCovered = []}] =
      await Promise.all([Stored.open('/cooldown/config', {partial: true}), get('/cooldown/overview')]);
  const proxyRow = (r) =>
      row(badge(r.type),
          subject(
              h('a', {class: 'plain', href: `${repositoryUrl(r.name)}/settings`}, r.name), '',
              `${t('field.minimum_allowed_age')}: ${r.cooldown}`),
          tag(t('n blocked', {n: r.active_blocks}), r.active_blocks ? 'warn' : ''));
  return policyScreen(
      reader, 'about rules', null,
      h('div', {class: 'grid'}, mayChange(reader) && card(t('cooldown for all'), form({
                                                            manual: 'docs/guide/cooldown.md#configuration',
                                                            fields: ruleFields,
                                                            stored,
                                                            done: reader.reload
                                                          })),
        card(
            t('repositories with rules'), rows(repos.map(proxyRow), t('none.rules')),
            notCovered.length > 0 &&
                h('p', {class: 'notice'}, t('no cooldown in', {names: notCovered.join(', ')})))),
      await rulePreview());
}
