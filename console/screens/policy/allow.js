// SPDX-License-Identifier: Apache-2.0
// The one dialog that makes an exception. The server chooses its kind from what the user names.
import {allPages, call} from '../../api.js';
import {action} from '../../components.js';
import {h} from '../../dom.js';
import {formDialog} from '../../form.js';
import {t} from '../../texts.js';
import {notice} from '../../ui/parts.js';

const TARGET_TYPES = ['docker', 'maven', 'gradle'];  // these can refuse a promotion

/** @type {(fits: (type: string) => boolean) => Promise<string[]>} */
const repositoryNames = async (fits) =>
    (await allPages('/repositories')).filter((r) => fits(r.type)).map((r) => r.name);

/** @param {string} type */
const isProxy = (type) => type.endsWith('-proxy');

export const proxyNames = () => repositoryNames(isProxy);

/**
 * The second step, for a version that is blocked. @type {(reader: Reader, body: Json, error: Json) =>
 * Content[]}
 */
function overrideQuestion(reader, body, {cause, message}) {
  const kind = cause === 'MALWARE' ? 'malware' : 'blocked';
  const warning = notice('bad', h('p', null, t(`allow.${kind}`)), h('small', null, message));
  const close = () => warning.closest('dialog')?.close();
  const override = async () => {
    await reader.send('POST', '/exceptions', {...body, override_blocks: true});
    close();
  };
  return [
    warning, action(t('cancel'), close), ' ', action(t(`allow.${kind}.anyway`), override, {kind: 'danger'})
  ];
}

/**
 * The second step, for a version whose dependencies are in cooldown too.
 * @type {(reader: Reader, body: Json, pins: Json[]) => Content[]}
 */
function pinsQuestion(reader, body, pins) {
  const list = h('ul', null, pins.map((pin) => h('li', null, `${pin.package} ${pin.version}`)));
  const warning = notice('warn', h('p', null, t('allow.pins')), list);
  const close = async () => {
    warning.closest('dialog')?.close();
    await reader.reload();
  };
  const allowAll = async () => {
    for (const pin of pins)
      await call('POST', '/exceptions', {...body, subject: pin.package, version: pin.version});
    await close();
  };
  return [warning, action(t('allow.pins.wait'), close), ' ', action(t('allow.pins.too'), allowAll)];
}

/**
 * `given` is the part of the request that is known, and `fields` ask for the rest. A given reason can be
 * edited.
 * @type {(reader: Reader, given: Json, fields?: Json[]) => void}
 */
export function allowDialog(reader, {reason, ...given}, fields = []) {
  const what = [given.subject, given.version, given.repo && `(${given.repo})`].filter(Boolean).join(' ');
  const submit = async (/** @type {Json} */ entered) => {
    const body = {...given, ...entered};
    try {
      const {pins, repo} = await call('POST', '/exceptions', body);
      if (pins?.length) return pinsQuestion(reader, {...body, repo}, pins);
    } catch (/** @type {Json} */ error) {
      if (!['BLOCKED', 'MALWARE'].includes(error.cause)) throw error;
      return overrideQuestion(reader, body, error);
    }
    await reader.reload();
    return null;
  };
  formDialog(
      {title: what ? `${t('allow')}: ${what}` : t('allow'), manual: 'docs/guide/cooldown.md#exceptions'},
      [...fields, {name: 'reason', type: 'text', required: true}, {name: 'expires', type: 'time'}], submit,
      t('allow'), {reason});
}

/** @type {(reader: Reader, given: Json, kind?: string) => Content} */
export const allowButton =
    (reader, given, kind = 'quiet') => reader.may('api_cooldown_permissions', 'write') &&
    action(t('allow'), () => allowDialog(reader, given),
           {kind, name: `${t('allow')}: ${given.subject} ${given.version}`});

/** @type {(reader: Reader) => Promise<void>} */
export async function allowAnything(reader) {
  const values = await repositoryNames((type) => /-(proxy|group)$/.test(type) || TARGET_TYPES.includes(type));
  allowDialog(reader, {}, [
    {name: 'subject', type: 'text', required: true, label: t('allow.subject'), hint: t('allow.subject.hint')},
    {name: 'version', type: 'text', hint: t('allow.version.hint')},
    {name: 'repo', type: 'word', none: t('all repositories'), values},
  ]);
}

/**
 * The rule that refuses a version's contents belongs to the repository that it is copied to or pulled
 * from.
 * @type {(reader: Reader, subject: string, type: string) => Promise<void>}
 */
export async function allowContents(reader, subject, type) {
  const values =
      await repositoryNames((other) => other === type || (type === 'docker' && other.startsWith('docker-')));
  allowDialog(
      reader, {subject, finding: true},
      [{name: 'repo', type: 'word', label: t('allow.target'), required: true, values}]);
}
