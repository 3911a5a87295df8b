// SPDX-License-Identifier: Apache-2.0
// Tells the user whether a deletion can be undone, and for how long.
import {get} from '../../api.js';
import {h} from '../../dom.js';
import {duration, t} from '../../texts.js';
import {kindOf} from '../../ui/formats.js';
import {repositoryApi} from '../repositories/frame.js';

const DEFAULT_PERIOD = '7d';  // KEEP_DELETED_DEFAULT in pantera/meta/repositories/settings.h

/** @param {string} period a value of `keep_deleted` */
function periodText(period) {
  const days = period.match(/^(\d+)d$/)?.[1];
  return days ? duration(Number(days) * 86400, 'long') : period;
}

/**
 * The sentence for a dialog that asks whether to delete files of `repo`, or the repository itself.
 * @type {(repo: Json) => string}
 */
export function keepingText(repo) {
  const isDefault = !repo.keep_deleted;
  const period = repo.keep_deleted || DEFAULT_PERIOD;
  if (kindOf(repo.type) !== 'hosted' || repo.build_cache || !/[1-9]/.test(period)) return t('keeping.none');
  return t(isDefault ? 'keeping.default' : 'keeping.set', {time: periodText(period)});
}

/**
 * The same for files in these repositories. It promises nothing if the reader cannot see their settings.
 * @type {(names: string[]) => Promise<Content>}
 */
export function keepingNotes(names) {
  const distinct = [...new Set(names)];
  return Promise.all(distinct.map(async (name) => {
    const {repo} = await get(repositoryApi(name)).catch(() => ({}));
    return repo && h('p', null, distinct.length > 1 && `${name}: `, keepingText(repo));
  }));
}
