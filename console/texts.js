// SPDX-License-Identifier: Apache-2.0
// The texts of the reader's language (en.json, de.json), and dates and sizes as the reader writes them.

export const languages = {
  en: 'English',
  de: 'Deutsch'
};
const wanted = localStorage.getItem('language') ??
    navigator.languages.map((l) => l.slice(0, 2)).find((l) => languages[l]);
/** @type {string} */
export const language = languages[wanted] ? wanted : 'en';
document.documentElement.lang = language;

// The build joins the texts of all features into one list.
const texts =
    Object.assign({}, ...await (await fetch(new URL(`all/${language}.json`, import.meta.url))).json());

// The text, or undefined.
export const translated = (key) => texts[key];

// t('by', { name: 'eve' }) fills in {name}.
export const t = (key, values = {}) =>
    (texts[key] ?? key).replace(/\{(\w+)\}/g, (whole, name) => values[name] ?? whole);

const locale = navigator.languages.find((l) => l.startsWith(language)) ?? language;
const day = new Intl.DateTimeFormat(locale, {dateStyle: 'medium'});
const moment = new Intl.DateTimeFormat(locale, {dateStyle: 'medium', timeStyle: 'short'});
const ago = new Intl.RelativeTimeFormat(locale, {numeric: 'auto'});

export const dateTime = (text) => moment.format(new Date(text));

const TIME_UNITS = Object.entries({day: 86400, hour: 3600, minute: 60});

// "now", "3 hours ago" within a week, else the day; also for times to come.
export function when(text) {
  const seconds = (new Date(text) - Date.now()) / 1000;
  const [unit, length] = TIME_UNITS.find(([, l]) => Math.abs(seconds) >= l) ?? ['second', Infinity];
  return Math.abs(seconds) > 7 * 86400 ? day.format(new Date(text)) :
                                         ago.format(Math.round(seconds / length), unit);
}

export function size(bytes) {
  const units = ['byte', 'kilobyte', 'megabyte', 'gigabyte', 'terabyte'];
  let at = 0;
  for (; bytes >= 1000 && at < units.length - 1; at += 1) bytes /= 1000;
  return new Intl
      .NumberFormat(locale, {
        style: 'unit',
        unit: units[at],
        unitDisplay: at ? 'short' : 'long',
        maximumSignificantDigits: 3,
      })
      .format(bytes);
}

// "0.4 sec", "7 days": in the largest unit that fits.
export function duration(seconds, unitDisplay = 'short') {
  const [unit, length] = TIME_UNITS.find(([, l]) => seconds >= l) ?? ['second', 1];
  return new Intl.NumberFormat(locale, {style: 'unit', unit, unitDisplay, maximumFractionDigits: 1})
      .format(seconds / length);
}

export const number = (value) => new Intl.NumberFormat(locale).format(value);
export const percent = (part) => new Intl.NumberFormat(locale, {style: 'percent'}).format(part);

// A time on the axis of a chart: the hour, or the day.
export const timeTick = (text, days) =>
    new Date(text).toLocaleString(locale, days ? {month: 'short', day: 'numeric'} : {timeStyle: 'short'});
