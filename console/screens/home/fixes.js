// SPDX-License-Identifier: Apache-2.0
// Asks for the security fixes in cooldown. There are usually none, so their card is loaded only on demand.
import {exchange} from '../../api.js';

/**
 * The `size` most severe fixes, or null if there are none.
 * @type {(reader: Reader, size: number) => Promise<Content>}
 */
export async function fixesCard(reader, size) {
  if (!reader.may('api_cooldown_permissions', 'read')) return null;
  const answer = await exchange('GET', `/cooldown/fixes?size=${size}`, undefined, {}, true);
  if (!answer.value.items.length) return null;
  const {fixList} = await import('../policy/fix_list.js');
  return fixList(reader, answer.value, answer.headers.has('Pantera-Incomplete'));
}
