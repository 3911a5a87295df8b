// SPDX-License-Identifier: Apache-2.0
// Repositories: the list, their packages and files, uploads, and the form of their configuration.
import {call, get, upload} from './api.js';
import {
  action,
  carefully,
  downloadUrl,
  endless,
  filesUrl,
  filtered,
  packageUrl,
  page,
  path,
  repositoryUrl,
  row,
  tabs,
  tag,
  tell,
  time,
} from './components.js';
import {h} from './dom.js';
import {form} from './form.js';
import {setup} from './help.js';
import {size, t} from './texts.js';

const api = (name) => `/repositories/${encodeURIComponent(name)}`;
const isHosted = (type) => !/-(proxy|group)$/.test(type);

export async function repositories(_, query, reader) {
  return page(
      t('repositories'),
      reader.may('api_repository_permissions', 'create') &&
          h(
              'p',
              {class: 'buttons'},
              h('a', {class: 'button', href: '/console/new-repository'}, t('new repository')),
              ),
      await filtered(
          t('filter.repositories'),
          (text) => endless(
              (last, n) => get(`/repositories?size=100&page=${n}&q=${encodeURIComponent(text)}`),
              (r) => row(h('a', {href: repositoryUrl(r.name)}, r.name), tag(r.type)),
              t('none.repositories'),
              ),
          ({type}) => type.startsWith('repository_'),
          ),
  );
}

// The repository's name, and the ways to look into it.
function head(name, repo, reader) {
  return [
    path(t('path'), [t('repositories'), '/console/repositories']),
    h('h1', null, name, ' ', tag(repo.type)),
    repo.description && h('p', null, repo.description),
    tabs(
        name,
        [t('packages'), repositoryUrl(name)],
        [t('files'), filesUrl(name), location.pathname.startsWith(filesUrl(name))],
        [t('set up'), `${repositoryUrl(name)}/setup`],
        reader.may('api_repository_permissions', 'update') &&
            reader.may('api_repository_permissions', 'read') &&
            [
              t('settings'),
              `${repositoryUrl(name)}/settings`,
            ],
        ),
  ];
}

export async function repository([name], query, reader) {
  const {repo} = await get(api(name));
  const list = await filtered(
      t('filter.packages'),
      (text) => endless(
          (last) => get(
              `${api(name)}/packages?limit=${last ? 1000 : 100}&prefix=${encodeURIComponent(text)}&after=${
                  encodeURIComponent(last?.name ?? '')}`,
              ),
          (p) => row(
              h('a', {href: packageUrl(name, p.name)}, p.name),
              h('span', {class: 'version'}, p.latest),
              time(p.updated),
              ),
          t('none.packages'),
          ),
      ({data}) => [name, ...repo.members ?? []].includes(data.repository),
  );
  return {title: name, content: [head(name, repo, reader), list]};
}

export async function repositorySetup([name], query, reader) {
  const {repo} = await get(api(name));
  return {title: name, content: [head(name, repo, reader), await setup(name)]};
}

// --- files ---

// A button and the whole screen take files; a folder's content is uploaded one after the other.
function uploader(name, folder, reload) {
  const list = h('ul', {class: 'rows'});
  async function send(files) {
    let failed = false;
    for (const file of files) {
      const bar = h('progress', {max: 1, value: 0, 'aria-label': file.name});
      const line = row(file.name, bar);
      list.append(line);
      try {
        await upload(name, `${folder ? `${folder}/` : ''}${file.name}`, file, (part) => {
          bar.value = part;
        });
        line.remove();
      } catch (e) {
        failed = true;
        bar.replaceWith(h('span', {class: 'error', role: 'alert'}, e.message));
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
    onchange: () => send([...input.files]),
  });
  return h(
    'div',
    {
      class: 'drop',
      ondragover: (event) => event.preventDefault(),
      ondrop: (event) => {
    event.preventDefault();
    send([...event.dataTransfer.files]);
      },
    },
    input,
    h('label', { class: 'button', for: 'upload' }, t('upload')),
    ' ',
    h('span', { class: 'quiet' }, t('drop')),
    list,
  );
}

// Deletes what is hosted here, or forgets what a proxy has cached.
function remover(name, repo, reader) {
    if (!reader.may('api_repository_permissions', 'delete') || !reader.mayRepo(name, 'delete') ||
        repo.type.endsWith('-group'))
      return () => null;
    const cached = repo.type.endsWith('-proxy');
    const [label, question] = cached ? [t('forget'), 'ask.forget'] : [t('delete'), 'ask.delete'];
    return (item) => carefully(
               label,
               t(question, {name: item.path}),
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
        (item) => item.type === 'directory' ?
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
    return {
      title: at || name,
      content: [
        head(name, repo, reader),
        at &&
            path(
                t('folder'),
                [name, filesUrl(name)],
                ...steps.map((step, i) => [step, filesUrl(name, steps.slice(0, i + 1).join('/'))]),
                ),
        isHosted(repo.type) && reader.mayRepo(name, 'write') && uploader(name, at, reader.reload),
        list.element,
      ],
    };
}

// --- configuration ---

const remoteFields = [
  { name: 'url', type: 'url', required: true },
  { name: 'username', type: 'text' },
  { name: 'password', type: 'password' },
  { name: 'token', type: 'password' },
  { name: 'priority', type: 'number' },
];

const tester = (read) =>
  action(
    t('test'),
    async () => {
    const {warnings} = await call('POST', '/remotes/test', {remotes: [read()]});
    tell(warnings.join('\n') || t('reachable'), warnings.length ? 'bad' : '');
    },
    { kind: 'quiet' },
  );

// Adds to the server's fields what it does not know: the choices that there are now.
async function fieldsOf(type, name, reader) {
    const {fields, format} = await get(`/repository-types/${type}`);
    const choices = {
      storage: async () => ({
        type: 'word',
        values: reader.may('api_alias_permissions', 'read') ? (await get('/storages')).map((s) => s.name) :
                                                              ['default'],
      }),
      members: async () => ({
        type: 'list',
        values: (await get(`/repositories?size=100&type=${format}`))
                    .items.map((r) => r.name)
                    .filter((r) => r !== name),
      }),
      remotes: async () => ({type: 'items', fields: remoteFields, one: t('upstream'), extra: tester}),
    };
    return Promise.all(fields.map(async (field) => ({...field, ...(await choices[field.type]?.())})));
}

async function save(name, repo) {
    const answer = await call('PUT', api(name), {repo});
    answer.warnings?.forEach((warning) => tell(warning, 'bad'));
    tell(t('saved'));
}

export async function newRepository(_, query, reader) {
    const {types} = await get('/repository-types');
    const type = types.includes(query.get('type')) ? query.get('type') : 'file';
    const select = h(
        'select',
        {id: 'type', onchange: () => reader.go(`/console/new-repository?type=${select.value}`)},
        ['', '-proxy', '-group'].map(
            (kind) => h(
                'optgroup',
                {label: t(`kind${kind}`)},
                types.filter((one) => (kind ? one.endsWith(kind) : isHosted(one)))
                    .map((one) => h('option', {selected: one === type}, one)),
                ),
            ),
    );
    const fields = [
      {name: 'name', type: 'text', required: true, attributes: {autofocus: true}},
      ...(await fieldsOf(type, '', reader)),
    ];
    return page(
        t('new repository'),
        h(
            'div',
            {class: 'field'},
            h('label',
              { for: 'type'
              },
              t('field.type')),
            select,
            h('small', null, t('help.type')),
            ),
        form({
          fields,
          label: t('create'),
          submit: async ({name, ...repo}) => {
            await save(name, {type, ...repo});
            await reader.go(repositoryUrl(name));
          },
        }),
    );
}

export async function repositorySettings([name], query, reader) {
    const {repo} = await get(api(name));
    return {
      title: name,
      content: [
        head(name, repo, reader),
        form({
          fields: await fieldsOf(repo.type, name, reader),
          value: repo,
          submit: async (value) => {
            await save(name, value);
            await reader.reload();
          },
          buttons: reader.may('api_repository_permissions', 'delete') &&
              carefully(
                       t('delete repository'),
                       t('ask.delete', {name}),
                       async () => {
                         await call('DELETE', api(name));
                         await reader.go('/console/repositories');
                       },
                       {kind: 'bad'},
                       ),
        }),
      ],
    };
}
