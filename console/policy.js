// SPDX-License-Identifier: Apache-2.0
// Which versions are blocked, what may pass nevertheless, and the rules for all repositories.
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
import {releaseDialog, waiverDialog} from './screens/policy/exceptions.js';
import {sourceTags, Stored} from './stored.js';
import {t, translated} from './texts.js';
import {formatBadge} from './ui/formats.js';
import {icon} from './ui/icons.js';
import {card, emptyState} from './ui/parts.js';

// A tab of the policy: `about` is its sentence, `next` its main button.
const policyScreen = (reader, about, next, ...content) =>
    screen({title: t('policy'), lead: t(about), actions: next}, menuTabs('policy', reader), content);
const adder = (text, work, reader) =>
    mayChange(reader) && action([icon('plus'), t(text)], () => work(reader), {kind: 'first'});
const badge = (format) =>
    (format && format !== '*' ? formatBadge(format) : h('span', {class: 'symbol'}, icon('shield')));
const subject = (title, version, ...note) =>
    h('span', {class: 'stack grow'}, h('span', null, title, ' ', h('span', {class: 'version'}, version)),
      h('small', null, note));
const nothing = (filter, title, text) => emptyState(
    filter ? {icon: 'search', title: t('none.results')} : {icon: 'shield', title: t(title), text: t(text)});
const mayChange = (reader) => reader.may('api_cooldown_permissions', 'write');
const until = (date) => date && !date.startsWith('9999') && [' · ', t('until'), ' ', time(date)];

// --- blocked versions ---

// The repository '*' stands for a block, which has its own screen.
const blockedUrl = (item) => item.repo === '*' ?
    `/console/policy/blocks?q=${encodeURIComponent(item.package_name)}` :
    packageUrl(item.repo, item.package_name, item.version);

const blockedRow = (reader) => (item) =>
    row(badge(item.repo_type),
        subject(
            h('a', {class: 'plain', href: blockedUrl(item)}, item.package_name), item.version,
            translated(`reason.${item.reason}`) ?? item.reason, until(item.blocked_until)),
        tag(item.repo === '*' ? t('all repositories') : item.repo),
        mayChange(reader) && item.repo !== '*' &&
            action(
                t('release'), () => releaseDialog(reader, item.repo, item.package_name, item.version),
                {kind: 'quiet', name: `${t('release')}: ${item.package_name} ${item.version}`}));

export async function blocked(_, query, reader) {
  return policyScreen(
      reader, 'about blocked', null,
      await filtered(
          t('filter.blocked'),
          (text) => endless(
              (last, n) => get(`/cooldown/blocked?size=100&page=${n}&search=${encodeURIComponent(text)}`),
              blockedRow(reader), nothing(text, 'none.blocked', 'none.blocked.why')),
          ({type}) => /block|released/.test(type)));
}

// --- blocks ---

async function newBlock(reader) {
  const formats = (await get('/repository-types')).types.filter((type) => !/-(proxy|group)$/.test(type));
  const fields = [
    {name: 'subject', type: 'text', required: true, fills: ['package', 'digest', 'upstream']},
    {name: 'format', type: 'word', values: formats},
    {name: 'versions', type: 'text'},
    {name: 'reason', type: 'text', required: true},
    {name: 'expires', type: 'time'},
  ];
  formDialog(t('new block'), fields, async ({subject, ...rest}) => {
    const what = subject.trim();
    const key = what.startsWith('sha256:') ? 'digest' : /^https?:\/\//.test(what) ? 'upstream' : 'package';
    const block = await call('POST', '/blocks', {[key]: what, ...rest});
    const versions = block.versions === '*' ? t('block.all versions') : block.versions;
    tell(
        block.package ? t('block.understood', {name: block.package, versions, n: block.matches}) :
                        t('saved'));
    await reader.reload();
  });
}

const blockRow = (reader, sourceTag) => (item) => {
  const name = item.package ?? item.digest ?? item.upstream;
  const remove = () => reader.send('DELETE', `/blocks/${item.id}`);
  return row(
      badge(item.format),
      subject(
          h('strong', null, name), item.versions, item.reason, ' · ', t('by', {name: item.created_by}),
          until(item.expires)),
      sourceTag(item.id), !item.active && tag(t('expired'), 'warn'),
      item.released && tag(t('block.released', {names: item.released.join(', ')}), 'bad'),
      item.problem ? tag(t('block.problem'), 'bad', item.problem) :
                     item.package && tag(t('block.matches', {n: item.matches})),
      mayChange(reader) &&
          carefully(
              t('unblock'), t('ask.unblock', {name}), remove,
              {kind: 'quiet', name: `${t('unblock')}: ${name}`}));
};

export async function blocks(_, query, reader) {
  const sourceTag = await sourceTags('block');
  const list = (text) => endless(
      (last, n) => get(`/blocks?size=100&page=${n}&search=${encodeURIComponent(text)}`),
      blockRow(reader, sourceTag), nothing(text, 'none.blocks', 'none.blocks.why'));
  return policyScreen(
      reader, 'about blocks', adder('new block', newBlock, reader),
      await filtered(t('filter.blocks'), list, ({type}) => type.startsWith('block')));
}

// --- exemptions ---

const newExemption = async (reader) => formDialog(
    t('new exemption'),
    [
      {name: 'package', type: 'text', required: true},
      {name: 'version', type: 'text'},
      {name: 'repo', type: 'word', values: (await get('/cooldown/overview')).repos.map((r) => r.name)},
      {name: 'reason', type: 'text', required: true},
      {name: 'expires', type: 'time'},
    ],
    (value) => reader.send('POST', '/cooldown/exemptions', value));

const exemptionRow = (reader, sourceTag) => (item) => row(
    badge(),
    subject(
        h('strong', null, item.package), item.version, item.reason, ' · ',
        t('by', {name: item.created_by ?? '?'}), until(item.expires)),
    sourceTag(item.id), tag(item.repo ?? t('all repositories')), !item.active && tag(t('expired'), 'warn'),
    mayChange(reader) &&
        carefully(
            t('delete'), t('ask.delete', {name: item.package}),
            () => reader.send('DELETE', `/cooldown/exemptions/${item.id}`),
            {kind: 'quiet', name: `${t('delete')}: ${item.package}`}));

export async function exemptions(_, query, reader) {
  const list = endless(
      (last, n) => get(`/cooldown/exemptions?size=100&page=${n}`),
      exemptionRow(reader, await sourceTags('exemption')),
      nothing('', 'none.exemptions', 'none.exemptions.why'));
  await list.first;
  return policyScreen(reader, 'about exemptions', adder('new exemption', newExemption, reader), list.element);
}

// --- releases and waivers ---

const exceptionRow = (reader, item, name, detail, takeBack) =>
    row(badge(),
        subject(
            h('strong', null, name), detail, item.reason && `${item.reason} · `,
            t('by', {name: item.created_by ?? '?'}), until(item.expires)),
        tag(item.repo ?? t('all repositories')), !item.active && tag(t('expired'), 'warn'),
        mayChange(reader) &&
            carefully(
                t('take back'), t('ask.take back', {name}), takeBack,
                {kind: 'quiet', name: `${t('take back')}: ${name} ${detail}`}));

export async function releases(_, query, reader) {
  const line = (item) => exceptionRow(
      reader, item, item.package, item.version,
      () => reader.send(
          'POST', `/repositories/${encodeURIComponent(item.repo)}/cooldown/unrelease`,
          {artifact: item.package, version: item.version}));
  const list = endless(
      (last, n) => get(`/cooldown/releases?size=100&page=${n}`), line,
      nothing('', 'none.releases', 'none.releases.why'));
  await list.first;
  return policyScreen(reader, 'about releases', null, list.element);
}

export async function waivers(_, query, reader) {
  const line = (item) => exceptionRow(
      reader, item, item.advisory, item.packages.join(', ') || t('waiver.unknown'),
      () => reader.send('DELETE', `/waivers/${item.id}`));
  const list = endless(
      (last, n) => get(`/waivers?size=100&page=${n}`), line, nothing('', 'none.waivers', 'none.waivers.why'));
  await list.first;
  return policyScreen(reader, 'about waivers', adder('new waiver', waiverDialog, reader), list.element);
}

// --- rules ---

const ruleFields = [
  {name: 'enabled', type: 'switch', default: false},
  {name: 'minimum_allowed_age', type: 'text', required: true, default: '7d'},
  {name: 'unknown', type: 'word', required: true, values: ['first_seen', 'allow', 'block']},
  {name: 'frozen_at', type: 'time'},
  {name: 'release_contact', type: 'text'},
];

export async function rules(_, query, reader) {
  const [stored, {repos}] =
      await Promise.all([Stored.open('/cooldown/config', {partial: true}), get('/cooldown/overview')]);
  const proxyRow = (r) =>
      row(badge(r.type),
          subject(
              h('a', {class: 'plain', href: `${repositoryUrl(r.name)}/settings`}, r.name), '',
              `${t('field.minimum_allowed_age')}: ${r.cooldown}`),
          tag(t('n blocked', {n: r.active_blocks}), r.active_blocks ? 'warn' : ''));
  return policyScreen(
      reader, 'about rules', null,
      h('div', {class: 'grid'},
        mayChange(reader) &&
            card(t('all repositories'), form({fields: ruleFields, stored, done: reader.reload})),
        card(t('repositories with rules'), rows(repos.map(proxyRow), t('none.rules')))));
}
