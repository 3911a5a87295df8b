// SPDX-License-Identifier: Apache-2.0
// Reads and changes objects of the configuration. Every screen saves through this module, which sends only
// the user's edits and keeps what others have changed since the screen was opened.
import {call, exchange, Failure, get} from './api.js';
import {tag, tell} from './components.js';
import {editsBetween, joinLists, mergePatch, putAt, same, valueAt} from './edits.js';
import {t} from './texts.js';
import {notice} from './ui/parts.js';

/** @typedef {import('./edits.js').Edit} Edit */
/** @typedef {{value: Json, etag?: string, source: string}} Reading */
/**
 * @typedef {object} Route
 * @property {string} [method] PUT, unless this names another
 * @property {boolean} [partial] the route keeps the keys that a request leaves out, and null removes a key
 * @property {string} [member] the screen edits only this member of the object
 * @property {() => string} [query] gives a query for the change, such as `?force=true`
 */

const MOST_TRIES = 3;

/** @type {(path: string) => Promise<Reading>} */
async function read(path) {
  const {value, headers} = await exchange('GET', path);
  return {
    value,
    etag: headers.get('ETag')?.replace(/^W\//, ''),  // a proxy that compresses marks the tag as weak
    source: decodeURIComponent(headers.get('Pantera-Source') ?? ''),
  };
}

/** @param {Edit} edit */
const setsSecret = ({keys}) => /password|secret|accountKey/i.test(keys.at(-1) ?? '');

/**
 * Lays the edits over the present object. `conflicts` has the changes of others that the user must see first.
 * @type {(edits: Edit[], opened: Json, present: Json) => {next: Json, conflicts: Edit[]}}
 */
function layOver(edits, opened, present) {
  const next = structuredClone(present);
  const conflicts = [];
  for (const {keys, value} of edits) {
    const [base, theirs] = [valueAt(opened, keys), valueAt(present, keys)];
    const contested = !same(theirs, base) && !same(theirs, value);
    const joined = contested ? joinLists(base ?? [], value, theirs) : null;
    if (contested && !joined) conflicts.push({keys, value: theirs});
    putAt(next, keys, joined ?? value);
  }
  // A new secret must not go to an address that the user has not seen.
  return {next, conflicts: edits.some(setsSecret) ? editsBetween(opened, present) : conflicts};
}

/** An object of the configuration, as it was when a screen opened it. */
export class Stored {
  /** @type {(path: string, route?: Route) => Promise<Stored>} */
  static async open(path, route = {}) { return new Stored(path, route, await read(path)); }

  /**
   * @param {string} path
   * @param {Route} route
   * @param {Reading} reading
   */
  constructor(path, route, {value, source}) {
    this.path = path;
    this.route = route;
    this.whole = value;
    this.root = route.member ? [route.member] : [];
    this.value = valueAt(value, this.root);
    this.source = source;
    /** @type {Edit[]} */
    this.reported = [];
  }

  /** Says that the object comes from a file, if it does. */
  sourceNotice() { return this.source && notice('info', t('source.why', {source: this.source})); }

  /**
   * Stores the differences between `before` and `after`, and confirms it.
   * @type {(after: Json, before?: Json) => Promise<void>}
   */
  async save(after, before = this.value) {
    const edits = editsBetween(before, after, this.root);
    if (!edits.length) return tell(t('unchanged'));
    for (let tries = 1;; tries += 1) {
      const present = await read(this.path);
      const {next, conflicts} = layOver(edits, this.whole, present.value);
      this.refuseOnce(conflicts);
      try {
        if (!same(next, present.value)) await this.write(present, next);
        return tell(t('saved'));
      } catch (/** @type {Json} */ error) {
        if (error.status !== 412 || tries === MOST_TRIES) throw error;
      }
    }
  }

  /**
   * A user who has read about a conflict and saves again has decided it.
   * @param {Edit[]} conflicts
   */
  refuseOnce(conflicts) {
    if (conflicts.every((one) => this.reported.some((known) => same(known, one)))) return;
    this.reported = conflicts;
    const lines = conflicts.map(({keys, value}) => {
      const name = (keys.length > 1 ? keys.slice(this.root.length) : keys).join('.');
      return `${name}: ${JSON.stringify(value) ?? t('conflict.removed')}`;
    });
    throw new Failure(412, t('conflict', {changes: lines.join('\n')}), {field: conflicts[0].keys.join('.')});
  }

  /** @type {(present: Reading, next: Json) => Promise<void>} */
  async write({value, etag}, next) {
    const {method = 'PUT', partial, member, query} = this.route;
    const body = partial ? mergePatch(value, next) : {...(member && {[member]: {}}), ...next};
    await call(method, this.path + (query?.() ?? ''), body, etag ? {'If-Match': etag} : {});
  }
}

/**
 * Gives a function that marks the objects of a list that come from a file. The marks are optional, so a
 * failed request leaves them out.
 * @type {(kind: string) => Promise<SourceTag>}
 */
export async function sourceTags(kind) {
  /** @type {{items: Json[]}} */
  const {items} = await get('/config/objects').catch(() => ({items: []}));
  const sources = new Map(items.filter((one) => one.kind === kind).map((one) => [`${one.name}`, one.source]));
  return (name) => {
    const source = sources.get(`${name}`);
    return source && tag(t('source.tag'), 'info', t('source.why', {source}));
  };
}
