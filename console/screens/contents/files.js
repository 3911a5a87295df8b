// SPDX-License-Identifier: Apache-2.0
// The tab with a repository's files: folders, downloads, uploads and deletion.
import {call, get} from '../../api.js';
import {
  carefully,
  downloadUrl,
  endless,
  filesUrl,
  path,
  repositoryUrl,
  row,
  tag,
  time
} from '../../components.js';
import {h} from '../../dom.js';
import {number, size, t} from '../../texts.js';
import {kindOf} from '../../ui/formats.js';
import {repositoryApi as api, repositoryScreen} from '../repositories/frame.js';

import {uploader} from './upload.js';

/** A time of zero keeps nothing. @type {(repo: Json) => boolean} */
const keepsDeleted = (repo) => /[1-9]/.test(repo.keep_deleted ?? '');

// Deletes what is hosted here, or forgets what a proxy has cached.
/** @type {(name: string, repo: Json, reader: Reader) => (item: Json) => Content} */
function remover(name, repo, reader) {
  if (!reader.may('api_repository_permissions', 'delete') || !reader.mayRepo(name, 'delete') ||
      repo.type.endsWith('-group'))
    return () => null;
  const cached = repo.type.endsWith('-proxy');
  const deletion = keepsDeleted(repo) ? 'deleted.ask' : 'ask.delete';
  const [label, question] = cached ? [t('forget'), 'ask.forget'] : [t('delete'), deletion];
  async function ask(/** @type {Json} */ item) {
    const values = {name: item.path, time: repo.keep_deleted};
    if (cached || item.type !== 'directory') return t(question, values);
    const {file_count: count, file_count_exact: isExact} =
        await get(`${api(name)}/tree?limit=1&count=true&path=${encodeURIComponent(item.path)}`);
    const amount = t(count === 1 ? 'one file' : 'n files', {n: `${number(count)}${isExact ? '' : '+'}`});
    return t(`${question} folder`, {...values, files: amount});
  }
  // Versions consist of internal files, so people delete those on the page of the package.
  return (item) => item.internal && !cached ?
      tag(t('internal'), '', t('about internal')) :
      carefully(
             label,
             () => ask(item),
             async () => {
               const tree = item.type === 'directory';
               if (cached)
                 await call(
                     'DELETE', `${api(name)}/cache?path=${encodeURIComponent(item.path)}&tree=${tree}`);
               else
                 await call('DELETE', `${api(name)}/${tree ? 'packages' : 'artifacts'}`, {path: item.path});
               await reader.reload();
             },
             {kind: 'quiet', name: `${label}: ${item.name}`},
      );
}

/** @type {ScreenMaker} */
export async function files([name, folder], query, reader) {
  const at = folder.replace(/\/$/, '');
  const {repo} = await get(api(name));
  const remove = remover(name, repo, reader);
  let marker = '';
  const list = endless(
      async () => {
        const part = await get(
            `${api(name)}/tree?path=${encodeURIComponent(at)}&marker=${encodeURIComponent(marker)}`,
        );
        marker = part.marker;
        return part;
      },
      (/** @type {Json} */ item) => item.type === 'directory' ?
          row(
              h('a', {href: filesUrl(name, item.path)}, `${item.name}/`),
              h('span', {class: 'end'}),
              remove(item),
              ) :
          row(
              h('a', {href: downloadUrl(name, item.path), download: item.name}, item.name),
              h('span', {class: 'version'}, size(item.size)),
              time(item.modified),
              remove(item),
              ),
      t('none.files'),
  );
  await list.first;
  const steps = at ? at.split('/') : [];
  return repositoryScreen(
      name,
      repo,
      reader,
      at &&
          path(
              t('folder'),
              [name, filesUrl(name)],
              ...steps.map((step, i) => [step, filesUrl(name, steps.slice(0, i + 1).join('/'))]),
              ),
      kindOf(repo.type) === 'hosted' && reader.mayRepo(name, 'write') &&
          uploader(name, repo.type, at, reader.reload),
      keepsDeleted(repo) &&
          h('p', null, h('a', {href: `${repositoryUrl(name)}/deleted`}, t('deleted.files'))),
      list.element,
  );
}
