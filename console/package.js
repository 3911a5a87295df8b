// SPDX-License-Identifier: Apache-2.0
// The page of a package: how to install it, its readme, versions, dependencies and files, and why a version
// is blocked. An image has other parts, which are in screens/package/image.js.
import {encodePath, get} from './api.js';
import {
  action,
  buttons,
  downloadUrl,
  packageUrl,
  repositoryUrl,
  row,
  screen,
  tag,
  time
} from './components.js';
import {h} from './dom.js';
import {readme} from './readme.js';
import {runningCard} from './screens/fleet/workloads.js';
import {aboutCard, stateTag} from './screens/package/about.js';
import {versionActions} from './screens/package/actions.js';
import {packageElsewhere} from './screens/package/elsewhere.js';
import {imageFacts, imageParts, manifestKindTag, shortName} from './screens/package/image.js';
import {tagsCard} from './screens/package/tags.js';
import {versionsTable, versionsUrl} from './screens/package/versions.js';
import {allowContents, allowDialog} from './screens/policy/allow.js';
import {blockedTag, briefFindingTags, findingsCard, isCooldown} from './screens/policy/findings.js';
import {dateTime, number, size, t, translated, when} from './texts.js';
import {command, copyField} from './ui/copy.js';
import {formatBadge, formatOf} from './ui/formats.js';
import {icon} from './ui/icons.js';
import {card, linkButton, notice} from './ui/parts.js';

const VERSIONS_AT_FIRST = 6;

// Why a version is blocked, for people; a list's own reason stays as it is.
const reasonText = (code) => translated(`reason.${code}`) ?? code;

// `allow` lets a version pass the cooldown. A block has a reason of its own, and ends on the page of blocks.
function warning({blocked, state, reason}, waiting, allow) {
  if (!blocked) return state && notice('warn', h('strong', null, t(state)), reason && `: ${reason}`);
  const isVulnerable = blocked.reason.startsWith('VULNERABLE');
  const onlyWaits = isCooldown(blocked.reason);
  return notice(
      onlyWaits ? 'info' : 'bad',
      waiting &&
          h('p', null,
            t('package.waiting',
              {name: waiting.name, served: shortName(waiting.served), newest: shortName(waiting.newest)})),
      h('p', null, h('strong', null, t(onlyWaits ? 'held back' : 'blocked')),
        `: ${reasonText(blocked.reason)}. `,
        blocked.until ? t('blocked.until', {when: when(blocked.until), date: dateTime(blocked.until)}) :
                        t(isVulnerable ? 'blocked.by advisory' : 'blocked.forever')),
      allow && !isVulnerable &&
          (onlyWaits ? action(t('allow'), allow) :
                       h('a', {class: 'button', href: '/console/policy/blocks'}, t('package.to blocks'))));
}

const digests = (checksums) =>
    Object.entries(checksums)
        .sort(([a], [b]) => b.length - a.length || (a < b ? 1 : -1))
        .map(
            ([kind, value]) =>
                h('div', {class: 'digest'}, h('dt', null, kind), h('dd', null, copyField(value, kind))));

const fileRow = (repository, file, title) =>
    row(h('details', null,
          h('summary', null, title, ' ', h('small', null, size(file.size)),
            file.blocked && [' ', blockedTag(file.blocked)]),
          h('p', {class: 'quiet'}, file.path), h('dl', null, digests(file.checksums))),
        h('a', {
          class: 'button quiet',
          href: downloadUrl(repository, file.path),
          download: file.name,
          'aria-label': `${t('download')}: ${file.name}`
        },
          icon('download')));

// Files without a version can have the same name, so they show their paths.
const filesCard = (repository, {files, version}) => card(
    t('files'),
    files ? h('ul', {class: 'rows files'},
              files.map((file) => fileRow(repository, file, version ? file.name : file.path))) :
            h('p', {class: 'quiet'}, t('package.not cached')));

const isStored = (version) => 'size' in version;

// The page of a version that a proxy has not cached is almost empty, so a cached version goes first.
function firstShown({versions, latest}) {
  const usable = versions.filter((v) => isStored(v) && !v.blocked && !v.incomplete && v.state !== 'yanked');
  const release = usable.find((v) => v.version === latest) ?? usable.find((v) => !v.version.includes('-'));
  return release?.version ?? (latest || versions[0].version);
}

// The highest versions and the highest cached ones, and always the latest and the shown one. A link leads
// to the table of all versions.
function versionsCard(repository, about, shown) {
  const cached = about.versions.every(isStored) ? [] : about.versions.filter(isStored);
  const line = (v) => row(
      h('a',
        {href: packageUrl(repository, about.title, v.version), 'aria-current': v.version === shown && 'true'},
        shortName(v.version) || t('no version')),
      v.version === about.latest && about.versions.length > 1 && tag(t('package.latest'), 'info'),
      cached.length > 0 && isStored(v) && tag(t('package.cached'), 'good'),
      v.tags?.filter((text) => text !== 'latest').map((text) => tag(text)), stateTag(v), briefFindingTags(v),
      time(v.published));
  const always = [shown, about.latest, ...cached.slice(0, VERSIONS_AT_FIRST).map((v) => v.version)];
  const first = about.versions.filter((v, i) => i < VERSIONS_AT_FIRST || always.includes(v.version));
  const list = h('ul', {class: 'rows versions'}, first.map(line));
  const all = about.versions.length > 1 &&
      linkButton(t('package.all versions'), versionsUrl(repository, about.title), {kind: 'quiet'});
  return card(
      {
        title: [t('versions'), ' ', tag(number(about.versions.length))],
        lead: about.hasMore && t('older versions'),
        actions: all
      },
      list);
}

// A dependency may be in another repository, so the link searches for it.
function dependenciesCard(format, {dependencies}) {
  const line = ({name, versions}) =>
      row(h('a', {href: `/console/search?${new URLSearchParams({q: `"${name}"`, type: format})}`}, name),
          h('span', {class: 'quiet'}, versions));
  return dependencies &&
      card({title: [t('dependencies'), ' ', tag(number(dependencies.length))]},
           dependencies.length > 0 && h('ul', {class: 'rows dependencies'}, dependencies.map(line)));
}

async function packageParts(repository, about, version) {
  const text = version.readme ?? about.readme;
  const source = version.links?.source ?? version.links?.homepage;
  const lists = [dependenciesCard(formatOf(about.type), version), filesCard(about.repository, version)];
  const versions = versionsCard(repository, about, version.version);
  return text ?
      {main: card(null, await readme(text, {type: version.readme_type, source})), side: [versions, lists]} :
      {main: lists, side: versions};
}

// If `version` is a tag or a tag's newest target, this tells what clients get instead. The page works without
// it.
async function waitingTarget(repository, name, version) {
  const query = new URLSearchParams({repository, package: `${name}@${version}`});
  const {waiting} = await get(`/explain?${query}`).catch(() => ({}));
  return [waiting?.name, waiting?.newest].includes(version) && waiting;
}

export async function packagePage([repository, name], query, reader) {
  const base = `/repositories/${encodeURIComponent(repository)}/packages/${encodePath(name)}`;
  const above = [[t('repositories'), '/console/repositories'], [repository, repositoryUrl(repository)]];
  const all = await get(base).catch((error) => error);
  if (all instanceof Error) return packageElsewhere(all, repository, name, query.get('version'));
  all.latest ??= '';  // files without a version have no latest one
  if (query.get('view') === 'versions' && !all.images?.length) {
    return screen(
        {
          title: all.title,
          above: [...above, [all.title, packageUrl(repository, all.title)]],
          badge: formatBadge(all.type, 'large')
        },
        await versionsTable({repository, about: all, reader}));
  }
  const shown = query.get('version') ?? firstShown(all);
  const {versions: [listed], images: [image] = [], repository: member, actions, title} =
      await get(`${base}?version=${encodeURIComponent(shown)}`);
  const about = {...all, repository: member, actions, title};  // a group's versions can be in several members
  const version = {...listed, ...(image && imageFacts(image))};
  const allowVersion = () => allowDialog(reader, {subject: name, version: shown, repo: member});
  const isHosted = about.type === formatOf(about.type);
  const allowFinding = reader.may('api_cooldown_permissions', 'write') &&
      ((advisory, isOfContents) =>
           (isOfContents ? allowContents(reader, advisory, formatOf(about.type)) :
                           allowDialog(reader, {subject: advisory, repo: member})));
  const startsWithTags = image && !query.has('version');
  query.set('version', shown);
  const {main, side} =
      await (image ? imageParts(repository, about, image, query) : packageParts(repository, about, version));
  const running = image && await runningCard(member, about.name, shown, reader);
  const explain = !reader.me.anonymous &&
      h('a', {href: `/console/explain?${new URLSearchParams({repository, package: name})}`},
        t('explain link'));
  const waiting = version.blocked && !isHosted && explain && await waitingTarget(repository, name, shown);
  const isInstallable = !version.blocked || waiting?.name === shown;
  const newer = !image && about.latest && listed.version !== about.latest &&
      h('a', {class: 'tag info', href: packageUrl(repository, about.title, about.latest)},
        t('package.latest is', {version: shortName(about.latest)}));
  if (image && !startsWithTags) above.push([t('tags.all'), packageUrl(repository, about.title)]);
  const ofVersion = {
    beside: [
      h('span', {class: 'version shown'}, shortName(version.version)), manifestKindTag(version),
      stateTag(version), newer
    ],
    actions: versionActions(repository, about, version, reader),
  };
  return screen(
      {
        title: about.title,
        above,
        badge: formatBadge(about.type, 'large'),
        lead: version.summary ?? about.summary,
        ...(!startsWithTags && ofVersion),
      },
      startsWithTags && await tagsCard({repository, about: all, reader}),
      startsWithTags &&
          h('div', {class: 'card-head'}, h('h2', {class: 'chips'}, about.title, ofVersion.beside),
            buttons(ofVersion.actions)),
      warning(version, waiting, reader.may('api_cooldown_permissions', 'write') && allowVersion),
      h('div', {class: 'columns package'},
        isInstallable && version.install?.length > 0 ?
            card({title: t('install'), actions: explain}, command(version.install.join('\n'))) :
            h('p', null, explain),
        h('aside', {'aria-label': t('package.about')}, aboutCard(repository, about, version), side),
        h('div', null, findingsCard(version, allowFinding, isHosted), running, main)));
}
