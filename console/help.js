// SPDX-License-Identifier: Apache-2.0
// Helps people whose client does not work: tells why a request is answered as it is.
import {allPages, get} from './api.js';
import {action, row, screen, tag} from './components.js';
import {h} from './dom.js';
import {form} from './form.js';
import {t, translated} from './texts.js';
import {icon} from './ui/icons.js';
import {card} from './ui/parts.js';

// A shared link can have further parameters, which the server would refuse.
const PARAMETERS = ['url', 'repository', 'package'];

const verdicts = {
  passed: 'good',
  skipped: '',
  refused: 'bad'
};

const symbols = {
  passed: 'check',
  skipped: 'arrow',
  refused: 'block'
};

const stepRow = (reader) => ({step, verdict, repository, text, fix}) => row(
    h('span', {class: `symbol ${verdicts[verdict]}`}, icon(symbols[verdict])),
    h('span', {class: 'stack grow'},
      h('span', null, h('strong', null, translated(`step.${step}`) ?? step), ' ',
        repository && tag(repository)),
      h('small', null, text)),
    fix &&
        action(translated(`fix.${fix.text}`) ?? fix.text, () => reader.send(fix.method, fix.path, fix.body)),
    tag(t(`verdict.${verdict}`), verdicts[verdict]));

export async function explain(_, query, reader) {
  const parameters = new URLSearchParams([...query].filter(([key]) => PARAMETERS.includes(key)));
  const result = parameters.size > 0 && await get(`/explain?${parameters}`);
  const items = await allPages('/repositories');
  return screen(
      {title: t('explain'), lead: t('about explain')}, form({
        fields: [
          {name: 'question', type: 'text', required: true, attributes: {autofocus: !result}},
          {name: 'repo', type: 'word', none: t('explain.any repository'), values: items.map((r) => r.name)},
        ],
        value: {
          question: query.get('url') ?? query.get('package') ?? undefined,
          repo: query.get('repository') ?? undefined
        },
        label: t('explain'),
        // People paste whole error messages. Without a URL in it, the text is the name of a package.
        submit: ({question, repo}) => {
          const url = question.match(/https?:\/\/[^\s"'<>]+/)?.[0];
          const asked = url || !repo ? {url: url ?? question} : {repository: repo, package: question};
          return reader.go(`/console/explain?${new URLSearchParams(asked)}`);
        },
      }),
      result &&
          h('div', {class: 'narrow'},
            card(
                {title: t('explain.status', {status: result.status}), lead: h('code', null, result.url)},
                h('ol', {class: 'rows'}, result.steps.map(stepRow(reader))))));
}
