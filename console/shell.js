// SPDX-License-Identifier: Apache-2.0
// The frame around every screen: the side navigation, and the header with the search field and the account.
import {currentPath} from './address.js';
import {signOut} from './api.js';
import {action, messages} from './components.js';
import {h} from './dom.js';
import {menuLinks} from './features.js';
import {mayDiscard} from './form.js';
import {language, languages, t} from './texts.js';
import {icon, mark} from './ui/icons.js';
import {warnings} from './ui/warnings.js';

const SEARCH = '/console/search';
const MENUS = ['main', 'govern', 'operate'];

/** @param {string} theme */
function setTheme(theme) { document.documentElement.dataset.theme = theme; }

/**
 * A setting that this browser remembers.
 * @param {string} name
 * @param {Record<string, string>} options
 * @param {string} current
 * @param {(value: string) => void} apply
 */
function preference(name, options, current, apply) {
  const choices =
      Object.entries(options).map(([value, text]) => h('option', {value, selected: value === current}, text));
  const select = h('select', {'aria-label': t(name), name}, choices);
  select.addEventListener('change', () => {
    localStorage.setItem(name, select.value);
    apply(select.value);
  });
  return select;
}

function preferences() {
  const theme = localStorage.getItem('theme') ?? 'system';
  const themes = {system: t('theme.system'), light: t('theme.light'), dark: t('theme.dark')};
  setTheme(theme);
  return h(
      'div', {class: 'preferences'}, preference('theme', themes, theme, setTheme),
      preference('language', languages, language, () => location.reload()));
}

/**
 * Enter opens the results. While they are open, they follow the typing.
 * @param {Reader} reader
 */
function searchField(reader) {
  const label = t('filter.search');
  const input =
      h('input', {type: 'search', placeholder: label, 'aria-label': label, 'aria-keyshortcuts': '/'});
  let waiting = 0;
  function search() {
    clearTimeout(waiting);
    if (currentPath() !== SEARCH)
      return reader.go(`${SEARCH}?${new URLSearchParams({q: input.value.trim()})}`);
    const url = new URL(location.href);
    url.searchParams.set('q', input.value.trim());
    history.replaceState(null, '', url);
    return reader.reload();
  }
  input.addEventListener('input', () => {
    clearTimeout(waiting);
    waiting = setTimeout(() => currentPath() === SEARCH && search(), 150);
  });
  addEventListener('keydown', (event) => {
    const target = /** @type {Element} */ (event.target);
    if (event.key !== '/' || event.ctrlKey || event.metaKey ||
        target.closest('input, textarea, select, dialog'))
      return;
    event.preventDefault();
    input.focus();
    input.select();
  });
  const element =
      h('form', {role: 'search', class: 'search'}, icon('search'), input,
        h('kbd', {'aria-hidden': 'true'}, '/'));
  element.addEventListener('submit', (event) => {
    event.preventDefault();
    search();
  });
  return {element, input};
}

/** @param {Reader} reader */
const places = (reader) => MENUS.flatMap((menu) => {
  const links = menuLinks(menu, reader)
                    .map(
                        (link) =>
                            h('a', {href: link.href, 'aria-current': link.current && 'page'},
                              icon(link.icon ?? 'package'), t(link.text)));
  return links.length && menu !== 'main' ? [h('p', null, t(`menu.${menu}`)), ...links] : links;
});

/** @param {Reader} reader */
function identity(reader) {
  if (reader.me.anonymous) return [h('a', {class: 'button first', href: '/console/sign-in'}, t('sign in'))];
  const {name} = reader.me;
  const leave = async () => {
    if (!await mayDiscard(document.body)) return;
    await signOut();
    reader.me = null;
    await reader.reload();
  };
  return [
    h('a', {href: '/console/account', class: 'account', 'aria-label': name},
      h('span', {class: 'avatar', 'data-initial': [...name][0]}), h('span', {class: 'name'}, name)),
    action(icon('exit'), leave, {kind: 'quiet', name: t('sign out')}),
  ];
}

/**
 * Puts the frame into the document.
 * @param {Reader} reader
 */
export function makeShell(reader) {
  const {body} = document;
  const navigation = h('div', {class: 'places'});
  const self = h('div', {class: 'self'});
  const main = h('main', {id: 'main', tabindex: -1});
  const loading = h('div', {class: 'progress', hidden: true});
  const search = searchField(reader);
  const brand = () => h('a', {class: 'brand', href: '/console/'}, mark(), h('span', null, 'Pantera'));
  const toggle =
      h('button', {type: 'button', class: 'quiet menu', 'aria-label': t('menu'), 'aria-controls': 'side'},
        icon('menu'));
  const side = h(
      'nav', {id: 'side', class: 'side', 'aria-label': t('navigation')}, brand(), navigation, preferences());
  /** @param {boolean} open */
  function setMenu(open) {
    toggle.ariaExpanded = String(open);
    body.classList.toggle('menu-open', open);
  }
  toggle.addEventListener('click', () => setMenu(toggle.ariaExpanded !== 'true'));
  addEventListener('keydown', ({key}) => {
    if (key !== 'Escape' || toggle.ariaExpanded !== 'true') return;
    setMenu(false);
    toggle.focus();
  });
  body.append(
      h('a', {class: 'skip', href: '#main'}, t('skip')),
      h('header', {class: 'top'}, toggle, search.element, self), side, loading, main, messages);

  /** @param {View} view */
  function present(view) {
    const known = Boolean(reader.me) && !reader.me.must_change_password;
    const searching = currentPath() === SEARCH;
    const typing = searching && document.activeElement === search.input;
    body.className = known ? 'inside' : 'outside';
    setMenu(false);
    navigation.replaceChildren(...(known ? places(reader) : []));
    self.replaceChildren(...(reader.me ? identity(reader) : []));
    document.title = `${view.title} · Pantera`;
    if (!reader.me || reader.me.anonymous) warnings.replaceChildren();
    main.replaceChildren(warnings, ...h('div', null, view.content).childNodes);
    if (typing) return;
    search.input.value = searching ? new URLSearchParams(location.search).get('q') ?? '' : '';
    /** @type {HTMLElement} */ (main.querySelector('[autofocus]') ?? main).focus({preventScroll: true});
  }
  return {loading, present};
}
