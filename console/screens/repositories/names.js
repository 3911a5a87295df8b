// SPDX-License-Identifier: Apache-2.0
// Renames a repository, and shows the grants that follow it or that an earlier one with its name has left.
import {call, get} from '../../api.js';
import {repositoryUrl} from '../../components.js';
import {h} from '../../dom.js';
import {formDialog} from '../../form.js';
import {t} from '../../texts.js';
import {notice} from '../../ui/parts.js';

import {repositoryApi} from './frame.js';

const SHOWN_OF_A_KIND = 10;

/** @param {Json} role */
function roleLine({name, users = [], user_count: count = 0}) {
  const names = users.map((/** @type {Json} */ user) => user.name);
  if (count > names.length) names.push('…');
  return [
    h('a', {href: `/console/roles/${encodeURIComponent(name)}`}, t('rename.role', {name})),
    names.length > 0 && ` (${names.join(', ')})`,
  ];
}

/** @type {Record<string, (item: Json) => Content>} */
const LINES = {
  roles: roleLine,
  trust_rules: ({name}) => t('rename.trust rule', {name}),
  components: ({name}) => t('rename.component', {name}),
  providers: ({name}) => t('rename.provider', {name}),
  members: ({name}) => t('rename.member', {name}),
  tokens: ({label, id, user}) => t('rename.token', {name: label || id, user}),
};

/** A line for each holder of a grant. An item is null if the user may not read it. @param {Json} grants */
export const holderLines = (grants) => Object.entries(LINES).flatMap(([kind, line]) => {
  const shown = grants[kind].filter(Boolean).slice(0, SHOWN_OF_A_KIND).map(line);
  const count = grants[kind].length - shown.length;
  return count ? [...shown, t(`rename.more ${kind}`, {count})] : shown;
});

/** @type {(name: string, reader: Reader) => Promise<void>} */
export async function renameDialog(name, reader) {
  const path = `${repositoryApi(name)}/move`;
  const grants = await get(path);
  const lines = holderLines(grants);
  const effect = grants.grants_follow ? t('rename.warning') : t('rename.held');
  const warning =
      notice('info', h('p', null, effect), h('ul', null, lines.map((line) => h('li', null, line))));
  formDialog(
      {
        title: t('rename'),
        manual: 'docs/guide/roles.md#renaming-a-repository',
        lead: lines.length > 0 && warning
      },
      [{name: 'new_name', type: 'text', required: true, attributes: {autofocus: true}}],
      async (/** @type {Json} */ value) => {
        await call('PUT', path, value);
        await reader.go(`${repositoryUrl(value.new_name)}/settings`);
      },
      t('rename'));
}

/** For the forms that create repositories. @type {() => Field} */
export const reviveField = () =>
    ({name: 'revive_grants', type: 'switch', default: false, hint: t('about revive_grants')});
