// SPDX-License-Identifier: Apache-2.0
// Users, roles as a grid of permissions, and the providers with which people sign in.
import {tokenRows} from './account.js';
import {call, encodePath, get} from './api.js';
import {
  action,
  below,
  buttons,
  carefully,
  endless,
  filtered,
  menuTabs,
  page,
  row,
  rows,
  section,
  table,
  tag,
  tell
} from './components.js';
import {h} from './dom.js';
import {form, formDialog} from './form.js';
import {t, translated} from './texts.js';

const userUrl = (name) => `/console/users/${encodeURIComponent(name)}`;
const roleUrl = (name) => `/console/roles/${encodeURIComponent(name)}`;
const userApi = (name) => `/users/${encodeURIComponent(name)}`;
const roleApi = (name) => `/roles/${encodePath(name)}`;  // a provider's role is "default/PROVIDER"

const head = (reader) => menuTabs('people', reader);

// What users can have; "anonymous" is for everybody.
const roleNames = async (reader) =>
    (reader.may('api_role_permissions', 'read') ?
         (await get('/roles?size=100')).items.map((r) => r.name).filter((name) => name !== 'anonymous') :
         []);

// --- users ---

const newUser = async (reader) => formDialog(
    t('new user'),
    [
      {name: 'name', type: 'text', required: true, attributes: {autocomplete: 'off'}},
      {name: 'email', type: 'text'},
      {name: 'pass', type: 'password', required: true},
      {name: 'must_change_password', type: 'switch', default: false},
      {name: 'roles', type: 'checks', values: await roleNames(reader)},
    ],
    async ({name, ...user}) => {
      await call('PUT', userApi(name), user);
      await reader.go(userUrl(name));
    });

const userRow = (u) =>
    row(h('a', {href: userUrl(u.name)}, u.name), !u.enabled && tag(t('locked'), 'bad'),
        u.type !== 'plain' && tag(u.type), h('span', {class: 'quiet'}, u.email));

export async function users(_, query, reader) {
  return page(
      t('people'), head(reader),
      reader.may('api_user_permissions', 'create') && buttons(action(t('new user'), () => newUser(reader))),
      await filtered(
          t('filter.users'),
          (text) => endless(
              (last, n) => get(`/users?size=100&page=${n}&q=${encodeURIComponent(text)}`), userRow,
              t('none.users'))));
}

const setPassword = (name) =>
    formDialog(t('set password'), [{name: 'new_pass', type: 'password', required: true}], async (value) => {
      await call('POST', `${userApi(name)}/password`, value);
      tell(t('password changed'));
    }, t('save'));

function accessButtons(name, about, reader) {
  const may = (what) => reader.may('api_user_permissions', what);
  const send = (method, path) => () => reader.send(method, path);
  const hasPassword = may('change_password') && about.type === 'plain';
  return buttons(
      may('enable') &&
          action(
              about.enabled ? t('lock') : t('unlock'),
              send('POST', `${userApi(name)}/${about.enabled ? 'disable' : 'enable'}`)),
      hasPassword && action(t('set password'), () => setPassword(name)),
      hasPassword &&
          carefully(
              t('remove second factor'), t('ask.second factor', {name}),
              send('DELETE', `${userApi(name)}/mfa`)),
      may('update') &&
          carefully(
              t('end all'), t('ask.end all', {name}),
              send('POST', `/admin/revoke-user/${encodeURIComponent(name)}`)),
      may('delete') && carefully(t('delete user'), t('ask.delete', {name}), async () => {
        await call('DELETE', userApi(name));
        await reader.go('/console/users');
      }, {kind: 'bad'}));
}

export async function user([name], query, reader) {
  const [about, {tokens}, roles] =
      await Promise.all([get(userApi(name)), get(`${userApi(name)}/tokens`), roleNames(reader)]);
  return below(
      [t('users'), '/console/users'], [name, ' ', !about.enabled && tag(t('locked'), 'bad')],
      reader.may('api_user_permissions', 'update') && form({
        fields: [
          {name: 'email', type: 'text'},
          {name: 'roles', type: 'checks', values: [...new Set([...roles, ...about.roles])]}
        ],
        value: {email: about.email, roles: about.roles},
        submit: (value) => reader.send('PUT', userApi(name), {email: null, ...value}),
      }),
      section(t('access'), accessButtons(name, about, reader)),
      section(t('tokens'), tokenRows(tokens, `${userApi(name)}/tokens`, reader)));
}

// --- roles ---

const newRole = (reader) =>
    formDialog(t('new role'), [{name: 'name', type: 'text', required: true}], async ({name}) => {
      await call('PUT', roleApi(name), {permissions: {}});
      await reader.go(roleUrl(name));
    });

const nameOf = (key) => (key === '*' ? t('all repositories') : translated(`domain.${key}`) ?? key);
const summary = ([key, actions]) =>
    `${nameOf(key)}: ${Array.isArray(actions) ? actions.map((a) => t(`may.${a}`)).join(', ') : '…'}`;

export async function roles(_, query, reader) {
  return page(
      t('people'), head(reader),
      reader.may('api_role_permissions', 'create') && buttons(action(t('new role'), () => newRole(reader))),
      await filtered(
          t('filter.roles'),
          (text) => endless(
              (last, n) => get(`/roles?size=100&page=${n}&q=${encodeURIComponent(text)}`),
              (r) =>
                  row(h('a', {href: roleUrl(r.name)}, r.name),
                      h('span', {class: 'quiet'},
                        Object.entries(r.permissions).slice(0, 4).map(summary).join(' · '))),
              t('none.roles'))));
}

// A grid of checkboxes that change `permissions`. `lines`: [key, actions that exist]. "*" stands for all
// actions.
function grid(label, columns, lines, permissions) {
  const has = (key, what) => permissions[key]?.includes(what) || permissions[key]?.includes('*');
  const box = (key, exist, what) => h('input', {
    type: 'checkbox',
    'aria-label': `${nameOf(key)}: ${t(`may.${what}`)}`,
    checked: has(key, what),
    onchange: (event) => {
      const given = exist.filter((one) => (one === what ? event.target.checked : has(key, one)));
      if (given.length)
        permissions[key] = given;
      else
        delete permissions[key];
    },
  });
  return table(
      label, ['', ...columns.map((what) => t(`may.${what}`))],
      lines.map(
          ([
            key, exist
          ]) => [nameOf(key), ...columns.map((what) => exist.includes(what) && box(key, exist, what))]));
}

const REPOSITORY = ['read', 'write', 'delete'];

// The grid of repositories, and a field that adds a line to it.
async function repositoryGrid(permissions) {
  const {items} = await get('/repositories?size=100');
  const keys = new Set([
    '*',
    ...Object.keys(permissions)
        .filter((key) => Array.isArray(permissions[key]) && !translated(`domain.${key}`))
  ]);
  const place = h('div');
  const show = () => place.replaceChildren(
      grid(t('repositories'), REPOSITORY, [...keys].map((key) => [key, REPOSITORY]), permissions));
  const add = h('input', {
    id: 'repository',
    list: 'known',
    onchange: () => {
      if (add.value.trim()) keys.add(add.value.trim());
      add.value = '';
      show();
    }
  });
  show();
  return [
    place,
    h('div', {class: 'field'},
      h('label',
        { for: 'repository'
        },
        t('add repository')),
      add, h('datalist', {id: 'known'}, items.map((r) => h('option', {value: r.name}))))
  ];
}

export async function role([name], query, reader) {
  const about = await get(roleApi(name));
  const {permissions} = about;
  const may = (what) => reader.may('api_role_permissions', what);
  const domains = Object.entries(reader.me.permissions).filter(([, actions]) => Array.isArray(actions));
  const columns = [...new Set(domains.flatMap(([, actions]) => actions))];
  return below(
      [t('roles'), '/console/roles'], [name, ' ', !about.enabled && tag(t('disabled'), 'warn')],
      permissions['*']?.includes('*') && h('p', {class: 'notice'}, t('grants all')),
      section(t('repositories'), await repositoryGrid(permissions)),
      section(t('administration'), grid(t('administration'), columns, domains, permissions)),
      buttons(
          may('update') &&
              action(t('save'), () => reader.send('PUT', roleApi(name), {permissions}), {kind: 'first'}),
          may('enable') &&
              action(
                  about.enabled ? t('disable') : t('enable'),
                  () => reader.send('POST', `${roleApi(name)}/${about.enabled ? 'disable' : 'enable'}`)),
          may('delete') && carefully(t('delete'), t('ask.delete', {name}), async () => {
            await call('DELETE', roleApi(name));
            await reader.go('/console/roles');
          }, {kind: 'bad'})));
}

// --- providers: docs/guide/sso.md ---

const providerFields = (type, names) =>
    [...(type === 'keycloak' ?
             [{name: 'url', type: 'url', required: true}, {name: 'realm', type: 'text', required: true}] :
             [{name: 'issuer', type: 'url', required: true}]),
     {name: 'client-id', type: 'text', required: true},
     {name: 'client-secret', type: 'password'},
     {name: 'redirect-uri', type: 'url', required: true, default: `${location.origin}/console/callback`},
     {name: 'default-role', type: 'word', values: names},
     {name: 'group-roles', type: 'object'},
     {name: 'allowed-groups', type: 'list'},
     {name: 'groups-claim', type: 'text', default: 'groups'},
     {name: 'username-claim', type: 'text', default: 'preferred_username'},
     {name: 'scope', type: 'text', default: 'openid profile email'},
];

export async function providers(_, query, reader) {
  const {providers: all} = await get('/auth-providers');
  const admin = reader.may('api_admin_permissions', 'admin');
  const free = ['oidc', 'okta', 'keycloak', 'ldap'].filter((type) => !all.some((p) => p.type === type));
  return page(
      t('people'), head(reader),
      rows(all.map(
          (p) => row(
              p.type === 'local' || !admin ? p.type : h('a', {href: `/console/providers/${p.type}`}, p.type),
              !p.enabled && tag(t('disabled'), 'warn'),
              h('span', {class: 'quiet'},
                p.type === 'local' ? t('local provider') :
                                     p.config.issuer ?? [p.config.url].flat().join(', '))))),
      admin && free.length > 0 &&
          section(
              t('add provider'),
              buttons(
                  free.map((type) => h('a', {class: 'button', href: `/console/providers/${type}`}, type)))));
}

export async function provider([type], query, reader) {
  const known = (await get('/auth-providers')).providers.find((p) => p.type === type);
  const path = `/auth-providers/${known?.id}`;
  const done = () => reader.go('/console/providers');
  return below(
      [t('providers'), '/console/providers'], type, form({
        fields: providerFields(type, await roleNames(reader)),
        value: known?.config,
        submit: async (config) => {
          const {warning} = known ? await call('PUT', `${path}/config`, config) :
                                    await call('POST', '/auth-providers', {type, config});
          tell(warning ?? t('saved'), warning ? 'bad' : '');
          await done();
        },
      }),
      known &&
          buttons(
              action(
                  known.enabled ? t('disable') : t('enable'),
                  () => reader.send('PUT', `${path}/toggle`, {enabled: !known.enabled})),
              carefully(t('delete'), t('ask.delete', {name: type}), async () => {
                await call('DELETE', path);
                await done();
              }, {kind: 'bad'})));
}
