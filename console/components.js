// SPDX-License-Identifier: Apache-2.0
// What screens are made of: links, lists, tables, dialogs, buttons that do something.
import {currentPath} from './address.js';
import {encodePath} from './api.js';
import {h} from './dom.js';
import {listen} from './events.js';
import {menuLinks} from './features.js';
import {dateTime, t, when} from './texts.js';

// --- addresses ---

export const repositoryUrl = (repository) => `/console/repositories/${encodeURIComponent(repository)}`;
export const filesUrl = (repository, folder = '') =>
    `${repositoryUrl(repository)}/files/${encodePath(folder)}`;
export const packageUrl = (repository, name, version) => `${repositoryUrl(repository)}/packages/${
    encodePath(name)}${version ? `?version=${encodeURIComponent(version)}` : ''}`;
export const downloadUrl = (repository, file) => `/api/v1/repositories/${
    encodeURIComponent(repository)}/artifact/download?path=${encodeURIComponent(file)}`;

// --- small parts ---

// `title`: a text, or a list that begins with one.
export const page = (title, ...content) => ({
  title: [title].flat()[0],
  content: [h('h1', null, title), content],
});
// A screen one level below another one: `above` is [text, address].
export const below = (above, title, ...content) => ({
  title: [title].flat()[0],
  content: [path(t('path'), above), h('h1', null, title), content],
});
/**
 * A screen with a full heading. `above`: links [text, address] to the levels above. `badge` stands before the
 * title and `beside` after it. `lead`: a sentence below. `actions`: buttons at the right.
 * @param {{title: string, above?: string[][], badge?: Content, beside?: Content, lead?: Content,
 *     actions?: Content}} heading
 * @param {...Content} content
 * @returns {View}
 */
export const screen = ({title, above, badge, beside, lead, actions}, ...content) => ({
  title,
  content: [
    above && path(t('path'), ...above),
    h('div', {class: 'heading'}, badge,
      h('div', {class: 'title'}, h('div', null, h('h1', null, title), beside), lead && h('p', null, lead)),
      actions && buttons(actions)),
    content,
  ],
});
export const section = (title, ...content) => h('section', null, h('h2', null, title), content);
export const time = (text) => text && h('time', {datetime: text, title: dateTime(text)}, when(text));
// A status pill. A `kind` adds a colour and a dot.
/** @type {(text: Content, kind?: string, title?: string|null) => HTMLElement} */
export const tag = (text, kind = '', title = null) => h('span', {class: `tag ${kind}`, title}, text);
export const row = (...content) => h('li', null, content);
export const rows = (items, empty) => items.length ? h('ul', {class: 'rows'}, items) : nothing(empty);
// `empty`: a sentence, or an emptyState().
const nothing = (empty) => typeof empty === 'string' ? h('p', {class: 'nothing'}, empty) : empty;

// Where the screen is: links to the levels above it.
export const path = (label, ...links) => h(
    'nav',
    {class: 'path', 'aria-label': label},
    h(
        'ol',
        null,
        links.map(([text, href]) => h('li', null, h('a', {href}, text))),
        ),
);

export const tabs = (label, ...links) => h(
    'nav',
    {class: 'tabs', 'aria-label': label},
    links.filter(Boolean).map(
        ([text, href, current]) =>
            h('a', {href, 'aria-current': (current ?? href === currentPath()) && 'page'}, text),
        ),
);

// The tabs that features have declared for a menu.
export const menuTabs = (menu, reader) =>
    tabs(t(menu), ...menuLinks(menu, reader).map(({text, href, current}) => [t(text), href, current]));

export const facts = (...entries) => h(
    'dl',
    {class: 'facts'},
    entries.filter(([, value]) => value || value === 0)
        .map(([name, value]) => h('div', null, h('dt', null, name), h('dd', null, value))),
);

// `columns`: the texts above them. A row is a list of cells.
export const table = (label, columns, lines) => h(
    'div',
    {class: 'wide', tabindex: 0, role: 'region', 'aria-label': label},
    h(
        'table',
        null,
        h(
            'thead',
            null,
            h(
                'tr',
                null,
                columns.map((column) => (column ? h('th', {scope: 'col'}, column) : h('td'))),
                ),
            ),
        h(
            'tbody',
            null,
            lines.map(
                ([first, ...cells]) => h(
                    'tr',
                    null,
                    h('th', {scope: 'row'}, first),
                    cells.map((cell) => h('td', null, cell)),
                    ),
                ),
            ),
        ),
);

// --- messages, buttons, dialogs ---

export const messages = h('div', {class: 'messages', role: 'status'});

export function tell(text, kind = '') {
  const message = h('p', {class: kind, role: kind === 'bad' && 'alert'}, text);
  // An open dialog covers everything else, so errors belong into it.
  ((kind === 'bad' && document.querySelector('dialog[open]')) || messages).append(message);
  setTimeout(() => message.remove(), 8000);
}

// Runs `work` once at a time and shows its error. app.js asks people to sign in again if the session has
// ended.
/**
 * @type {(element: Element, work: () => unknown, failed?: (text: string, error: Json) => void) =>
 *     Promise<void>}
 */
export async function attempt(element, work, failed = (text) => tell(text, 'bad')) {
  if (element.ariaBusy === 'true') return;
  element.ariaBusy = 'true';
  messages.replaceChildren();  // an old 'Saved' must not seem to confirm this action
  try {
    await work();
  } catch (error) {
    failed(error.message, error);
    if (error.status === 401) document.dispatchEvent(new Event('signed-out'));
  } finally {
    element.ariaBusy = 'false';
  }
}

// `name`: what a screen reader says, if the label alone does not tell what the button is for.
/**
 * @type {(label: Content, work: () => unknown, options?: {name?: string|null, kind?: string}) =>
 *     HTMLButtonElement}
 */
export function action(label, work, {name = null, kind = ''} = {}) {
  const button = h(
      'button',
      {
        type: 'button',
        class: kind,
        'aria-label': name,
        title: label instanceof Element && name,
        onclick: () => attempt(button, work)
      },
      label,
  );
  return button;
}

let dialogCount = 0;

export function dialog(title, ...content) {
  const id = `dialog-title-${(dialogCount += 1)}`;  // a question can open above another dialog
  function onclose() {
    box.remove();
    // The button that opened it is gone if the screen was shown again.
    if (document.activeElement === document.body) document.querySelector('main').focus({preventScroll: true});
  }
  const box = h(
      'dialog',
      {'aria-labelledby': id, onclose},
      h('h2', {id}, title),
      content,
  );
  document.body.append(box);
  box.showModal();
  return box;
}

export const buttons = (...content) => h('div', {class: 'buttons'}, content);

/**
 * Asks before something is lost. `refusal` labels the safe choice, which has the focus.
 * @type {(question: string, consent: string, refusal?: string) => Promise<boolean>}
 */
export const confirmed = (question, consent, refusal = t('cancel')) => new Promise((resolve) => {
  const box = dialog(
      question,
      buttons(action(refusal, () => box.close()), action(consent, () => box.close('yes'), {kind: 'bad'})));
  box.addEventListener('close', () => resolve(box.returnValue === 'yes'));
});

// A button that first asks whether people are sure. `question`: a text, or a function that fetches one.
export const carefully = (label, question, work, options = {}) => action(
    label,
    async () => {
      const box = dialog(
          typeof question === 'function' ? await question() : question,
          buttons(
              action(
                  label,
                  async () => {
                    await work();
                    box.close();
                  },
                  {kind: 'bad'},
                  ),
              action(t('cancel'), () => box.close()),
              ),
      );
    },
    options,
);

// --- lists ---

// A list that asks for the next page when its end comes into view. `load(last, n)` gets the last entry and
// the number of the page, and returns { items, hasMore }.
export function endless(load, show, empty) {
  const list = h('div', {class: 'pages'});
  const end = h('div', {class: 'end', role: 'status'});
  let last = null;
  let number = 0;
  let busy = false;
  async function more() {
    if (busy) return;
    busy = true;
    try {
      const {items, hasMore} = await load(last, number);
      const entries = items.map(show).filter(Boolean);
      if (entries.length) {
        const part = h('ul', {class: 'rows'}, entries);
        part.style.containIntrinsicSize = `auto ${entries.length * 2.85}rem`;  // until it was in view once
        list.append(part);
      }
      last = items.at(-1) ?? last;
      number += 1;
      end.replaceChildren(list.childElementCount ? '' : nothing(empty));
      observer.unobserve(end);
      if (hasMore) observer.observe(end);  // reports at once if the end is still in view
    } finally {
      busy = false;
    }
  }
  const observer = new IntersectionObserver(
      ([entry]) => entry.isIntersecting && more().catch((e) => {
        end.textContent = e.message;
      }),
      {rootMargin: '600px'},
  );
  return {element: h('div', null, list, end), first: more()};
}

// A field that narrows what is below it while people type. `make(text)` returns { element, first }; `first`
// is a promise of the first entries. Enter opens the first link. The text is in the address, so it survives a
// reload. `changedBy(event)`: whether an event of the cluster changes the list.
export async function filtered(label, make, changedBy) {
  const place = h('div');
  const input = h('input', {
    type: 'search',
    id: 'filter',
    placeholder: label,
    'aria-label': label,
    value: new URLSearchParams(location.search).get('q'),
  });
  let shown;  // the text of the newest list; an older one may arrive later
  async function show(again) {
    const text = again ? shown : input.value.trim();
    if (text === shown && !again) return;
    if (shown !== undefined && !again) {
      const url = new URL(location.href);
      if (text)
        url.searchParams.set('q', text);
      else
        url.searchParams.delete('q');
      history.replaceState(null, '', url);
    }
    shown = text;
    const list = make(text);
    await list.first;
    if (text !== shown) return;
    const focused = place.contains(document.activeElement) && document.activeElement.getAttribute('href');
    place.replaceChildren(list.element);
    if (focused) place.querySelector(`a[href="${CSS.escape(focused)}"]`)?.focus();
  }
  let waiting;
  input.addEventListener('input', () => {
    clearTimeout(waiting);
    waiting = setTimeout(() => input.isConnected && show().catch((e) => tell(e.message, 'bad')), 150);
  });
  input.addEventListener('keydown', async (event) => {
    if (event.key !== 'Enter') return;
    clearTimeout(waiting);
    await show();
    place.querySelector('li a, tbody a')?.click();
  });
  // At most once a second, and not while people have scrolled down or are about to press a button in it.
  let due = null;
  function update() {
    due = null;
    if (place.isConnected && !scrollY && !place.querySelector('button:hover, button:focus'))
      show(true).catch((e) => tell(e.message, 'bad'));
  }
  if (changedBy) await listen((event) => changedBy(event) && (due ??= setTimeout(update, 1000)));
  await show();
  return [input, place];
}
