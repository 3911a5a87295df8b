// SPDX-License-Identifier: Apache-2.0
// Knows the addresses and menu links of all features. The build joins each screens/*/feature.json into one
// list, so a new feature changes no shared file. A screen's module is loaded when somebody opens the screen.
import {currentPath} from './address.js';

/** @type {Feature[]} */
const features = await (await fetch(new URL('all/feature.json', import.meta.url))).json();

const routes =
    features.flatMap((feature) => Object.entries(feature.routes ?? {})).map(([address, target]) => {
      const pattern = address.replaceAll(':', '([^/]+)').replace('*', '(.*)');
      return {pattern: new RegExp(`^/console${pattern}/?$`), target};
    });
const links = features.flatMap((feature) => feature.links ?? []).sort((a, b) => a.order - b.order);

/**
 * Makes the screen of the present address. Returns null if there is no such screen.
 * @param {Reader} reader
 * @returns {Promise<View|null>}
 */
export async function screenOfAddress(reader) {
  for (const {pattern, target} of routes) {
    const match = currentPath().match(pattern);
    if (!match) continue;
    const query = new URLSearchParams(location.search);
    const [module, name] = target.split('#');
    return (await import(`./${module}`))[name](match.slice(1).map(decodeURIComponent), query, reader);
  }
  return null;
}

/**
 * The links of a menu that the reader may follow. `subject` replaces the colon in their addresses.
 * @param {string} menu
 * @param {Reader} reader
 */
export function menuLinks(menu, reader, subject = '') {
  return links.filter((link) => link.menu === menu && (link.needs ?? []).every((need) => reader.may(...need)))
      .filter((link) => !(link.users && reader.me.anonymous))
      .map((link) => {
        const href = `/console${link.href.replace(':', () => encodeURIComponent(subject))}`;
        const related = link.also && new RegExp(`^/console(${link.also})(/|$)`).test(currentPath());
        return {...link, href, current: currentPath() === href || Boolean(related)};
      });
}
