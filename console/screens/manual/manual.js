// SPDX-License-Identifier: Apache-2.0
// Shows a page of the manual below a search field. It calls no API, so it works without a session.
import {Failure} from '../../api.js';
import {filtered, screen} from '../../components.js';
import {h} from '../../dom.js';
import {externalLink, renderer} from '../../readme.js';
import {t} from '../../texts.js';
import {command} from '../../ui/copy.js';
import {manualUrl} from '../../ui/manual.js';
import {card} from '../../ui/parts.js';

import {CONTENTS, loadPages} from './pages.js';
import {searchResults} from './results.js';

/** @typedef {import('./pages.js').Page} Page */

/**
 * A link to a source file becomes plain text, because the server does not have the file.
 * @type {(url: string, page: Page, pages: Map<string, Page>) => object|null}
 */
function linkAttributes(url, page, pages) {
  if (url.startsWith('#')) return {href: url};
  if (url.includes(':')) return externalLink(url);
  const {pathname, hash} = new URL(url, `${location.origin}/${page.path}`);
  const path = pathname.slice(1);
  return pages.has(path) ? {href: manualUrl(path + hash)} : null;
}

/** @type {(page: Page, pages: Map<string, Page>) => HTMLElement} */
function article(page, pages) {
  const render = renderer({idOf: (name) => name, linkAttributes: (url) => linkAttributes(url, page, pages)});
  // The screen shows the title. Pictures are left out: they only repeat a table, or show the console itself.
  const [, ...body] = page.parts;
  const element = h('article', {class: 'readme', lang: 'en'}, body.map(render));
  for (const picture of element.querySelectorAll('p:has(> .image)')) picture.remove();
  for (const code of element.querySelectorAll('pre')) code.replaceWith(command(code.textContent.trimEnd()));
  return element;
}

/** @param {Page} page */
function outline({sections}) {
  const links = sections.filter(({level}) => level === 2)
                    .map(({anchor, heading}) => h('li', null, h('a', {href: `#${anchor}`}, heading)));
  const title = t('manual.outline');
  return links.length > 1 &&
      h('nav', {'aria-label': title}, h('strong', null, title), h('ul', {lang: 'en'}, links));
}

/** @type {ScreenMaker} */
export async function manual([path = CONTENTS]) {
  const pages = await loadPages();
  const page = pages.get(path);
  if (!page) throw new Failure(404, t('no screen'));
  const content = h('div', {class: 'manual'}, outline(page), card(null, article(page, pages)));
  const search = await filtered(t('manual.search'), (/** @type {string} */ query) => {
    content.hidden = query !== '';
    return {element: query && searchResults(pages, query)};
  });
  const above = path === CONTENTS ? undefined : [[t('manual.title'), manualUrl('')]];
  return screen({title: page.title, above}, search, content);
}
