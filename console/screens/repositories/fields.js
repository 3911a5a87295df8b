// SPDX-License-Identifier: Apache-2.0
// The fields of a repository's form. The server describes them; this module adds today's choices, gives some
// of them their own controls, and folds away all that a new repository does not need.
import {get} from '../../api.js';
import {t} from '../../texts.js';
import {formatName, formatOf, kindOf} from '../../ui/formats.js';

import {repositoryApi} from './frame.js';
import {manualOf} from './manual.js';
import {membersWidget} from './members.js';
import {allRepositories, mayCreate} from './overview.js';
import {presetsFor, remotesWidget} from './remotes.js';
import {retentionWidget} from './retention.js';

/** The first pattern that fits a field's name decides its section. */
const SECTIONS = Object.entries({
  main: /^(description|remotes|offline|members|upload_to)$/,
  storage: /^(storage|quota|build_cache|content-length-max)$/,
  cooldown: /^cooldown\./,
  advisories: /^(third_party$|advisories\.)/,
  pulls: /^pulls\./,
  cache: /^cache\./,
  cleanup: /^(retention|keep_deleted)$/,
  resolving: /^(order|private|deny_upstream|only_upstream|allow_upstream|partial_indexes)$/,
  format: /./,
});

/** @param {Field} field */
const sectionOf = (field) =>
    (field.required && field.default === undefined ?
         'main' :
         SECTIONS.find(([, names]) => names.test(field.name))?.[0]);

/**
 * The key of a section's texts. In a hosted repository, the rule about advisories applies to third-party
 * packages, and to promotions if the format checks their contents.
 * @type {(section: string, type: string, fields: Field[]) => string}
 */
function sectionKey(section, type, fields) {
  if (section !== 'advisories' || kindOf(type) !== 'hosted') return `section.${section}`;
  const checksPromotions = fields.some((field) => field.name === 'advisories.refuse_unknown_contents');
  return checksPromotions ? 'section.promotions' : 'section.third party';
}

/**
 * Gradle and Maven share a layout, so their groups take repositories of both.
 * @param {string} type
 */
const familyOf = (type) => formatOf(type).replace('gradle', 'maven');

/**
 * The storages of the server, and the repository's own.
 * @type {(repository: string|undefined) => Promise<string[]>}
 */
async function storageNames(repository) {
  const lists =
      await Promise.all([get('/storages'), repository ? get(`${repositoryApi(repository)}/storages`) : []]);
  return lists.flat().map((storage) => storage.name);
}

/** @type {(type: string, repository: string|undefined, reader: Reader) => Promise<Record<string, object>>} */
async function additions(type, repository, reader) {
  const format = formatOf(type);
  const [storages, all, offered] = await Promise.all([
    reader.may('api_alias_permissions', 'read') ? storageNames(repository) : [],
    kindOf(type) === 'group' ? allRepositories(reader) : [],
    kindOf(type) === 'proxy' && !repository && mayCreate(reader) ? get('/quickstart') : null,
  ]);
  const candidates = all.filter((r) => familyOf(r.type) === familyOf(type) && r.name !== repository);
  const presets = offered ? presetsFor(format, offered) : [];
  return {
    description: {hint: ''},
    storage: storages.length ? {type: 'word', values: storages} : {type: 'text'},
    members: {widget: membersWidget, candidates},
    upload_to: {
      type: 'word',
      none: t('no uploads'),
      values: candidates.filter((r) => kindOf(r.type) === 'hosted').map((r) => r.name)
    },
    remotes: {widget: remotesWidget, format, repository, presets},
    retention: {
      widget: retentionWidget,
      repository,
      repositoryType: type,
      hint: t(`about retention.${kindOf(type)}`)
    },
  };
}

/**
 * `repository`: the name, if it exists.
 * @type {(type: string, repository: string|undefined, reader: Reader) => Promise<Field[]>}
 */
export async function fieldsOf(type, repository, reader) {
  const [described, added] =
      await Promise.all([get(`/repository-types/${type}`), additions(type, repository, reader)]);
  /** @type {Field[]} */
  const all = described.fields.map(
      (/** @type {Field} */ field) => ({...field, manual: manualOf(field.name, type), ...added[field.name]}));
  return SECTIONS.flatMap(([name]) => {
    const fields = all.filter((field) => sectionOf(field) === name);
    if (name === 'main') return fields;
    const key = sectionKey(name, type, fields);
    const label = t(key, {format: formatName(type)});
    return [{name, type: 'section', label, hint: t(`${key}.why`), fields}];
  });
}
