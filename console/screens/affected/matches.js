// SPDX-License-Identifier: Apache-2.0
// The home page's lines for recent advisories and blocks that match something here.
import {get} from '../../api.js';
import {t, when} from '../../texts.js';

/** @typedef {import('../home/attention.js').Problem} Problem */

const MATCHES_READ = 100;
const LINES_MAX = 5;
const VERSIONS_LISTED = 20;  // a match names no more

/** @param {Json} match */
const isUrgent = (match) => Boolean(match.malware || match.block || match.severity === 'critical');

/** @param {Json[]} matches of one cause */
function questionUrl(matches) {
  const [{advisory, format, package: name}] = matches;
  if (format === 'digest') return `/console/policy/blocks?q=${encodeURIComponent(name)}`;
  const query = new URLSearchParams({q: advisory ?? `${format}:${name}`});
  const versions = [...new Set(matches.flatMap((match) => match.versions))].filter(Boolean);
  if (!advisory && versions.length && versions.length < VERSIONS_LISTED)
    query.set('versions', versions.join(' || '));
  return `/console/affected?${query}`;
}

/** @type {(matches: Json[]) => Problem} */
function causeLine(matches) {
  const [first] = matches;
  const repositories = [...new Set(matches.map((match) => match.repository))].join(', ');
  return {
    tone: isUrgent(first) ? 'bad' : 'warn',
    icon: 'alert',
    title:
        t(first.advisory ? 'affected.match.advisory' : 'affected.match.block',
          {id: first.advisory, name: first.package}),
    text: [first.summary, repositories, when(first.time)].filter(Boolean).join(' · '),
    href: questionUrl(matches),
  };
}

/** One line for each cause, the urgent ones first. @type {() => Promise<Problem[]>} */
export async function recentMatches() {
  /** @type {{items: Json[], total: number}} */
  const {items, total} = await get(`/advisory-matches?order=urgent&size=${MATCHES_READ}`);
  /** @type {Map<string|number, Json[]>} */
  const causes = new Map();
  for (const match of items) {
    const cause = match.advisory ?? match.block;
    causes.set(cause, [...causes.get(cause) ?? [], match]);
  }
  const shown = [...causes.values()].slice(0, LINES_MAX);
  const lines = shown.map(causeLine);
  const n = total - shown.flat().length;
  if (n)
    lines.push(
        {tone: 'warn', icon: 'list', title: t('affected.match.more', {n}), text: 'pantera advisory matches'});
  return lines;
}
