// SPDX-License-Identifier: Apache-2.0
// Radio buttons that look like tiles, to choose a format or a kind of repository.
import {h} from '../../dom.js';
import {t} from '../../texts.js';
import {formatBadge, formatName, KIND_ICONS} from '../../ui/formats.js';
import {icon} from '../../ui/icons.js';

const COMMON_FIRST = ['npm', 'pypi', 'maven', 'docker', 'go', 'cargo', 'nuget', 'helm', 'deb', 'rpm'];

/**
 * @type {(name: string, choices: [string, Content][], current: string, choose: (value: string) => void) =>
 *     HTMLElement}
 */
const tiles = (name, choices, current, choose) =>
    h('fieldset', {class: `tiles ${name}`}, h('legend', null, t(name)),
      h('div', null,
        choices.map(
            ([value, content]) =>
                h('label', null,
                  h('input',
                    {type: 'radio', name, value, checked: value === current, onchange: () => choose(value)}),
                  content))));

/** @type {(formats: string[], current: string, choose: (format: string) => void) => HTMLElement} */
export function formatTiles(formats, current, choose) {
  const ordered = new Set([...COMMON_FIRST.filter((format) => formats.includes(format)), ...formats]);
  return tiles(
      'format', [...ordered].map((format) => [format, [formatBadge(format), formatName(format)]]), current,
      choose);
}

/** @type {(current: string, choose: (kind: string) => void) => HTMLElement} */
export function kindTiles(current, choose) {
  /** @type {[string, Content][]} */
  const choices =
      Object.entries(KIND_ICONS)
          .map(([kind, symbol]) => [kind, [
                 h('span', {class: 'symbol'}, icon(symbol)),
                 h('span', {class: 'stack'}, t(`kind.${kind}`), h('small', null, t(`kind.${kind}.why`)))
               ]]);
  return tiles('kind', choices, current, choose);
}
