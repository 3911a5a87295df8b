// SPDX-License-Identifier: Apache-2.0
// Texts that people take elsewhere: addresses, commands and configuration files.
import {h} from '../dom.js';
import {t} from '../texts.js';

import {icon} from './icons.js';

/**
 * Browsers offer the clipboard only on https and localhost. Elsewhere the text is selected and copied.
 * @param {string} text
 * @param {HTMLElement} button
 */
async function toClipboard(text, button) {
  if (navigator.clipboard) return navigator.clipboard.writeText(text);
  const area = h('textarea', {class: 'offscreen'}, text);
  button.after(area);
  area.select();
  document.execCommand('copy');
  area.remove();
  button.focus();
}

/**
 * @param {string} text
 * @param {string} [name] what is copied, if a screen has several of these buttons
 */
export function copyButton(text, name) {
  const label = name ? t('copy it', {name}) : t('copy');
  const button =
      h('button', {type: 'button', class: 'quiet copy', 'aria-label': label, title: label}, icon('copy'));
  button.addEventListener('click', async () => {
    await toClipboard(text, button);
    button.replaceChildren(icon('check'));
    button.ariaLabel = t('copied');
    setTimeout(() => {
      button.replaceChildren(icon('copy'));
      button.ariaLabel = label;
    }, 2000);
  });
  return button;
}

/**
 * One line, such as a URL or a digest. `shown` may be a shorter form of the text.
 * @param {string} text
 * @param {string} [name]
 */
export const copyField = (text, name, shown = text) =>
    h('span', {class: 'copy-field'}, h('code', {title: text}, shown), copyButton(text, name));

/**
 * A block of commands or of a file's content.
 * @param {string} text
 */
export const command = (text) =>
    h('div', {class: 'command'}, h('pre', {tabindex: 0}, h('code', null, text)), copyButton(text));
