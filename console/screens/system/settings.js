// SPDX-License-Identifier: Apache-2.0
// The settings that all nodes share (docs/reference/settings.md), and the read-only mode of the whole server.
import {get} from '../../api.js';
import {action, screen, tag} from '../../components.js';
import {h} from '../../dom.js';
import {form, formDialog} from '../../form.js';
import {Stored} from '../../stored.js';
import {t} from '../../texts.js';
import {card} from '../../ui/parts.js';

/** Section → key → the type of its field. @type {Record<string, Record<string, string>>} */
const SECTIONS = {
  jwt: {
    access_token_expiry_seconds: 'number',
    refresh_token_expiry_seconds: 'number',
    api_token_max_expiry_days: 'number',
    allow_permanent_tokens: 'switch'
  },
  password: {min_length: 'number'},
  http_client: {
    connection_timeout: 'number',
    proxy_timeout: 'number',
    max_connections_per_destination: 'number',
    follow_redirects: 'switch'
  },
  http_server: {request_timeout: 'text', idle_timeout: 'text'},
  rate_limit: {per_account: 'number', per_anonymous_address: 'number'},
  publishing: {reuse_versions: 'switch'},
  retention: {delete_orphaned_layers: 'switch'},
  advisories: {sources: 'list', interval: 'text'},
  backup: {period: 'text', storage: 'text', interval: 'text', keep: 'number'},
  downloads: {keep_days: 'number', max_rows: 'number', addresses: 'switch'},
  logging: {level: 'word', access: 'switch'},
  metrics: {endpoint: 'text', enabled: 'switch'},
};
const DAY_SECONDS = 86400;
const LEVELS = ['debug', 'info', 'warn', 'error'];

/** The server writes a duration as "PT60S", and also reads "60s" and "7d". @param {Json} value */
function readable(value) {
  const match = /^PT(\d+)S$/.exec(value);
  if (!match) return value;
  const seconds = Number(match[1]);
  return seconds && seconds % DAY_SECONDS === 0 ? `${seconds / DAY_SECONDS}d` : `${seconds}s`;
}

/**
 * The keys that nobody has changed keep following each node's configuration.
 * @type {(section: string) => Promise<HTMLElement>}
 */
async function sectionCard(section) {
  const stored = await Stored.open(`/settings/${section}`, {partial: true});
  const fields =
      Object.entries(SECTIONS[section]).map(([name, type]) => ({
                                              name,
                                              type,
                                              label: t(`setting.${section}.${name}`),
                                              hint: '',
                                              toWidget: readable,
                                              ...(type === 'switch' && {default: false}),
                                              ...(type === 'word' && {required: true, values: LEVELS}),
                                            }));
  // The other cards stay, because they can have unsaved input.
  async function done() {
    const fresh = await sectionCard(section);
    editor.closest('.card')?.replaceWith(fresh);
    fresh.querySelector('button')?.focus({preventScroll: true});
  }
  const editor = form({manual: 'docs/reference/settings.md', fields, stored, done});
  editor.querySelector('[type=submit]')
      ?.setAttribute('aria-label', `${t('save')}: ${t(`setting.${section}`)}`);
  return card({title: t(`setting.${section}`), lead: t(`setting.${section}.why`)}, editor);
}

/** @type {(order: Json, reader: Reader) => HTMLElement} */
function readOnlyCard(order, reader) {
  const freeze = () => formDialog(
      {title: t('make read-only'), manual: 'docs/guide/repositories.md#read-only-mode'},
      [{name: 'reason', type: 'text'}],
      (/** @type {Json} */ value) => reader.send('PUT', '/read-only', value), t('make read-only'));
  const actions = order ? action(t('allow changes'), () => reader.send('DELETE', '/read-only')) :
                          action(t('make read-only'), freeze);
  return card({
    title: [t('maintenance'), ' ', order && tag(t('read-only'), 'warn')],
    lead: order?.reason || t('about maintenance'),
    actions
  });
}

/** @type {ScreenMaker} */
export async function settings(_, query, reader) {
  const [{items}, ...cards] =
      await Promise.all([get('/read-only'), ...Object.keys(SECTIONS).map(sectionCard)]);
  return screen(
      {title: t('server settings'), lead: t('about settings')}, h('div', {class: 'settings'}, cards),
      readOnlyCard(items.find((/** @type {Json} */ item) => !item.repository), reader));
}
