// SPDX-License-Identifier: Apache-2.0
// The tab with a repository's files: folders, downloads, uploads and deletion.
import {call, get} from '../../api.js';
import {carefully, downloadUrl, endless, filesUrl, path, row, tag, time} from '../../components.js';
import {h} from '../../dom.js';
import {number, size, t} from '../../texts.js';
import {kindOf} from '../../ui/formats.js';
import {keepingText} from '../deletions/keeping.js';
import {deletionHeaders, offerUndo} from '../deletions/undo.js';
import {repositoryApi as api, repositoryScreen} from '../repositories/frame.js';

import {uploader} from './upload.js';

// Deletes what is hosted here, or forgets what a proxy has cached.
/** @type {(name: string, repo: Json, reader: Reader) => (item: Json) => Content} */
function remover(name, repo, reader) {
  if (!reader.may('api_repository_permissions', 'delete') || !reader.mayRepo(name, 'delete') ||
      repo.type.endsWith('-group'))
    return () => null;
  const cached = repo.type.endsWith('-proxy');
  const label = t(cached ? 'forget' : 'delete');
  async function question(/** @type {Json} */ item) {
    if (item.type !== 'directory') return t('deletion.ask', {name: item.path});
    const {file_count: count, file_count_exact: isExact} =
        await get(`${api(name)}/tree?limit=1&count=true&path=${encodeURIComponent(item.path)}`);
    const amount = t(count === 1 ? 'one file' : 'n files', {n: `${number(count)}${isExact ? '' : '+'}`});
    return t('ask.delete folder', {name: item.path, files: amount});
  }
  async function ask(/** @type {Json} */ item) {
    if (cached) return t('ask.forget', {name: item.path});
    return `${await question(item)} ${await keepingText(repo, reader)}`;
  }
  async function forget(/** @type {Json} */ item) {
    const tree = item.type === 'directory';
    await call('DELETE', `${api(name)}/cache?path=${encodeURIComponent(item.path)}&tree=${tree}`);
    await reader.reload();
  }
  async function remove(/** @type {Json} */ item) {
    const headers = deletionHeaders();
    const route = item.type === 'directory' ? 'packages' : 'artifacts';
    await call('DELETE', `${api(name)}/${route}`, {path: item.path}, headers);
    await reader.reload();
    await offerUndo(t('deletion.done', {name: item.path}), headers, reader);
  }
  const run = cached ? forget : remove;
  // Versions consist of internal files, so people delete those on the page of the package.
  return (item) => item.internal && !cached ?
      tag(t('internal'), '', t('about internal')) :
      carefully(label, () => ask(item), () => run(item), {kind: 'quiet', name: `${label}: ${item.name}`});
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
      list.element,
  );
}
