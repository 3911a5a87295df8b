// SPDX-License-Identifier: Apache-2.0
// A package: how to install it, its versions and files, why a version is blocked, and its readme.
import {call, encodePath, get} from './api.js';
import {
  action,
  downloadUrl,
  packageUrl,
  path,
  repositoryUrl,
  row,
  rows,
  section,
  tag,
  time,
} from './components.js';
import {h} from './dom.js';
import {readme} from './readme.js';
import {dateTime, number, size, t, translated, when} from './texts.js';
import {command} from './ui/copy.js';

// Why a version is blocked, for people; a list's own reason stays as it is.
export const reasonText = (code) => translated(`reason.${code}`) ?? code;

const state = ({blocked, state: mark, reason}) =>
    blocked ? tag(t('blocked'), 'bad', reasonText(blocked.reason)) : mark && tag(t(mark), 'warn', reason);

function notice({blocked, state: mark, reason}, release) {
  if (!blocked) return mark && h('p', {class: 'notice'}, h('strong', null, t(mark)), reason && `: ${reason}`);
  return h(
      'div',
      {class: 'notice bad'},
      h(
          'p',
          null,
          h('strong', null, t('blocked')),
          `: ${reasonText(blocked.reason)}. `,
          blocked.until ? t('blocked.until', {when: when(blocked.until), date: dateTime(blocked.until)}) :
                          t('blocked.forever'),
          ),
      release && action(t('release'), release),
  );
}

const digests = (checksums) =>
    Object.entries(checksums)
        .sort(([a], [b]) => b.length - a.length || (a < b ? 1 : -1))
        .map(
            ([kind, value]) =>
                h('div', {class: 'digest'}, h('dt', null, kind), h('dd', null, h('code', null, value))),
        );

const explainUrl = (repository, name) =>
    `/console/explain?${new URLSearchParams({repository, package: name})}`;

const detail = (repository, version, release) =>
    [notice(version, release),
     !version.blocked && version.install?.length > 0 &&
         section(t('install'), command(version.install.join('\n'))),
     version.files &&
         section(
             t('files'),
             version.files.map(
                 (f) => h(
                     'details',
                     null,
                     h('summary', null, f.name, ' ', h('span', {class: 'quiet'}, size(f.size))),
                     h('p', null,
                       h('a', {href: downloadUrl(repository, f.path), download: f.name}, t('download'))),
                     h('dl', null, digests(f.checksums)),
                     ),
                 ),
             ),
];

const versionList = (repository, name, versions, shown) => section(
    t('versions'),
    h(
        'ul',
        {class: 'rows versions'},
        versions.map(
            (v) => row(
                h(
                    'a',
                    {
                      href: packageUrl(repository, name, v.version),
                      'aria-current': v.version === shown && 'true'
                    },
                    v.version || t('no version'),
                    ),
                state(v),
                v.tags?.map((text) => tag(text)),
                h('span', {class: 'quiet'}, time(v.published), v.by && ` ${t('by', {name: v.by})}`,
                  v.downloads > 0 && ` · ${t('n downloads', {n: number(v.downloads)})}`),
                ),
            ),
        ),
);

// A dependency may be in another repository, so the link searches for it.
const dependencyRow = ({name, versions}) =>
    row(h('a', {href: `/console/search?${new URLSearchParams({q: `"${name}"`})}`}, name),
        h('span', {class: 'quiet'}, versions));

export async function packagePage([repository, name], query, reader) {
  const base = `/repositories/${encodeURIComponent(repository)}/packages/${encodePath(name)}`;
  const about = await get(base);
  const usable = about.versions.filter((v) => !v.blocked && !v.state);
  const allowed = usable.find((v) => v.tags?.includes('latest')) ?? usable[0] ?? about.versions[0];
  const shown = query.get('version') ?? allowed.version;
  const version = (await get(`${base}?version=${encodeURIComponent(shown)}`)).versions[0];
  const markdown = version.readme ?? about.readme;
  const article = markdown && await readme(markdown);
  async function release() {
    await call('POST', `/repositories/${encodeURIComponent(about.repository)}/cooldown/unblock`, {
      artifact: name,
      version: shown,
    });
    await reader.reload();
  }
  return {
    title: name,
    content: [
      path(t('path'), [t('repositories'), '/console/repositories'], [repository, repositoryUrl(repository)]),
      h('h1', null, name, ' ', h('span', {class: 'version'}, shown), ' ', state(version)),
      about.summary && h('p', {class: 'summary'}, about.summary),
      h(
          'div',
          {class: 'columns'},
          h(
              'div',
              null,
              detail(about.repository, version, reader.may('api_cooldown_permissions', 'write') && release),
              article,
              ),
          h('aside', null, versionList(repository, name, about.versions, shown),
            about.hasMore && h('p', {class: 'quiet'}, t('older versions')),
            version.dependencies &&
                section(
                    t('dependencies'), rows(version.dependencies.map(dependencyRow), t('none.dependencies'))),
            h('p', null, h('a', {href: explainUrl(repository, name)}, t('explain link')))),
          ),
    ],
  };
}
