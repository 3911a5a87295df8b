// SPDX-License-Identifier: Apache-2.0
// Repositories: the list, and the form of their configuration.
import {call, create, get} from './api.js';
import {action, carefully, endless, filtered, page, repositoryUrl, row, tag, tell} from './components.js';
import {h} from './dom.js';
import {form} from './form.js';
import {setup} from './help.js';
import {repositoryScreen} from './screens/repositories/frame.js';
import {t} from './texts.js';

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

export async function repositorySetup([name], query, reader) {
  const {repo} = await get(api(name));
  return repositoryScreen(name, repo, reader, await setup(name));
}

// --- configuration ---

const remoteFields = [
  {name: 'url', type: 'url', required: true},
  {name: 'username', type: 'text'},
  {name: 'password', type: 'password'},
  {name: 'token', type: 'password'},
  {name: 'priority', type: 'number'},
];

const tester = (read) => action(
    t('test'),
    async () => {
      const {warnings} = await call('POST', '/remotes/test', {remotes: [read()]});
      tell(warnings.join('\n') || t('reachable'), warnings.length ? 'bad' : '');
    },
    {kind: 'quiet'},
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

async function save(name, repo, isNew) {
  const answer = await (isNew ? create(api(name), {repo}) : call('PUT', api(name), {repo}));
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
          h('label', {'for': 'type'}, t('field.type')),
          select,
          h('small', null, t('help.type')),
          ),
      form({
        fields,
        label: t('create'),
        submit: async ({name, ...repo}) => {
          await save(name, {type, ...repo}, true);
          await reader.go(repositoryUrl(name));
        },
      }),
  );
}

export async function repositorySettings([name], query, reader) {
  const {repo} = await get(api(name));
  return repositoryScreen(
      name,
      repo,
      reader,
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
  );
}
