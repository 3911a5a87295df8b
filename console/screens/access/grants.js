// SPDX-License-Identifier: Apache-2.0
// Reads a role's permissions in all the spellings of docs/guide/roles.md.
import {t, translated} from '../../texts.js';

/**
 * One list of actions in a role.
 * @typedef {object} Grant
 * @property {string} kind "area", or a key of ACTIONS
 * @property {string[]} keys where the list is in the permissions
 * @property {string} label
 * @property {string[]} words the actions, as they are stored
 */

/** @type {Record<string, string[]>} */
export const ACTIONS = {
  repository: ['read', 'write', 'delete'],
  image: ['pull', 'push', 'overwrite'],
  registry: ['base', 'catalog'],
};

/** A test compares these with src/auth/permissions.c. */
const SYNONYMS = Object.entries({
  read: ['r', 'download', 'install', 'pull'],
  write: ['w', 'publish', 'push', 'deploy', 'upload'],
  delete: ['d', 'remove'],
});

/** @type {(grant: Grant, word: string) => string} */
export function actionOf({kind}, word) {
  if (kind !== 'repository') return word;
  return SYNONYMS.find(([, words]) => words.includes(word))?.[0] ?? word;
}

/** @param {string} name */
const repositoryLabel = (name) => (name === '*' ? t('all repositories') : name);

/** @type {(key: string, words?: string[]) => Grant} */
export function plainGrant(key, words = []) {
  const area =
      translated(`domain.${key === 'api_storage_alias_permissions' ? 'api_alias_permissions' : key}`);
  return {kind: area ? 'area' : 'repository', keys: [key], label: area ?? repositoryLabel(key), words};
}

/** @type {(key: string, repository: string, value: Json) => Grant[]} */
function nestedGrants(key, repository, value) {
  const label = repositoryLabel(repository);
  if (key !== 'docker_repository_permissions') {
    const kind = key === 'docker_registry_permissions' ? 'registry' : 'repository';
    return [{kind, keys: [key, repository], label, words: value}];
  }
  return Object.entries(value).map(([image, words]) => {
    const name = image === '*' ? t('access.all images') : image;
    return {kind: 'image', keys: [key, repository, image], label: `${label} / ${name}`, words};
  });
}

/** @type {(permissions: Json) => Grant[]} */
export const grantsOf = (permissions) => Object.entries(permissions).flatMap(([key, value]) => {
  if (Array.isArray(value)) return [plainGrant(key, value)];
  return Object.entries(value).flatMap(([repository, inner]) => nestedGrants(key, repository, inner));
});

/** @param {Json} permissions */
export const grantsAll = (permissions) => permissions['*']?.includes('*') || 'all_permission' in permissions;

/**
 * The words that grant the `chosen` ones of `all` actions. The actions that stay keep their spelling.
 * @type {(grant: Grant, chosen: string[], all: string[]) => string[]}
 */
export function wordsFor(grant, chosen, all) {
  if (grant.words.includes('*') && chosen.length === all.length) return grant.words;
  const kept = grant.words.filter((word) => chosen.includes(actionOf(grant, word)));
  return [...kept, ...chosen.filter((what) => !kept.some((word) => actionOf(grant, word) === what))];
}
