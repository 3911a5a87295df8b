// SPDX-License-Identifier: Apache-2.0
// The reader's own account: password, tokens for clients, second factor, sessions. And signing in.
import {callbackUrl, currentPath, replaceAddress} from './address.js';
import {call, get, signIn} from './api.js';
import {action, buttons, facts, page, row, rows, screen, tag, tell, time} from './components.js';
import {h} from './dom.js';
import {form, formDialog} from './form.js';
import {avatar} from './screens/access/links.js';
import {newToken, tokenTable} from './screens/account/tokens.js';
import {t} from './texts.js';
import {command} from './ui/copy.js';
import {manualLink} from './ui/manual.js';
import {card, grid} from './ui/parts.js';

// --- signing in ---

// The provider sends the browser back to /console/callback. What must survive that is in this tab's storage.
async function leaveFor(provider) {
  const {url, state} =
      await get(`/auth/providers/${provider}/redirect?callback_url=${encodeURIComponent(callbackUrl())}`);
  sessionStorage.setItem(
      'sign-in', JSON.stringify({provider, state, address: currentPath() + location.search}));
  location.assign(url);
}

export async function callback(query) {
  const begun = JSON.parse(sessionStorage.getItem('sign-in') ?? '{}');
  sessionStorage.removeItem('sign-in');
  replaceAddress(begun.address ?? '/console/');
  if (!begun.state || begun.state !== query.get('state')) throw new Error(t('wrong state'));
  if (!query.get('code')) throw new Error(query.get('error_description') ?? query.get('error'));
  const answer =
      {provider: begun.provider, code: query.get('code'), state: begun.state, callback_url: callbackUrl()};
  try {
    await call('POST', '/auth/callback?cookie=true', answer);
  } catch (e) {
    tell(e.message, 'bad');
    throw e;
  }
}

const passwordField = (name, autocomplete) =>
    ({name, type: 'password', required: true, attributes: {autocomplete}});
const codeField = {
  name: 'mfa_code',
  type: 'text',
  required: true,
  attributes: {autocomplete: 'one-time-code', inputmode: 'numeric'}
};

export async function signInScreen(done) {
  const {providers} = await get('/auth/providers');
  const place = h('div');
  // Asks for the one-time password only if the server wants one.
  const ask = (fields, known) => place.replaceChildren(form({
    fields,
    label: t('sign in'),
    query: true,
    submit: async (value) => {
      const {name, password, mfa_code: code} = {...known, ...value};
      try {
        await signIn(name, password, code);
      } catch (e) {
        if (e.status !== 401) throw e;
        if (e.cause !== 'SECOND_FACTOR') throw new Error(t('wrong password'));
        if (code) throw new Error(t('wrong code'));
        ask([codeField], value);
        place.querySelector('input').focus();
        return;
      }
      await done();
    },
  }));
  ask([
    {name: 'name', type: 'text', required: true, attributes: {autocomplete: 'username', autofocus: true}},
    passwordField('password', 'current-password')
  ]);
  return {
    title: t('sign in'),
    content:
        [h('div', {class: 'sign-in'}, h('h1', null, t('sign in')), place,
           providers.filter((p) => p.enabled && !['local', 'ldap'].includes(p.type))
               .map((p) => action(t('sign in with', {name: p.type}), () => leaveFor(p.type))),
           h('details', {class: 'fold'}, h('summary', null, t('first sign-in')),
             h('div', null, h('p', null, t('first sign-in.where')),
               command('cat /var/lib/pantera/admin-password'), h('p', null, t('first sign-in.lost')),
               command('panterad -f /etc/pantera/pantera.yml --reset-admin'))),
           manualLink('docs/README.md', t('manual.title')))]
  };
}

// --- password ---

const passwordForm = (name, done) => form({
  manual: 'docs/guide/roles.md#changing-your-password',
  fields: [passwordField('old_pass', 'current-password'), passwordField('new_pass', 'new-password')],
  label: t('change password'),
  submit: async (value) => {
    await call('POST', `/users/${encodeURIComponent(name)}/password?cookie=true`, {...value, session: true});
    tell(t('password changed'));
    await done();
  },
});

export const mustChange = ({name}, done) =>
    page(t('change password'), h('p', null, t('must change')), passwordForm(name, done));

// --- second factor: every change needs the password again ---

const closing = (reader) => buttons(action(t('close'), () => {
  document.querySelector('dialog').close();
  return reader.reload();
}));

const again = passwordField('password', 'current-password');
const backupCodes =
    (answer,
     reader) => [h('p', null, t('backup codes')), command(answer.backup_codes.join('\n')), closing(reader)];

const enrol = (reader) => formDialog(
    {title: t('second factor'), manual: 'docs/guide/sso.md#two-factor-authentication'},
    [again], async (value) => {
      const {secret, otpauth_url: url} = await call('POST', '/auth/mfa/enrol', value);
      const place =
          h('div', null, form({
              manual: 'docs/guide/sso.md#two-factor-authentication',
              fields: [codeField],
              label: t('continue'),
              submit: async (code) => place.parentElement.replaceChildren(
                  place.parentElement.firstChild,
                  ...backupCodes(await call('POST', '/auth/mfa/confirm?cookie=true', code), reader)),
            }));
      return [
        h('p', null, t('enter secret')), command(secret),
        h('p', null, h('a', {href: url}, t('open authenticator'))), place
      ];
    }, t('continue'));

const newCodes = (reader) => formDialog(
    {title: t('new backup codes'), manual: 'docs/guide/sso.md#two-factor-authentication'}, [again, codeField],
    async (value) => backupCodes(await call('POST', '/auth/mfa/backup-codes', value), reader), t('continue'));

const turnOff = (reader) => formDialog(
    {title: t('turn off'), manual: 'docs/guide/sso.md#two-factor-authentication'}, [again, codeField],
    (value) => reader.send('POST', '/auth/mfa/disable?cookie=true', value), t('turn off'));

const secondFactor = (mfa, reader) =>
    (mfa.enabled ?
         [
           h('p', null, t('second factor on', {n: mfa.backup_codes_remaining})),
           buttons(
               action(t('new backup codes'), () => newCodes(reader)),
               action(t('turn off'), () => turnOff(reader)))
         ] :
         [h('p', null, t('second factor off')), buttons(action(t('turn on'), () => enrol(reader)))]);

// --- the screen ---

// "Firefox, Linux" is enough to recognize a session.
function client(label) {
  const browser = ['Edg', 'OPR', 'Firefox', 'Chrome', 'Safari'].find((name) => label.includes(`${name}/`));
  const system = ['Android', 'iPhone', 'Windows', 'Mac OS X', 'Linux'].find((name) => label.includes(name));
  return browser ? [browser, system].filter(Boolean).join(', ') : label;
}

const sessionRow = (session, reader) =>
    row(client(session.label), session.current && tag(t('this session')), time(session.created_at),
        !session.current &&
            action(
                t('end'), () => reader.send('DELETE', `/auth/sessions/${session.id}`),
                {kind: 'quiet', name: `${t('end')}: ${client(session.label)}`}));

export async function account(_, query, reader) {
  const {me} = reader;
  const local = me.context === 'local';
  const [{tokens}, {sessions}, mfa] =
      await Promise.all([get('/auth/tokens'), get('/auth/sessions'), get('/auth/mfa')]);
  const create = action(t('new token'), () => newToken(reader), {kind: 'first'});
  return screen(
      {title: me.name, badge: avatar(me.name), beside: me.roles.map((name) => tag(name)), lead: me.email},
      me.groups.length > 0 && facts([t('groups'), me.groups.join(', ')]),
      card(
          {title: t('tokens'), lead: t('about tokens'), actions: create},
          tokenTable(tokens, '/auth/tokens', reader, '/auth/token/generate')),
      local &&
          grid(
              card(t('change password'), passwordForm(me.name, reader.reload)),
              card(t('second factor'), secondFactor(mfa, reader))),
      card(
          t('sessions'),
          rows(sessions.filter((s) => !s.expired).map((s) => sessionRow(s, reader)), t('none.sessions'))));
}

// --- `pantera login --browser` leads here ---

export async function device([code], query, reader) {
  const path = `/auth/devices/${encodeURIComponent(code)}`;
  const {client} = await get(path);
  const place = h('div', {role: 'status'});
  const answer = (allow) => async () => {
    await call('PUT', path, {allow});
    place.replaceChildren(h('p', {class: 'notice'}, t(allow ? 'device.allowed' : 'device.denied')));
  };
  place.append(buttons(action(t('device.allow'), answer(true)), action(t('device.deny'), answer(false))));
  return page(
      t('device'), h('p', null, t('about device', {name: reader.me.name})),
      facts([t('device.code'), h('code', null, code)], [t('address'), client]), place);
}
