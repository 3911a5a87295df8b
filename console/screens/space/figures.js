// SPDX-License-Identifier: Apache-2.0
// What other screens say about space: the use of a quota, and what retention would free.
import {get} from '../../api.js';
import {h} from '../../dom.js';
import {duration, size, t} from '../../texts.js';

/** @param {string} repository */
export const spaceUrl = (repository) => `/console/usage?${new URLSearchParams({repository})}`;

/** @param {Json} r */
export const quotaText = (r) => t('space.quota', {size: size(r.size), quota: size(r.quota)});

/** @param {string} repository */
export async function quotaTag(repository) {
  const {repositories: [r]} = await get(`/dashboard/space?${new URLSearchParams({repository, top: '0'})}`);
  return h(
      'a', {class: `tag ${r.nearly_full ? 'warn' : ''}`, href: spaceUrl(repository)},
      t('space.quota tag', {use: quotaText(r)}));
}

/** @param {Json} preview */
export function freedText({freed_bytes: bytes, freed_after_seconds: seconds}) {
  if (!bytes || !seconds) return t('space.freed', {size: size(bytes)});
  return t('space.freed later', {size: size(bytes), period: duration(seconds)});
}
