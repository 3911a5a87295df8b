// SPDX-License-Identifier: Apache-2.0
// What people can do with one version. The server says which actions the reader has.
import {replaceAddress} from '../../address.js';
import {allPages, call, encodePath} from '../../api.js';
import {action, buttons, dialog, packageUrl, repositoryUrl, tell} from '../../components.js';
import {h} from '../../dom.js';
import {formDialog} from '../../form.js';
import {t} from '../../texts.js';
import {formatOf} from '../../ui/formats.js';
import {icon} from '../../ui/icons.js';
import {nameList} from '../../ui/selection.js';
import {keepingNotes} from '../deletions/keeping.js';
import {deletionHeaders, offerUndo} from '../deletions/undo.js';

import {shortName} from './image.js';

/** @typedef {{repository: string, about: Json, version: Json, reader: Reader, name: string}} Subject */

/**
 * The page stays with this version, although another one may now be the latest.
 * @type {(subject: Subject, path: string, body?: Json) => Promise<void>}
 */
function change({repository, about, version, reader}, path, body) {
  replaceAddress(packageUrl(repository, about.title, version.version));
  return reader.send('POST', path, body);
}

/** @param {Subject} subject */
function yank(subject) {
  const {about, version, name} = subject;
  const path = ['', formatOf(about.type), about.repository, about.name, version.version]
                   .map(encodeURIComponent)
                   .join('/');
  if (version.state === 'yanked') return action(t('package.unyank'), () => change(subject, `${path}/unyank`));
  return action(
      [icon('archive'), t('package.yank')],
      () => formDialog(
          {title: t('package.ask yank', {name}), manual: 'docs/guide/repositories.md#deleting'},
          [{name: 'reason', type: 'text', hint: t('package.about yank')}],
          (/** @type {Json} */ value) => change(subject, `${path}/yank`, value), t('package.yank')));
}

/**
 * A page that was opened by a file name, instead of a path, has all files with that name.
 * @type {(paths: string[], more?: Json) => Json}
 */
const pathField = (paths, more) => ({
  name: 'path',
  type: 'word',
  label: t('package.file'),
  required: true,
  values: paths,
  textOf: String,
  ...more
});

/** @type {(files: Json[]) => string[]} */
const pathsOf = (files) => files.map((file) => file.path);

/** @param {Subject} subject */
function blockVersion(subject) {
  const {about, version, name} = subject;
  const which = {
    format: formatOf(about.type),
    package: about.title,
    versions: version.digest ?? version.version
  };
  const hint = t(version.digest ? 'package.about block image' : 'package.about block');
  return formDialog(
      {title: t('package.ask block', {name}), manual: 'docs/guide/blocks.md'},
      [{name: 'reason', type: 'text', required: true, hint}],
      (/** @type {Json} */ {reason}) => change(subject, '/blocks', {...which, reason}), t('package.block'));
}

/**
 * A block names a file without a version by its path.
 * @param {Subject} subject
 */
function blockFiles(subject) {
  const {about, version, name} = subject;
  const paths = pathsOf(version.files.filter((/** @type {Json} */ file) => !file.blocked));
  const all = '/';  // no file has this path
  const textOf = (/** @type {string} */ path) =>
      path === all ? t('package.all files', {count: paths.length}) : path;
  const fields = [
    pathField(paths.length > 1 ? [all, ...paths] : paths, {textOf}),
    {name: 'reason', type: 'text', required: true, hint: t('package.about block file')},
  ];
  /** @param {Json} value */
  async function run({path, reason}) {
    const [first, ...others] =
        (path === all ? paths : [path]).map((one) => ({format: formatOf(about.type), package: one, reason}));
    for (const body of others) await call('POST', '/blocks', body);
    return change(subject, '/blocks', first);
  }
  return formDialog(
      {title: t('package.ask block', {name}), manual: 'docs/guide/blocks.md'}, fields, run,
      t('package.block'));
}

/** @type {(subject: Subject) => Content} */
const block = (subject) => action(
    [icon('block'), t('package.block')],
    () => (subject.version.version ? blockVersion : blockFiles)(subject));

/**
 * Offers the other hosted repositories of this format that the reader may write to.
 * @param {Subject} subject
 */
function copy({about, version, reader, name}) {
  /** @param {Json} value */
  async function run({to, move, path}) {
    const which = version.version ? {package: about.title, version: version.version} : {path};
    await call('POST', `/repositories/${encodeURIComponent(about.repository)}/copy`, {to, move, ...which});
    await reader.go(packageUrl(to, about.title, version.version));
    tell(t(move ? 'package.moved' : 'package.copied', {name, to}));
  }
  return action(t('package.copy'), async () => {
    const items = await allPages('/repositories', {type: about.type});
    const fits = (/** @type {Json} */ item) =>
        item.type === about.type && item.name !== about.repository && reader.mayRepo(item.name, 'write');
    const targets = items.filter(fits).map((/** @type {Json} */ item) => item.name);
    if (targets.length === 0) return tell(t('package.no target'));
    const fields = [
      !version.version && pathField(pathsOf(version.files)),
      {name: 'to', type: 'word', label: t('package.copy to'), required: true, values: targets},
      reader.mayRepo(about.repository, 'delete') &&
          {name: 'move', type: 'switch', label: t('package.move'), default: false},
    ];
    return formDialog(
        {title: t('package.ask copy', {name}), manual: 'docs/guide/promotion.md#copy-move-and-promote'},
        fields.filter(Boolean), run, t('package.copy'));
  });
}

/** @type {(repository: string, name: string) => string} */
const packageApi = (repository, name) =>
    `/repositories/${encodeURIComponent(repository)}/packages/${encodePath(name)}`;

/** @type {(repository: string, name: string, version: string, headers: object) => Promise<unknown>} */
export const deleteVersion = (repository, name, version, headers) => call(
    'DELETE', `${packageApi(repository, name)}?version=${encodeURIComponent(version)}`, undefined, headers);

/** @type {(repository: string, name: string) => Promise<boolean>} */
export const packageExists = (repository, name) =>
    call('GET', packageApi(repository, name)).then(() => true, () => false);

/**
 * Says exactly what goes. For an image, people choose between one tag and the image with all its tags.
 * @param {Subject} subject
 */
function remove({repository, about, version, reader, name}) {
  /** @param {string} doomed */
  async function run(doomed) {
    const headers = deletionHeaders();
    await deleteVersion(about.repository, about.title, doomed, headers);
    document.querySelector('dialog')?.close();
    const remains = await packageExists(repository, about.title);
    await reader.go(remains ? packageUrl(repository, about.title) : repositoryUrl(repository));
    await offerUndo(t('package.deleted', {name}), headers, reader);
  }
  const {digest} = version;
  const choices = digest ?
      [digest !== version.version && [t('image.delete tag'), version.version], [t('image.delete'), digest]] :
      [[t('delete'), version.version]];
  const lost = digest ? version.imageTags : pathsOf(version.files);
  return action([icon('trash'), t('delete')], async () => {
    const notes = await keepingNotes([about.repository]);
    const box = dialog(
        t('package.ask delete', {name}),
        lost.length > 0 && h('p', null, t(digest ? 'image.about delete' : 'package.about delete')),
        lost.length > 0 && nameList(lost), notes,
        buttons(
            action(t('cancel'), () => box.close()),
            choices.map((choice) => choice && action(choice[0], () => run(choice[1]), {kind: 'bad'}))));
  }, {kind: 'bad'});
}

/**
 * @param {string} repository the one in the address, which can be a group
 * @param {Json} about
 * @param {Json} version
 * @param {Reader} reader
 */
export function versionActions(repository, about, version, reader) {
  const subject =
      {repository, about, version, reader, name: `${about.title} ${shortName(version.version)}`.trim()};
  const may = (/** @type {string} */ what) => about.actions.includes(what);
  const list = [
    may('yank') && version.files && yank(subject),
    may('block') && !version.blocked && (version.version || version.files) && block(subject),
    about.type === formatOf(about.type) && version.files && reader.mayRepo(about.repository, 'read') &&
        copy(subject),
    may('delete') && version.files && remove(subject),
  ].filter(Boolean);
  return list.length > 0 && list;
}
