// SPDX-License-Identifier: Apache-2.0
// Helps people whose client does not work yet: the client's configuration with a new token, and why a request
// is answered as it is.
import {call, get} from './api.js';
import {action, page, row, section, tag} from './components.js';
import {h} from './dom.js';
import {listen} from './events.js';
import {form} from './form.js';
import {t, translated} from './texts.js';
import {command} from './ui/copy.js';

// --- set up a client ---

// The configuration of all clients that can use the repository. A token is made only when people ask for it.
export async function setup(name) {
  const {files, url} = await get(`/repositories/${encodeURIComponent(name)}/setup`);
  const place = h('div');
  const fill = (text, token) =>
      (token ? text.replaceAll('{token}', token).replaceAll('{basic}', btoa(`__token__:${token}`)) : text);
  const fileText = (token) => (file) =>
      [h('p', null, t('setup.file'), ' ', h('code', null, file.path)), command(fill(file.text, token))];
  const clients = [...new Set(files.map((file) => file.client))];
  const show = (token) => place.replaceChildren(
      ...clients.map(
          (client) => section(client, files.filter((file) => file.client === client).map(fileText(token)))),
      section(t('setup.any'), h('p', null, t('about any client')), command(url), token && command(token)));
  const status = h('p', {role: 'status'});
  let awaited;  // the id of the new token
  await listen(({type, data}) => {
    if (type === 'client_connected' && data.id === awaited)
      status.replaceChildren(
          tag(t('setup.connected', {client: data.client.split(/[/ ]/)[0]}), 'good', data.client));
  });
  show();
  return [
    h('p', null, t('about setup')), form({
      fields: [
        {name: 'write', type: 'switch', default: false},
        {name: 'expiry_days', type: 'number', required: true, default: 30},
      ],
      inline: true,
      label: t('new token'),
      submit: async (value) => {
        const {token, id} = await call('POST', '/auth/token/generate', {
          label: name,
          expiry_days: value.expiry_days,
          repositories: {[name]: value.write ? ['read', 'write'] : ['read']},
        });
        awaited = id;
        status.replaceChildren(t('setup.waiting'));
        show(token);
      },
    }),
    status, place
  ];
}

// --- explain a request ---

const verdicts = {
  passed: 'good',
  skipped: '',
  refused: 'bad'
};

const stepRow = (reader) => ({step, verdict, repository, text, fix}) => row(
    h('strong', null, translated(`step.${step}`) ?? step), tag(t(`verdict.${verdict}`), verdicts[verdict]),
    repository && tag(repository), h('span', null, text),
    fix &&
        action(translated(`fix.${fix.text}`) ?? fix.text, () => reader.send(fix.method, fix.path, fix.body)));

export async function explain(_, query, reader) {
  const result = query.size > 0 && await get(`/explain?${query}`);
  const {items} = await get('/repositories?size=100');
  return page(
      t('explain'), h('p', null, t('about explain')), form({
        fields: [
          {name: 'question', type: 'text', required: true, attributes: {autofocus: !result}},
          {name: 'repo', type: 'word', values: items.map((r) => r.name)},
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
      result && [
        h('h2', null, t('explain.status', {status: result.status})),
        h('p', null, h('code', null, result.url)), h('ol', {class: 'rows'}, result.steps.map(stepRow(reader)))
      ]);
}
