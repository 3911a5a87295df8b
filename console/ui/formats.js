// SPDX-License-Identifier: Apache-2.0
// The badge and the name of each format. The drawings are our own, and are not the ecosystems' logos.
import {tag} from '../components.js';
import {h, svg} from '../dom.js';
import {t} from '../texts.js';

import {circle, icon} from './icons.js';

/**
 * Name, colour, and a path on the icons' grid. A format without an entry gets the badge of plain files.
 * @type {Record<string, [string, string, string]>}
 */
const FORMATS = {
  apk: ['Alpine', '#0d597f', 'M3 18 9.5 7.5 16 18M13 13l2.5-4L21 18M7 15l2.5 3'],
  cargo: ['Cargo', '#b45309', 'M5 5h14v14H5zM5 8.5h14M5 15.5h14M7 15.5l10-7'],
  conan: ['Conan', '#2b6cb0', 'M11 8.5a4.2 4.2 0 1 0 0 7M11 12h4M13 10v4M17.5 12h4M19.5 10v4'],
  conda: ['Conda', '#2f855a', 'M17.5 7.5C16 4 7 4 7 8.5s10 2.5 10 7-9.5 4.5-11 1M17.5 7.5l2 1'],
  cran: ['CRAN', '#1f5fb4', 'M8 19V5h5a3.8 3.8 0 0 1 0 7.6H8M12.5 12.6 17 19'],
  deb: [
    'Debian', '#be185d',
    'M12 12a1.5 1.5 0 0 1 3 0 3.5 3.5 0 0 1-7 0 5.5 5.5 0 0 1 11 0 7.2 7.2 0 0 1-11.5 5.8'
  ],
  docker: ['Docker', '#0b76c9', 'M3.5 13.5h17L18 19H6zM7 13.5v-4h10v4M12 13.5v-8h5v4'],
  file: ['Files', '#5b6478', 'M7 4h6.5L18 8.5V20H7zM13 4v5h5M10 13h5M10 16.5h5'],
  galaxy: ['Ansible', '#374151', `${circle(12, 12, 4.5)}M7.7 11C1 16 4 19 13.5 14.5S22 5 15.5 9`],
  gem: ['RubyGems', '#c81e3a', 'M7.5 5.5h9L20.5 10 12 19.5 3.5 10zM3.5 10h17M9 10l3 9.5 3-9.5'],
  go: ['Go', '#0e8aa8', 'M19.5 8.5A5.5 5.5 0 1 0 21 12.5h-5M3 9.5h4M2.5 12.5H6M4.5 15.5H7'],
  gradle: ['Gradle', '#115e67', 'M4 19h16V5h-5.3v4.7H9.3v4.6H4z'],
  helm: ['Helm', '#27359c', `${circle(12, 12, 5.5)}M12 3.5v17M4.6 7.8l14.8 8.4M4.6 16.2l14.8-8.4`],
  hexpm: ['Hex', '#7e3bb5', `M8 5h8l4 7-4 7H8l-4-7z${circle(12, 12, 2.2)}`],
  huggingface: [
    'Hugging Face', '#a16207',
    `${circle(6, 12, 2)}${circle(18, 6, 2)}${circle(18, 18, 2)}M8 11l8-4M8 13l8 4M18 8v8`
  ],
  maven: ['Maven', '#c2410c', 'M5 20 14.5 9.5M8 16.5C6.5 9 12 4.5 19.5 4.5c0 7.5-4 13-11.5 12z'],
  npm: ['npm', '#cb2d2d', 'M7 18V7M7 11c1.5-5 10-5.5 10 .5V18'],
  nuget: ['NuGet', '#1d4f91', `${circle(14.5, 14.5, 5)}${circle(6.5, 6.5, 2)}M14.5 14.5h.1`],
  pakx: ['Pakx', '#4d7c0f', 'M12 4 5 8v8l7 4 7-4V8zM9.5 9.5l5 5M14.5 9.5l-5 5'],
  php: [
    'Composer', '#5b5fa8', 'M9.5 7.5 4.5 12l5 4.5M13.5 9a3 3 0 1 1 4.3 2.7c-.9 .5-1.3 1-1.3 2M16.5 17.4v.1'
  ],
  pub: ['Dart', '#0369a1', 'M5 19 16 8M16 8l-.5-4 4.5 4.5zM5 19l1-4.5M5 19l4.5-1M11 9.5l3.5 3.5'],
  pypi: ['PyPI', '#2f6aa3', `M4.5 19v-9.5${circle(7.7, 12, 3.2)}M14 8.5l3 7M20.5 8.5 16 19`],
  rpm: ['RPM', '#9f1d1d', 'M5.5 17.5a8 8 0 1 1 13 0M12 13.5l4-4.5M12 13.5h.1'],
  terraform: ['Terraform', '#6741d9', 'M3.5 18.5 10 7l4 7 2-3 4.5 7.5zM17 6h.1'],
};

/** @param {string} type a repository's type, such as "npm-proxy" */
export const formatOf = (type) => type.replace(/-(proxy|group)$/, '');

/** @param {string} type */
export const kindOf = (type) => type.match(/-(proxy|group)$/)?.[1] ?? 'hosted';

/** @param {string} type */
export const formatName = (type) => FORMATS[formatOf(type)]?.[0] ?? formatOf(type);

/**
 * @param {string} type a format, or a repository's type
 * @param {''|'small'|'large'} size
 */
export function formatBadge(type, size = '') {
  const [, colour, path] = FORMATS[formatOf(type)] ?? FORMATS.file;
  return h(
      'span', {class: `badge ${size}`, title: formatName(type), 'aria-hidden': 'true'},
      svg('svg', {viewBox: '-4 -4 32 32'},
          svg('rect', {x: -4, y: -4, width: 32, height: 32, rx: 8, fill: colour}), svg('path', {d: path})));
}

/** @type {Record<string, string>} */
export const KIND_ICONS = {
  hosted: 'package',
  proxy: 'cloud',
  group: 'layers'
};

/** @param {string} type */
export const kindTag = (type) => tag([icon(KIND_ICONS[kindOf(type)]), t(`kind.${kindOf(type)}`)]);
