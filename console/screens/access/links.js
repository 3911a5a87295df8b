// SPDX-License-Identifier: Apache-2.0
// The addresses of users and roles, and the small parts that show them on several screens.
import {allPages, encodePath} from '../../api.js';
import {h} from '../../dom.js';

/** @param {string} name */
export const userUrl = (name) => `/console/users/${encodeURIComponent(name)}`;
/** @param {string} name */
export const roleUrl = (name) => `/console/roles/${encodeURIComponent(name)}`;
/** @param {string} name */
export const userApi = (name) => `/users/${encodeURIComponent(name)}`;
/** @param {string} name a provider's role is "default/PROVIDER" */
export const roleApi = (name) => `/roles/${encodePath(name)}`;

/** @param {string} name */
export const avatar = (name) => h('span', {class: 'avatar', 'aria-hidden': 'true'}, [...name][0]);

/**
 * The roles that can be given to users; "anonymous" is for everybody.
 * @param {Reader} reader
 * @returns {Promise<string[]>}
 */
export async function roleNames(reader) {
  if (!reader.may('api_role_permissions', 'read')) return [];
  return (await allPages('/roles')).map((role) => role.name).filter((name) => name !== 'anonymous');
}
