// SPDX-License-Identifier: Apache-2.0
// Translates between the console's own paths and those in the browser. Screens write "/console/..." and
// "/api/v1/...". The server may be below a sub-path, and the console is at /.console/ on a shared port where
// a repository is called "console".

/** The server's sub-path, or "". This module is at SUB-PATH/console/assets/. */
const ROOT = new URL('../..', import.meta.url).pathname.slice(0, -1);
const CONSOLE = `${ROOT}/${location.pathname.startsWith(`${ROOT}/.console/`) ? '.console' : 'console'}`;

/**
 * The address for the browser. `h()` calls this for every `href`. Other addresses stay as they are.
 * @param {string} address
 */
export function publicAddress(address) {
  if (address.startsWith('/console/')) return CONSOLE + address.slice('/console'.length);
  return address.startsWith('/api/v1/') ? ROOT + address : address;
}

/** The path of the present screen, which begins with "/console/". */
export const currentPath = () => `/console${location.pathname.slice(CONSOLE.length)}`;

/** @param {HTMLAnchorElement} link */
export const leadsToScreen = (link) =>
    link.origin === location.origin && link.pathname.startsWith(`${CONSOLE}/`);

/**
 * Changes the browser's address without opening another screen.
 * @param {string} address
 */
export const replaceAddress = (address) => history.replaceState(null, '', publicAddress(address));

/** Where a sign-in provider sends the browser back to. */
export const callbackUrl = () => location.origin + publicAddress('/console/callback');

/** What `pantera login` needs. */
export const serverUrl = () => location.origin + ROOT;
