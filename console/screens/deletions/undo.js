// SPDX-License-Identifier: Apache-2.0
// Previews and undoes deletions, and offers the undo right after the user has deleted something.
import {call, get} from '../../api.js';
import {action, buttons, dialog, messages, row, rows, tell} from '../../components.js';
import {h} from '../../dom.js';
import {formDialog} from '../../form.js';
import {number, t} from '../../texts.js';
import {icon} from '../../ui/icons.js';
import {notice} from '../../ui/parts.js';
import {repositoryApi} from '../repositories/frame.js';

const SHOWN_MAX = 200;

/**
 * The outcome for one version, image, file or repository.
 * @typedef {{name: string, skipped: boolean, reason?: string}} Outcome
 */

/** @type {(deletion: Json, reader: Reader) => boolean} */
export function mayUndo({kind, repository, state}, reader) {
  if (state !== 'kept' || !reader.mayRepo(repository, 'write')) return false;
  if (kind === 'repository') return reader.may('api_repository_permissions', 'create');
  return reader.mayRepo(repository, 'delete');
}

/**
 * A large deletion takes several requests.
 * @type {(deletion: Json, options: {dry_run?: boolean, name?: string}) =>
 *     Promise<{outcomes: Outcome[], warnings: string[]}>}
 */
export async function sendUndo(deletion, options) {
  const outcomes = [];
  const warnings = [];
  let marker;
  do {
    const step = await call('POST', `/deletions/${deletion.id}/undo`, {...options, marker});
    outcomes.push(...step.items);
    warnings.push(...step.warnings ?? []);
    marker = step.hasMore && step.marker;
  } while (marker);
  return {outcomes, warnings};
}

/** Skipped entries come first, because they need the user's attention. @param {Outcome[]} outcomes */
export function outcomeList(outcomes) {
  const lines =
      outcomes.toSorted((a, b) => Number(b.skipped) - Number(a.skipped))
          .slice(0, SHOWN_MAX)
          .map(
              ({name, skipped, reason}) => row(h(
                  'span', {class: 'stack'}, name, skipped && h('small', null, t('undo.skipped', {reason})))));
  if (outcomes.length > SHOWN_MAX) lines.push(row(t('undo.more', {n: number(outcomes.length - SHOWN_MAX)})));
  return lines.length > 0 &&
      h('div', {class: 'undo-report', tabindex: 0, role: 'region', 'aria-label': t('details')}, rows(lines));
}

/** @param {Outcome[]} outcomes */
const counts = (outcomes) => ({
  n: number(outcomes.filter((outcome) => !outcome.skipped).length),
  all: number(outcomes.length),
});

/** @type {(outcomes: Outcome[], reader: Reader) => Promise<void>} */
export async function report(outcomes, reader) {
  document.querySelector('dialog')?.close();
  await reader.reload();
  const skipped = outcomes.filter((outcome) => outcome.skipped);
  const summary = outcomes.length > 0 ? t('undo.result', counts(outcomes)) : t('undo.done');
  if (skipped.length === 0) {
    tell(summary);
    return;
  }
  const box = dialog(summary, outcomeList(skipped), buttons(action(t('close'), () => box.close())));
}

/** @param {string} name */
const repositoryExists = (name) => get(repositoryApi(name)).then(() => true, () => false);

/** @param {Json} deletion */
const needsNewName = async (deletion) =>
    deletion.kind === 'repository' && await repositoryExists(deletion.repository);

/** @type {(deletion: Json, reader: Reader) => void} */
function askForName(deletion, reader) {
  /** @param {Json} value */
  async function submit({name}) {
    if (await repositoryExists(name)) throw new Error(t('undo.name in use', {name}));
    await report((await sendUndo(deletion, {name})).outcomes, reader);
  }
  formDialog(
      {
        title: t('undo.ask name', {name: deletion.repository}),
        manual: 'docs/guide/deletions.md#restoring-a-repository'
      },
      [{name: 'name', type: 'text', required: true, label: t('field.new_name')}], submit,
      t('deleted.restore'));
}

/** @type {(deletions: Json[], reader: Reader) => Promise<void>} */
async function undo(deletions, reader) {
  if (await needsNewName(deletions[0])) {
    askForName(deletions[0], reader);
    return;
  }
  /** @type {Outcome[]} */
  let outcomes = [];
  for (const deletion of deletions) outcomes = outcomes.concat((await sendUndo(deletion, {})).outcomes);
  await report(outcomes, reader);
}

/**
 * Shows what an undo would do, and then lets the user start it.
 * @type {(deletion: Json, reader: Reader) => Promise<void>}
 */
export async function previewUndo(deletion, reader) {
  if (await needsNewName(deletion)) {
    askForName(deletion, reader);
    return;
  }
  const {outcomes, warnings} = await sendUndo(deletion, {dry_run: true});
  const isFutile = outcomes.length > 0 && outcomes.every((outcome) => outcome.skipped);
  const box = dialog(
      t('undo.ask'), warnings.map((text) => notice('warn', text)),
      deletion.reason === 'overwrite' && h('p', null, t('undo.swaps')),
      outcomes.length > 0 && h('p', null, t('undo.preview', counts(outcomes))), outcomeList(outcomes),
      buttons(
          action(t('cancel'), () => box.close()),
          !isFutile && action(t('undo'), () => undo([deletion], reader), {kind: 'first'})));
}

/**
 * Requests that carry these headers form one deletion in each repository. Unlike randomUUID(),
 * getRandomValues() also works without HTTPS.
 * @typedef {{'X-Request-Id': string}} DeletionHeaders
 * @returns {DeletionHeaders}
 */
export function deletionHeaders() {
  const bytes = [...crypto.getRandomValues(new Uint8Array(16))];
  return {'X-Request-Id': bytes.map((byte) => byte.toString(16).padStart(2, '0')).join('')};
}

/**
 * Confirms the deletion that was sent with `headers`. If the reader can undo it, the message has a button for
 * that, and stays until the reader dismisses it or does something else.
 * @type {(text: string, headers: DeletionHeaders, reader: Reader) => Promise<void>}
 */
export async function offerUndo(text, headers, reader) {
  // The deletion has succeeded, so a failure of this request must not look as if it had not.
  const {items = []} = await get(`/deletions?request_id=${headers['X-Request-Id']}`).catch(() => ({}));
  const deletions = items.filter((/** @type {Json} */ deletion) => mayUndo(deletion, reader));
  if (deletions.length === 0) {
    tell(text);
    return;
  }
  async function start() {
    messages.append(offer);  // A button clears all messages, but this one has to show that it is busy.
    await undo(deletions, reader);
    offer.remove();
  }
  /** @type {HTMLElement} */
  const offer =
      h('p', {class: 'undo-offer'}, text, action(t('undo'), start),
        action(icon('close'), () => offer.remove(), {kind: 'quiet', name: t('undo.dismiss')}));
  messages.append(offer);
}
