// SPDX-License-Identifier: Apache-2.0
// Tests console/edits.js without a browser.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

// Older versions of node read a file that ends in .js as CommonJS.
const source = readFileSync(new URL('../../../console/edits.js', import.meta.url), 'base64');
const { editsBetween, joinLists, mergePatch, putAt } = await import(`data:text/javascript;base64,${source}`);

const before = { a: null, off: false, list: [1], gone: { b: 1 }, empty: {}, inner: { c: 1, d: 2 } };
const after = { inner: { d: 2, c: 3 }, list: [1, 2], off: false, a: null, added: { e: false } };
assert.deepEqual(editsBetween(before, structuredClone(before)), []);
assert.deepEqual(mergePatch(before, after), { list: [1, 2], gone: null, empty: null, inner: { c: 3 }, added: { e: false } });
const theirs = { ...structuredClone(before), added: { f: 1 } };
for (const { keys, value } of editsBetween(before, after)) putAt(theirs, keys, value);
assert.deepEqual(theirs, { ...after, added: { e: false, f: 1 } });

// Each letter is an entry: the list as it was opened, mine, theirs, and the result.
for (const [base, mine, other, joined] of [['a', 'ab', 'ac', 'acb'], ['ab', 'b', 'abc', 'bc'], ['ab', 'abc', 'b', 'bc'],
  ['', 'a', 'b', 'ba'], ['ab', 'ba', 'abc'], ['ab', 'a', 'b'], ['a', 'ab', '']]) {
  assert.equal(joinLists([...base], [...mine], [...other])?.join(''), joined);
}
