// SPDX-License-Identifier: Apache-2.0
// Makes a form from a list of fields, as GET /repository-types/TYPE describes them: { name, type, help,
// required, default, values, most }. A name with dots is a member of an object: 'cache.negative.ttl'. Labels
// are the texts 'field.NAME'; a text 'help.NAME' replaces the server's English one. A field of the type
// 'section' folds its `fields` away. An error appears at the field that it names.
import {action, attempt, confirmed, dialog} from './components.js';
import {h} from './dom.js';
import {editsBetween, putAt, same, valueAt} from './edits.js';
import {t, translated} from './texts.js';
import {manualLink} from './ui/manual.js';

const labelOf = (field) => field.label ?? translated(`field.${field.name}`) ?? field.name;
const valueText = (value) => translated(`value.${value}`) ?? value;

function bytesText(number) {
  const power = [4, 3, 2, 1].find((p) => number % 1000 ** p === 0);
  return power ? `${number / 1000 ** power} ${' KMGT'[power]}B` : number;
}

// --- a widget for each type: (field, value) → { element, read } ---

function input(type, properties, {show = (value) => value, read = (text) => text} = {}) {
  return (field, value) => {
    const element = h('input', {
      type,
      required: field.required,
      max: field.most,
      ...properties,
      ...field.attributes,
      value: show(value ?? (field.required ? field.default : undefined)),
      placeholder: field.default,
    });
    const text = () => (type === 'password' ? element.value : element.value.trim());
    return {element, read: () => (text() ? read(text()) : undefined)};
  };
}

// A stored value is always among the choices, so that the form shows the truth.
const choicesWith = (field, stored) => [...new Set([...field.values, ...stored.map(String)])];

function choice(field, value) {
  const given = value ?? (field.required ? (field.default ?? field.values[0]) : undefined);
  const element = h(
      'select',
      {required: field.required},
      !field.required &&
          h(
              'option',
              {value: ''},
              field.default === undefined ? field.none ?? t('default') :
                                            t('default is', {value: valueText(field.default)}),
              ),
      choicesWith(field, given === undefined ? [] : [given])
          .map(
              (v) =>
                  h('option', {value: v, selected: v === String(given)}, field.textOf?.(v) ?? valueText(v))),
  );
  return {element, read: () => element.value || undefined};
}

function toggle(field, value) {
  if (field.default === undefined) {
    // it depends on something else
    const {element, read} = choice({...field, values: ['true', 'false']}, value);
    return {element, read: () => (read() ? read() === 'true' : undefined)};
  }
  const element = h('input', {type: 'checkbox', checked: value ?? field.default});
  return {
    element,
    read: () => (value === undefined && element.checked === field.default ? undefined : element.checked)
  };
}

function lines(field, stored) {
  const value = typeof stored === 'string' ? [stored] : stored;
  const element = h(
      'textarea',
      {
        rows: Math.min(Math.max(value?.length ?? 0, 2), 12),
        required: field.required,
        placeholder: field.default?.join('\n'),
      },
      value?.join('\n'),
  );
  const read = () => element.value.split('\n').map((line) => line.trim()).filter(Boolean);
  const more = field.values?.length &&
      h(
                   'select',
                   {
                     'aria-label': t('add to', {name: labelOf(field)}),
                     onchange: () => {
                       element.value = [...new Set([...read(), more.value])].join('\n');
                       more.value = '';
                     },
                   },
                   h('option', {value: ''}, t('add')),
                   field.values.map((v) => h('option', null, v)),
      );
  return {element, more, read: () => (read().length ? read() : undefined)};
}

function checks(field, value = []) {
  const boxes = choicesWith(field, value)
                    .map(
                        (v) => h('input', {type: 'checkbox', value: v, checked: value.includes(v)}),
                    );
  const element = h(
      'fieldset',
      {class: 'checks'},
      h('legend', null, labelOf(field)),
      boxes.map((box) => h('label', null, box, box.value)),
  );
  function read() {
    const ticked = boxes.filter((box) => box.checked).map((box) => box.value);
    return [...new Set([...value.filter((one) => ticked.includes(one)), ...ticked])];  // in the stored order
  }
  return {element, group: true, read};
}

function json(field, value) {
  const element = h('textarea', {rows: 4, class: 'code'}, value && JSON.stringify(value, null, 2));
  return {element, read: () => (element.value.trim() ? JSON.parse(element.value) : undefined)};
}

const utc = {
  show: (value) => value &&
      new Date(new Date(value) - new Date(value).getTimezoneOffset() * 60000).toISOString().slice(0, 16),
  read: (text) => new Date(text).toISOString(),
};
const widgets = {
  text: input('text'),
  password: input('password', {autocomplete: 'new-password'}),
  url: input('url'),
  number: input('number', {min: 0}, {read: Number}),
  bytes: input('text', {inputmode: 'text'}, {show: (value) => value && bytesText(value)}),
  duration: input('text'),
  time: input('datetime-local', null, utc),
  word: choice,
  switch: toggle,
  list: lines,
  checks,
  object: json,
};

// --- unsaved edits ---

/** @type {Map<Element, () => boolean>} */
const editors = new Map();

/**
 * Protects the edits in a part of the screen. Every form calls this; an editor that is no form must do so.
 * @param {Element} element
 * @param {() => boolean} isEdited
 */
export function guardEdits(element, isEdited) {
  // Only an editor that the user has touched can have edits, and by then it is in the document.
  for (const type of ['input', 'change', 'click'])
    element.addEventListener(type, () => editors.set(element, isEdited), {capture: true});
}

/** @param {Element|null} area */
function editorsWithEdits(area) {
  for (const element of editors.keys())
    if (!element.isConnected) editors.delete(element);
  return [...editors].filter(([element, isEdited]) => area?.contains(element) && isEdited()).map(([e]) => e);
}

/** @type {Promise<boolean>|null} */
let openQuestion = null;

/**
 * True if `area` can be replaced: it has no unsaved edits, or the user has agreed to discard them.
 * @param {Element|null} area
 */
export async function mayDiscard(area) {
  const edited = editorsWithEdits(area);
  if (!edited.length) return true;
  openQuestion ??= confirmed(t('ask.discard'), t('discard'), t('keep editing'));
  const agreed = await openQuestion;
  openQuestion = null;
  if (agreed) edited.forEach((element) => editors.delete(element));
  return agreed;
}

addEventListener('beforeunload', (event) => editorsWithEdits(document.body).length && event.preventDefault());

// --- the form ---

let ids = 0;

// An error that belongs to the field with this name.
export class FieldError extends Error {
  constructor(field, message) {
    super(message);
    this.field = field;
  }
}

function forgetErrors(element) {
  element.querySelectorAll('p.error').forEach((error) => error.replaceChildren());
  element.querySelectorAll('[aria-invalid]').forEach((control) => control.removeAttribute('aria-invalid'));
}

// A widget with its label, its help and a place for its error.
function labelled(field, value) {
  const keys = field.name.split('.');
  const stored = valueAt(value, keys);
  const {element, read, more, group} =
      (field.widget ?? widgets[field.type])(field, field.toWidget ? field.toWidget(stored) : stored);
  const first = structuredClone(read());
  // A widget cannot show every value exactly, so only an edit replaces a stored value.
  function writeTo(result) {
    const entered = read();
    if (same(entered, first) && (stored !== undefined || entered === undefined)) return;
    putAt(result, keys, field.fromWidget ? field.fromWidget(entered) : entered);
  }
  const id = `field-${(ids += 1)}`;
  const help = field.hint ?? translated(`help.${field.name}`) ?? field.help;
  const error = h('p', {id: `${id}-error`, class: 'error', role: 'alert'});
  element.setAttribute('aria-describedby', `${id}-error ${help ? `${id}-help` : ''}`.trim());
  if (!group) Object.assign(element, {id, name: field.name});
  const box =
      h('div',
        {class: element.type === 'checkbox' ? 'field check' :
             group                          ? 'field group' :
                                              'field'},
        !group && h('label', {'for': id}, labelOf(field)), element, more, error,
        help && h('small', {id: `${id}-help`}, help), field.manual && manualLink(field.manual));
  const controls = () =>
      (group ? [...element.querySelectorAll('input, select, textarea, button')] : [element]);
  // The control of a value inside this field, such as ['1', 'older_than'].
  function controlAt([index, key]) {
    return controls().filter(({name}) => name === key)[index] ?? controls().find(({disabled}) => !disabled) ??
        element;
  }
  box.addEventListener('input', () => forgetErrors(box));
  function complain(text, control) {
    control.closest('.field').querySelector(':scope > .error').textContent = text;
    if (control.localName !== 'button') control.ariaInvalid = 'true';
    for (const inner of [box, control]) inner.closest('details')?.setAttribute('open', '');
    control.focus();
  }
  return {field, writeTo, box, controls, controlAt, complain};
}

// What a closed section shows of a field. Nothing, if the field has its default.
function briefValue(field, value) {
  const stored = valueAt(value, field.name.split('.'));
  if (stored === undefined || stored === null || same(stored, field.default) || field.type === 'password')
    return null;
  const items = [stored].flat();
  if (items.some((item) => typeof item === 'object')) return `${labelOf(field)}: ${items.length}`;
  const text = field.type === 'bytes' ? bytesText(stored) : items.map(valueText).join(', ');
  return items.length > 0 && `${labelOf(field)}: ${text}`;
}

function folded(field, boxes, currentValue) {
  const values = h('small', {class: 'values'});
  const show = (value) =>
      values.replaceChildren(field.fields.map((one) => briefValue(one, value)).filter(Boolean).join(' · '));
  const element = h(
      'details', {class: 'fold', open: field.open},
      h('summary', null, h('strong', null, field.label), field.hint && h('small', null, field.hint), values),
      h('div', null, field.manual && manualLink(field.manual), boxes));
  element.addEventListener('toggle', () => show(currentValue()));
  queueMicrotask(() => show(currentValue()));  // when all fields exist
  return element;
}

// The controls of `fields`, for a form or for a widget that has fields of its own.
export function fieldset(fields, value) {
  const made = [];
  const place = (field) => {
    if (field.type === 'section')
      return field.fields.length > 0 && folded(field, field.fields.map(place), current);
    made.push(labelled(field, value));
    return made.at(-1).box;
  };
  function current() {
    try {
      return read();
    } catch {  // Saving shows the error at its field.
      return value;
    }
  }
  const elements = fields.map(place);
  const read = () => {
    const result = structuredClone(value);
    for (const {field, writeTo} of made) {
      try {
        writeTo(result);
      } catch (error) {
        throw new FieldError(field.name, error.message);
      }
    }
    return result;
  };
  return {elements, read, made};
}

// The members of requests that hold all fields of a form.
const WRAPPERS = ['repo', 'config'];

// Shows an error at its field, and returns false if it has no field. 412 answers create() for a name that is
// taken.
function blame(made, error) {
  const path = error.field ?? (error.status === 412 ? 'name' : '');
  const keys = path.split(/[.[\]]/).filter(Boolean);
  if (keys.length > 1 && WRAPPERS.includes(keys[0])) keys.shift();
  for (let length = keys.length; length > 0; length -= 1) {
    const name = keys.slice(0, length).join('.');
    const guilty = made.find(({field}) => field.name === name || field.fills?.includes(name));
    if (!guilty) continue;
    guilty.complain(error.message, guilty.controlAt(keys.slice(length)));
    return true;
  }
  return false;
}

// Applies the browser's own checks, such as `required`. The first wrong field ends up with the focus.
// `excused(control)`: its value is the stored one, which only the server judges.
function valid(made, excused) {
  const wrong =
      made.map(
              (one) => [one, one.controls().find((control) => !control.checkValidity() && !excused(control))])
          .filter(([, control]) => control);
  for (const [one, control] of wrong.reverse())
    one.complain(control.validity.valueMissing ? t('required') : control.validationMessage, control);
  return !wrong.length;
}

const editsOfForm = new WeakMap();

const hasField = (fields, name) =>
    fields.some((field) => field.name === name || hasField(field.fields ?? [], name));

/**
 * `value` has the first values; members without a field stay as they are. `submit(value)` gets the new
 * ones. With `stored`, the form shows that object and saves the edits itself, in place of `submit`.
 * `done(value, result)` follows both. `trial`: a second button that checks the fields and passes them to
 * `run`. `buttons`: more of them. `inline`: the fields are next to each other. `query`: the form only asks
 * something or signs in, so its input is not worth a question when the user leaves. `replaces`: an earlier
 * form, whose edits this one takes over where it has the same fields. `manual`: the page that explains it.
 * @param {{fields: Field[], value?: Json, stored?: import('./stored.js').Stored|null, label?: string,
 *     submit?: (value: Json) => unknown, done?: (value: Json, result: Json) => unknown,
 *     trial?: {label: string, run: (value: Json) => unknown}, buttons?: Content, inline?: boolean,
 *     query?: boolean, replaces?: Element|null, manual?: string}} options
 */
export function form({
  fields,
  value = {},
  stored,
  label = t('save'),
  submit,
  done,
  trial,
  buttons,
  inline,
  query,
  replaces,
  manual
}) {
  const inherited =
      (editsOfForm.get(replaces)?.() ?? []).filter(({keys}) => hasField(fields, keys.join('.')));
  const first = structuredClone(stored?.value ?? value);
  for (const edit of inherited) putAt(first, edit.keys, edit.value);
  const part = fieldset(fields, first);
  // The member `trial` holds the fields that only the trial uses.
  function readForSaving() {
    const result = part.read();
    if (trial) delete result.trial;
    return result;
  }
  const before = readForSaving();
  const firstTexts =
      new Map(part.made.flatMap((one) => one.controls()).map((control) => [control, control.value]));
  const excused = (control) =>
      stored && !control.validity.badInput && firstTexts.get(control) === control.value;
  let saved = structuredClone(before);
  for (const {keys} of inherited) putAt(saved, keys, undefined);
  function isEdited() {
    try {
      return editsBetween(saved, readForSaving()).length > 0;
    } catch {
      return true;  // a field has a text that cannot be read yet
    }
  }
  async function save() {
    const [earlier, after] = [saved, readForSaving()];
    let result;
    saved = after;  // already now, because `submit` may open another screen
    try {
      result = await (stored ? stored.save(after, before) : submit(after));
    } catch (error) {
      saved = earlier;
      throw error;
    }
    await done?.(after, result);
  }
  const general = h('p', {role: 'alert', class: 'error'});
  function checkAndRun(work) {
    forgetErrors(element);
    if (!valid(part.made, excused)) return;
    attempt(element, work, (text, error) => {
      if (!blame(part.made, error)) general.textContent = text;
    });
  }
  function onsubmit(event) {
    event.preventDefault();
    checkAndRun(save);
  }
  const trialButton = trial && action(trial.label, () => checkAndRun(() => trial.run(part.read())));
  const element =
      h('form', {class: inline ? 'form inline' : 'form', novalidate: true, onsubmit}, stored?.sourceNotice(),
        part.elements, general,
        h('div', {class: 'buttons'}, h('button', {type: 'submit'}, label), trialButton, buttons,
          manual && manualLink(manual)));
  editsOfForm.set(element, () => editsBetween(saved, readForSaving()));
  if (inherited.length) editors.set(element, isEdited);
  if (!query) guardEdits(element, isEdited);
  return element;
}

// Asks for `fields` in a dialog. `submit(value)` may return what the dialog shows next; otherwise it closes.
export function formDialog(
    {title, manual, lead = /** @type {Content} */ (null)}, fields, submit, label = t('create'), value = {}) {
  const box = dialog(
      title,
      lead,
      form({
        fields,
        manual,
        label,
        value,
        submit: async (entered) => {
          const next = await submit(entered);
          if (!next) {
            box.close();
            return;
          }
          box.replaceChildren(box.firstChild, ...next);
          box.querySelector('input, button').focus();
        },
        buttons: action(t('cancel'), () => box.close()),
      }),
  );
  // Cancel says clearly what the user wants, but Escape is easily pressed for something else.
  box.addEventListener('keydown', async (event) => {
    if (event.key !== 'Escape') return;
    event.preventDefault();
    if (await mayDiscard(box)) box.close();
  });
  return box;
}
