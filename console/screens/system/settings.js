// SPDX-License-Identifier: Apache-2.0
// The settings that all nodes share (docs/guide/settings.md), and the read-only mode of the whole server.
import {get} from '../../api.js';
import {action, screen, tag} from '../../components.js';
import {h} from '../../dom.js';
import {form, formDialog} from '../../form.js';
import {t} from '../../texts.js';
import {card} from '../../ui/parts.js';

/** Section → key → the type of its field. @type {Record<string, Record<string, string>>} */
const SECTIONS = {
  jwt: {access_token_expiry_seconds: 'number', refresh_token_expiry_seconds: 'number'},
  password: {min_length: 'number'},
  http_client: {
    connection_timeout: 'number',
    proxy_timeout: 'number',
    max_connections_per_destination: 'number',
    follow_redirects: 'switch'
  },
  http_server: {request_timeout: 'text', idle_timeout: 'text'},
  logging: {level: 'word', access: 'switch'},
  metrics: {endpoint: 'text', enabled: 'switch'},
};
const LEVELS = ['debug', 'info', 'warn', 'error'];

/** The server writes a duration as "PT60S", and also reads "60s". @param {Json} value */
const readable = (value) => (typeof value === 'string' ? value.replace(/^PT(\d+)S$/, '$1s') : value);

/** @type {(section: string, stored: Json, reader: Reader) => HTMLElement} */
function sectionCard(section, stored, reader) {
  const present = Object.fromEntries(Object.entries(stored).map(([key, value]) => [key, readable(value)]));
  const fields =
      Object.entries(SECTIONS[section]).map(([name, type]) => ({
                                              name,
                                              type,
                                              label: t(`setting.${section}.${name}`),
                                              hint: '',
                                              ...(type === 'switch' && {default: false}),
                                              ...(type === 'word' && {required: true, values: LEVELS}),
                                            }));
  /**
   * Sends only what has changed, so that the other keys keep following each node's
   * configuration. @param {Json} value
   */
  function submit(value) {
    const entries = fields.map(({name, type}) => [name, value[name] ?? (type === 'switch' ? false : null)]);
    return reader.send(
        'PUT', `/settings/${section}`,
        Object.fromEntries(entries.filter(([name, now]) => now !== present[name])));
  }
  const editor = form({fields, value: present, submit});
  editor.querySelector('[type=submit]')
      ?.setAttribute('aria-label', `${t('save')}: ${t(`setting.${section}`)}`);
  return card({title: t(`setting.${section}`), lead: t(`setting.${section}.why`)}, editor);
}

/** @type {(order: Json, reader: Reader) => HTMLElement} */
function readOnlyCard(order, reader) {
  const freeze = () => formDialog(
      t('make read-only'), [{name: 'reason', type: 'text'}],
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
  const [all, {items}] = await Promise.all([get('/settings'), get('/read-only')]);
  return screen(
      {title: t('server settings'), lead: t('about settings')},
      h('div', {class: 'settings'},
        Object.keys(SECTIONS).map((section) => sectionCard(section, all[section], reader))),
      readOnlyCard(items.find((/** @type {Json} */ item) => !item.repository), reader));
}
