// SPDX-License-Identifier: Apache-2.0
// Helps people whose client does not work: tells why a request is answered as it is.
import {allPages, get} from './api.js';
import {action, row, screen, tag} from './components.js';
import {h} from './dom.js';
import {form} from './form.js';
import {allowDialog} from './screens/policy/allow.js';
import {t, translated} from './texts.js';
import {icon} from './ui/icons.js';
import {card, notice} from './ui/parts.js';

// A shared link can have further parameters, which the server would refuse.
const PARAMETERS = ['url', 'repository', 'package', 'method', 'user', 'token_id'];
const METHODS = ['GET', 'PUT', 'POST', 'PATCH', 'DELETE'];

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

const repair = (reader, repository, {method, path, body}) => body?.version ?
    allowDialog(reader, {subject: body.subject, version: body.version, repo: repository}) :
    reader.send(method, path, body);

// A question that the server does not understand stays in the form.
const ask = (parameters) => get(`/explain?${parameters}`).catch((error) => {
  if (error.status !== 400) throw error;
  return {problem: error.message};
});

const stepRow = (reader) => ({step, verdict, repository, text, fix}) =>
    row(h('span', {class: `symbol ${verdicts[verdict]}`}, icon(symbols[verdict])),
        h('span', {class: 'stack grow'},
          h('span', null, h('strong', null, translated(`step.${step}`) ?? step), ' ',
            repository && tag(repository)),
          h('small', null, text)),
        fix && action(translated(`fix.${fix.text}`) ?? fix.text, () => repair(reader, repository, fix)),
        tag(t(`verdict.${verdict}`), verdicts[verdict]));

export async function explain(_, query, reader) {
  const parameters = new URLSearchParams([...query].filter(([key]) => PARAMETERS.includes(key)));
  const result = parameters.size > 0 && await ask(parameters);
  const others = reader.may('api_admin_permissions', 'admin') ? ['as_user', 'token_id'] : ['token_id'];
  const items = await allPages('/repositories');
  return screen(
      {title: t('explain'), lead: t('about explain')}, form({
        manual: 'docs/troubleshooting.md#explain-a-request',
        query: true,
        fields: [
          {name: 'question', type: 'text', required: true, attributes: {autofocus: !result}},
          {name: 'repo', type: 'word', none: t('explain.any repository'), values: items.map((r) => r.name)},
          {name: 'method', type: 'word', none: t('explain.any method'), values: METHODS},
          ...others.map((name) => ({name, type: 'text'})),
        ],
        value: {
          question: query.get('url') ?? query.get('package') ?? undefined,
          method: query.get('method') ?? undefined,
          as_user: query.get('user') ?? undefined,
          token_id: query.get('token_id') ?? undefined,
          repo: query.get('repository') ?? undefined
        },
        label: t('explain'),
        // People paste whole error messages, which the server reads.
        submit: ({question, repo, method, as_user: user, token_id}) => {
          const subject = repo ? {repository: repo, package: question.trim()} : {url: question.trim()};
          const asked = Object.entries({...subject, method, user, token_id}).filter(([, value]) => value);
          return reader.go(`/console/explain?${new URLSearchParams(asked)}`);
        },
      }),
      result.problem && notice('warn', result.problem),
      result.steps &&
          h('div', {class: 'narrow'},
            card(
                {
                  title: result.summary,
                  lead:
                      h('span', null,
                        result.status ? t('explain.status', {status: result.status}) : t('explain.open'),
                        ': ', h('code', null, result.method && `${result.method} `, result.url))
                },
                h('ol', {class: 'rows'}, result.steps.map(stepRow(reader))))));
}
