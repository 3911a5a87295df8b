// SPDX-License-Identifier: Apache-2.0
// Compares and changes JSON values. A list of keys names a place in a value.

/** @typedef {{keys: string[], value: Json}} Edit the value undefined removes the key */

/** @param {Json} value */
const isObject = (value) => typeof value === 'object' && value !== null && !Array.isArray(value);

/** @type {(a: Json, b: Json) => string[]} */
const keysOfBoth = (a, b) => Object.keys({...a, ...b});

/** @type {(object: Json, keys: string[]) => Json} */
export const valueAt = (object, keys) =>
    keys.reduce((value, key) => (Object.hasOwn(value ?? {}, key) ? value[key] : undefined), object);

/**
 * Sets or removes a value. An object that loses its last member is removed too.
 * @type {(object: Json, keys: string[], value: Json) => void}
 */
export function putAt(object, [key, ...rest], value) {
  if (rest.length) {
    if (!isObject(valueAt(object, [key]))) object[key] = {};
    putAt(object[key], rest, value);
    if (!Object.keys(object[key]).length) delete object[key];
  } else if (value === undefined) {
    delete object[key];
  } else {
    object[key] = value;
  }
}

/**
 * The order of an object's members does not count.
 * @type {(a: Json, b: Json) => boolean}
 */
export function same(a, b) {
  if (Array.isArray(a) && Array.isArray(b))
    return a.length === b.length && a.every((one, i) => same(one, b[i]));
  if (isObject(a) && isObject(b)) return keysOfBoth(a, b).every((key) => same(a[key], b[key]));
  return a === b;
}

/**
 * The smallest edits that turn `before` into `after`. A list counts as one value.
 * @type {(before: Json, after: Json, keys?: string[]) => Edit[]}
 */
export function editsBetween(before, after, keys = []) {
  if (same(before, after)) return [];
  const objects = [before, after].every((value) => value === undefined || isObject(value));
  const members = objects ? keysOfBoth(before, after) : [];
  if (!members.length) return [{keys, value: after}];
  return members.flatMap(
      (key) => editsBetween(valueAt(before, [key]), valueAt(after, [key]), [...keys, key]));
}

/**
 * The patch of RFC 7396 that turns `before` into `after`.
 * @type {(before: Json, after: Json) => Json}
 */
export function mergePatch(before, after) {
  if (!isObject(before) || !isObject(after)) return after ?? null;
  const changed = keysOfBoth(before, after).filter((key) => !same(before[key], after[key]));
  return Object.fromEntries(changed.map((key) => [key, mergePatch(before[key], after[key])]));
}

/** @param {Json} list */
const hasOnlyTexts = (list) => Array.isArray(list) && list.every((one) => typeof one === 'string');

/**
 * Joins two changes of a list of texts, if `mine` only removes and appends; otherwise returns null. An empty
 * list often means "all", so it is never a part or the result of a join.
 * @type {(base: string[], mine: string[], theirs: string[]) => string[]|null}
 */
export function joinLists(base, mine, theirs) {
  if (![base, mine, theirs].every(hasOnlyTexts) || !mine.length || !theirs.length) return null;
  const added = mine.filter((one) => !base.includes(one));
  const stays = (/** @type {string} */ one) => mine.includes(one) || !base.includes(one);
  if (!same(mine, [...base.filter(stays), ...added])) return null;
  const joined = [...new Set([...theirs.filter(stays), ...added])];
  return joined.length ? joined : null;
}
