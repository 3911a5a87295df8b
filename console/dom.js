// SPDX-License-Identifier: Apache-2.0
// Makes elements. Texts become text nodes and never HTML, so a package's name or readme can't add elements.
import {publicAddress} from './address.js';

// h('a', { href: '/x', onclick: f, class: 'big' }, 'text', child, [more]); null and false are left out.
/**
 * @type {<K extends string>(name: K, properties?: object|null, ...children: unknown[]) =>
 *     K extends keyof HTMLElementTagNameMap ? HTMLElementTagNameMap[K] : HTMLElement}
 */
export const h = (name, properties, ...children) => fill(document.createElement(name), properties, children);
/** @type {(name: string, properties?: object|null, ...children: Content[]) => SVGElement} */
export const svg = (name, properties, ...children) =>
    fill(document.createElementNS('http://www.w3.org/2000/svg', name), properties, children);

function fill(element, properties, children) {
  for (const [key, value] of Object.entries(properties ?? {})) {
    if (value === null || value === undefined || value === false) continue;
    if (typeof value === 'function')
      element.addEventListener(key.slice(2), value);
    else if (key === 'href')
      element.setAttribute(key, publicAddress(String(value)));
    else
      element.setAttribute(key, value === true ? '' : value);
  }
  element.append(
      ...children.flat(Infinity).filter(
          (child) => child !== null && child !== undefined && child !== false && child !== ''),
  );
  return element;
}
