// SPDX-License-Identifier: Apache-2.0
// The tab with a repository's files: folders, downloads, uploads and deletion.
import {call, get, upload} from '../../api.js';
import {
  carefully,
  downloadUrl,
  endless,
  filesUrl,
  path,
  repositoryUrl,
  row,
  tag,
  tell,
  time
} from '../../components.js';
import {h} from '../../dom.js';
import {size, t} from '../../texts.js';
import {kindOf} from '../../ui/formats.js';
import {repositoryApi as api, repositoryScreen} from '../repositories/frame.js';

// A button and the whole screen take files; a folder's content is uploaded one after the other.
/** @type {(name: string, folder: string, reload: () => Promise<void>) => HTMLElement} */
function uploader(name, folder, reload) {
  const list = h('ul', {class: 'rows'});
  /** @param {File[]} files */
  async function send(files) {
    let failed = false;
    for (const file of files) {
      const bar = h('progress', {max: 1, value: 0, 'aria-label': file.name});
      const line = row(file.name, bar);
      list.append(line);
      try {
        await upload(
            name, `${folder ? `${folder}/` : ''}${file.name}`, file, (/** @type {number} */ part) => {
              bar.value = part;
            });
        line.remove();
      } catch (e) {
        failed = true;
        bar.replaceWith(h('span', {class: 'error', role: 'alert'}, /** @type {Error} */ (e).message));
      }
    }
    if (failed) return;
    await reload();
    tell(t('uploaded', {n: files.length}));
  }
  const input = h('input', {
    type: 'file',
    multiple: true,
    id: 'upload',
    class: 'offscreen',
    onchange: () => send([...input.files ?? []]),
  });
  return h(
      'div',
      {
        class: 'drop',
        ondragover: (/** @type {DragEvent} */ event) => event.preventDefault(),
        ondrop: (/** @type {DragEvent} */ event) => {
          event.preventDefault();
          send([...event.dataTransfer?.files ?? []]);
        },
      },
      input,
      h('label', {class: 'button', 'for': 'upload'}, t('upload')),
      ' ',
      h('span', {class: 'quiet'}, t('drop')),
      list,
  );
}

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
  // Versions consist of internal files, so people delete those on the page of the package.
  return (item) => item.internal && !cached ?
      tag(t('internal'), '', t('about internal')) :
      carefully(
             label,
             t(question, {name: item.path, time: repo.keep_deleted}),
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
      kindOf(repo.type) === 'hosted' && reader.mayRepo(name, 'write') && uploader(name, at, reader.reload),
      keepsDeleted(repo) &&
          h('p', null, h('a', {href: `${repositoryUrl(name)}/deleted`}, t('deleted.files'))),
      list.element,
  );
}
