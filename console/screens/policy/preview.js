// SPDX-License-Identifier: Apache-2.0
// Tries a rule for vulnerable versions on a proxy's recent downloads.
import {get} from '../../api.js';
import {packageUrl, repositoryUrl, row, rows, tag} from '../../components.js';
import {h} from '../../dom.js';
import {form} from '../../form.js';
import {t} from '../../texts.js';
import {card, notice} from '../../ui/parts.js';

import {proxyNames} from './allow.js';

const SWITCHES = {
  refuse_unknown: false,
  only_fixed: false,
  only_unused: false
};
const SEVERITIES = ['critical', 'high', 'medium', 'low'];

/** @type {(repo: string, answer: Json) => HTMLElement} */
function resultCard(repo, answer) {
  const line = (/** @type {Json} */ item) =>
      row(h('span', {class: 'stack grow'},
            h('a', {href: packageUrl(repo, item.package, item.version)}, `${item.package} ${item.version}`),
            h('small', null, item.downloaders?.join(', '))),
          item.advisories.map((/** @type {string} */ id) => tag(id)));
  return card(
      {title: repo, actions: h('a', {href: `${repositoryUrl(repo)}/settings`}, t('rule preview.set'))},
      !answer.has_advisories && notice('warn', t('rule preview.no data')),
      (answer.hasMore || !answer.complete) && notice('warn', t('rule preview.partial')),
      rows(answer.items.map(line), t('rule preview.none')));
}

/** @returns {Promise<Content>} nothing if there is no proxy */
export async function rulePreview() {
  const proxies = await proxyNames();
  const result = h('div', {'aria-live': 'polite'});
  const fields = [
    {name: 'repo', type: 'word', required: true, values: proxies},
    {name: 'advisories.refuse_from', type: 'word', required: true, values: SEVERITIES},
    ...Object.keys(SWITCHES).map((key) => ({name: `advisories.${key}`, type: 'switch', default: false})),
  ];
  const submit = async (/** @type {Json} */ {repo, advisories}) => {
    const rule = new URLSearchParams({...SWITCHES, ...advisories});
    const answer = await get(`/repositories/${encodeURIComponent(repo)}/advisory-preview?${rule}`);
    result.replaceChildren(resultCard(repo, answer));
  };
  const heading = {title: t('rule preview'), lead: t('about rule preview')};
  return proxies.length > 0 &&
      h('div', {class: 'grid'}, card(heading, form({
                                       manual: 'docs/guide/vulnerabilities.md#blocking-vulnerable-versions',
                                       fields,
                                       submit,
                                       label: t('preview'),
                                       query: true
                                     })),
        result);
}
