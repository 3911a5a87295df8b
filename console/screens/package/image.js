// SPDX-License-Identifier: Apache-2.0
// The parts of the page of a container image: its tags by digest, platforms, layers, labels and referrers.
import {currentPath} from '../../address.js';
import {packageUrl, row, tabs, tag, time} from '../../components.js';
import {h} from '../../dom.js';
import {number, size, t} from '../../texts.js';
import {copyField} from '../../ui/copy.js';
import {icon} from '../../ui/icons.js';
import {card} from '../../ui/parts.js';
import {sortableTable} from '../../ui/table.js';
import {briefFindingTags} from '../policy/findings.js';

import {historyCard} from './history.js';

/**
 * The beginning of a digest is enough to tell images apart.
 * @param {string} version
 */
export const shortName = (version) => version.replace(/^(sha\d+:[0-9a-f]{12})[0-9a-f]+$/, '$1');

/**
 * Images are the usual case, so only other kinds get a tag.
 * @param {Json} image
 */
export const manifestKindTag = ({kind}) => kind && kind !== 'image' && tag(t(`image.kind.${kind}`), 'info');

/** @param {string} digest */
const digestField = (digest) => copyField(digest, shortName(digest), shortName(digest));

/** @type {(platform: Json) => boolean} */
const isStored = (platform) => 'size' in platform;

/**
 * What the standard annotations and labels of an image say, in the form of a package's version.
 * @param {Json} image
 */
export function imageFacts(image) {
  const all = {...image.platforms?.find(isStored)?.labels, ...image.annotations};
  const text = (/** @type {string} */ name) => {
    const value = all[`org.opencontainers.image.${name}`];
    return typeof value === 'string' ? value : undefined;
  };
  return {
    summary: text('description'),
    license: text('licenses'),
    links: {homepage: text('url'), source: text('source'), documentation: text('documentation')},
    imageTags: image.tags,
  };
}

/** @type {(repository: string, about: Json, shown: Json) => Content} */
function imagesCard(repository, about, shown) {
  const link = (/** @type {string} */ version, /** @type {Content} */ text) =>
      h('a', {href: packageUrl(repository, about.title, version)}, text);
  const isBlocked = (/** @type {Json} */ image) =>
      about.versions.some((/** @type {Json} */ v) => v.digest === image.digest && v.blocked);
  const versionOf = new Map(about.versions.map((/** @type {Json} */ v) => [v.digest, v]));
  /** @type {import('../../ui/table.js').Column[]} */
  const columns = [
    {
      title: t('image.tags'),
      cell: (image) => h(
          'span', {class: 'chips', 'aria-current': image.digest === shown.digest && 'true'},
          image.tags.length ? image.tags.map((/** @type {string} */ name) => link(name, name)) :
                              link(image.digest, t('image.untagged')),
          manifestKindTag(image),
          image.referrers?.some((/** @type {Json} */ r) => r.kind === 'signature') &&
              tag([icon('shield'), t('referrer.signature')]),
          isBlocked(image) && tag(t('blocked'), 'bad'), briefFindingTags(versionOf.get(image.digest) ?? {})),
    },
    {
      title: t('image.digest'),
      minor: true,
      cell: (image) => h('code', {title: image.digest}, image.digest.split(':')[1].slice(0, 12))
    },
    {
      title: t('image.platforms'),
      minor: true,
      cell: (image) =>
          h('span', {class: 'chips'},
            image.platforms?.map((/** @type {Json} */ p) => p.platform && tag(p.platform))),
    },
    {
      title: t('size'),
      numeric: true,
      sort: (image) => image.size ?? 0,
      cell: (image) => image.size > 0 && size(image.size)
    },
    {
      title: t('image.pushed'),
      numeric: true,
      sort: (image) => image.pushed,
      cell: (image) => time(image.pushed)
    },
  ];
  return card(
      {title: [t('image.images'), ' ', tag(number(about.images.length))]},
      h('div', {class: 'images'}, sortableTable({label: t('image.images'), columns, items: about.images})));
}

/** @param {Json[]} layers */
function layersTable(layers) {
  const largest = Math.max(1, ...layers.map((layer) => layer.size));
  const step = (/** @type {Json} */ layer) => (layer.command ?? layer.title ?? layer.media_type ??
                                               '').replace(/^\/bin\/sh -c (#\(nop\) +)?| # buildkit$/g, '');
  return h(
      'ol', {class: 'rows layers'},
      layers.map(
          (layer) =>
              row(h('span', {class: 'stack grow'}, h('code', null, step(layer)),
                    h('small', {title: layer.digest}, shortName(layer.digest))),
                  h('span', {class: 'stack weight'}, size(layer.size),
                    h('progress', {max: largest, value: layer.size, 'aria-hidden': 'true'})))));
}

/** @type {(title: string, values: Json) => Content} */
function pairsCard(title, values) {
  const pairs = Object.entries(values ?? {}).filter(([, value]) => value);
  return pairs.length > 0 &&
      card(title,
           h('dl', {class: 'pairs'},
             pairs.map(
                 ([name, value]) =>
                     h('div', null, h('dt', null, name), h('dd', null, h('code', null, String(value)))))));
}

/** @type {(image: Json, query: URLSearchParams) => Content} */
function platformCards(image, query) {
  /** @type {Json[]} */
  const platforms = image.platforms ?? [];
  const chosen =
      platforms.find((p) => p.digest === query.get('platform')) ?? platforms.find(isStored) ?? platforms[0];
  if (!chosen) return null;
  const address = (/** @type {Json} */ platform) =>
      `${currentPath()}?${new URLSearchParams({...Object.fromEntries(query), platform: platform.digest})}`;
  return [
    card(
        {
          title: t('image.layers'),
          lead: [chosen.platform, isStored(chosen) && size(chosen.size)].filter(Boolean).join(' · ')
        },
        platforms.length > 1 &&
            tabs(
                t('image.platforms'),
                ...platforms.map((p) => [p.platform ?? shortName(p.digest), address(p), p === chosen])),
        chosen.layers ? layersTable(chosen.layers) : h('p', {class: 'quiet'}, t('image.not cached'))),
    pairsCard(t('image.run'), {
      [t('image.entrypoint')]: chosen.entrypoint?.join(' '),
      [t('image.command')]: chosen.command?.join(' '),
      [t('image.user')]: chosen.user,
    }),
    pairsCard(t('image.labels'), chosen.labels),
  ];
}

/** @type {(repository: string, about: Json, image: Json) => Content} */
function referrersCard(repository, about, {referrers = []}) {
  const line = (/** @type {Json} */ {digest, kind, artifact_type: type}) => {
    const text = t(`referrer.${kind}`);
    const isHere = [...about.versions, ...about.parts ?? []].some((v) => v.version === digest);
    return row(
        h('span', {class: 'symbol'}, icon(kind === 'signature' ? 'shield' : 'file')),
        h('span', {class: 'stack grow'},
          isHere ? h('a', {class: 'plain', href: packageUrl(repository, about.title, digest)}, text) : text,
          h('small', null, type ?? shortName(digest))));
  };
  return card(
      {title: t('image.referrers'), lead: t(referrers.length ? 'image.not verified' : 'image.no referrers')},
      referrers.length > 0 && h('ul', {class: 'rows'}, referrers.map(line)));
}

/**
 * @param {string} repository
 * @param {Json} about all images of the name
 * @param {Json} image the one that is shown, with its layers
 * @param {URLSearchParams} query
 */
export const imageParts = async (repository, about, image, query) => ({
  main: [
    imagesCard(repository, about, image), await historyCard(repository, about), platformCards(image, query),
    pairsCard(t('image.annotations'), image.annotations)
  ],
  side: [
    card(
        t('image.digest'), h('p', null, digestField(image.digest)),
        h('p', {class: 'quiet media'}, image.artifact_type ?? image.media_type),
        image.subject &&
            h('a', {href: packageUrl(repository, about.title, image.subject)}, t('image.subject'))),
    referrersCard(repository, about, image),
  ],
});
