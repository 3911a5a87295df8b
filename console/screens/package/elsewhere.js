// SPDX-License-Identifier: Apache-2.0
// A colleague's link can name a repository that the reader sees only through a group.
import {get} from '../../api.js';
import {packageUrl, row, rows, screen} from '../../components.js';
import {h} from '../../dom.js';
import {t} from '../../texts.js';
import {card} from '../../ui/parts.js';

/**
 * Offers the other repositories in which the reader can open the package. Throws `failure` if there is none.
 * @type {(failure: Json, repository: string, name: string, version: string|null) => Promise<View>}
 */
export async function packageElsewhere(failure, repository, name, version) {
  if (failure.status !== 404) throw failure;
  const {items} = await get(`/search/packages?${new URLSearchParams({q: `"${name.replaceAll('"', ' ')}"`})}`)
                      .catch(() => ({items: []}));
  const others = items.filter((/** @type {Json} */ item) => [item.title, item.name].includes(name))
                     .flatMap((/** @type {Json} */ item) => item.repositories)
                     .filter((/** @type {string} */ other) => other !== repository);
  if (others.length === 0) throw failure;
  const link = (/** @type {string} */ other) => row(h('a', {href: packageUrl(other, name, version)}, other));
  return screen(
      {title: name, lead: t('package.not here', {repository})},
      card(t('package.elsewhere'), rows(others.map(link), '')));
}
