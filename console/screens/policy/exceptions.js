// SPDX-License-Identifier: Apache-2.0
// The dialogs that release a version and waive an advisory.
import {allPages, call} from '../../api.js';
import {action} from '../../components.js';
import {formDialog} from '../../form.js';
import {t} from '../../texts.js';
import {notice} from '../../ui/parts.js';

const TERMS = [{name: 'reason', type: 'text', required: true}, {name: 'expires', type: 'time'}];

/** @type {() => Promise<string[]>} */
export const proxyNames = async () => (await allPages('/repositories'))
                                          .filter((/** @type {Json} */ r) => r.type.endsWith('-proxy'))
                                          .map((/** @type {Json} */ r) => r.name);

/** @type {(reader: Reader, repo: string, artifact: string, version: string) => void} */
export function releaseDialog(reader, repo, artifact, version) {
  const path = `/repositories/${encodeURIComponent(repo)}/cooldown/unblock`;
  formDialog(`${t('release')}: ${artifact} ${version}`, TERMS, async (/** @type {Json} */ terms) => {
    const body = {artifact, version, ...terms};
    try {
      await call('POST', path, {...body, unless_malware: true});
    } catch (error) {
      if (!String(error).includes('malware')) throw error;
      const warning = notice('bad', t('release.malware'));
      const close = () => warning.closest('dialog')?.close();
      const anyway = async () => {
        await reader.send('POST', path, body);
        close();
      };
      return [
        warning, action(t('cancel'), close), ' ', action(t('release.anyway'), anyway, {kind: 'danger'})
      ];
    }
    await reader.reload();
    return null;
  }, t('release'));
}

/** @type {(reader: Reader, given?: {advisory: string, repo: string}) => Promise<void>} */
export async function waiverDialog(reader, given) {
  const subject = given ? [] : [
    {name: 'advisory', type: 'text', required: true},
    {name: 'repo', type: 'word', none: t('all repositories'), values: await proxyNames()},
  ];
  formDialog(
      given ? `${t('waive')}: ${given.advisory} (${given.repo})` : t('new waiver'), [...subject, ...TERMS],
      (/** @type {Json} */ value) => reader.send('POST', '/waivers', {...given, ...value}));
}
