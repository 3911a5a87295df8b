// SPDX-License-Identifier: Apache-2.0
// The server's warnings, above every screen. They stay until the user closes them or repeats the request.
import {onWarnings} from '../api.js';
import {h} from '../dom.js';
import {t} from '../texts.js';

import {icon} from './icons.js';

export const warnings = h('div', {class: 'warnings'});

/** @type {(method: string, path: string, texts: string[]) => void} */
function showWarnings(method, path, texts) {
  const name = decodeURIComponent(path.split('?')[0].slice(1));
  const request = `${method === 'GET' ? 'read' : 'change'} ${name}`;
  warnings.querySelector(`[data-request="${CSS.escape(request)}"]`)?.remove();
  if (!texts.length) return;
  const close = () => {
    box.remove();
    warnings.parentElement?.focus();
  };
  const box = h(
      'div', {class: 'notice warn', role: 'alert', 'data-request': request},
      h('div', null, h('strong', null, t('warning about', {name})), texts.map((text) => h('p', null, text))),
      h('button', {type: 'button', class: 'quiet', 'aria-label': t('close warning'), onclick: close},
        icon('close')));
  warnings.prepend(box);
  if (method !== 'GET') scrollTo(0, 0);
}

onWarnings(showWarnings);
