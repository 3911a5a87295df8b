// SPDX-License-Identifier: Apache-2.0
// A chart of stacked bars with axes and a tooltip. The pointer or the arrow keys choose a bar, and screen
// readers hear its tooltip.
import {h} from '../dom.js';
import {number} from '../texts.js';

/**
 * @typedef {object} Bar
 * @property {string} tick its text on the horizontal axis
 * @property {string} title of its tooltip
 * @property {number[]} values one for each series, from the bottom up
 * @property {string[][]} lines of its tooltip: [name, value]
 */

const STEPS = 4;
const TICKS = 6;

/**
 * The smallest round step with which the axis reaches `most`.
 * @param {number} most
 */
function stepFor(most) {
  const least = Math.max(most / STEPS, 1);
  const power = 10 ** Math.floor(Math.log10(least));
  return ([1, 2, 3, 5].find((factor) => factor * power >= least) ?? 10) * power;
}

/** @param {{label: string, series: {name: string, tone: Tone}[], bars: Bar[]}} options */
export function barChart({label, series, bars}) {
  const step = stepFor(Math.max(...bars.map(({values}) => values.reduce((a, b) => a + b))));
  const tip = h('div', {class: 'tip', role: 'status'});
  let chosen = -1;
  /** @param {number} index -1: none */
  function choose(index) {
    chosen = index;
    columns.forEach((column, i) => column.classList.toggle('chosen', i === index));
    tip.replaceChildren();
    if (index < 0) return;
    const {title, lines} = bars[index];
    tip.append(
        h('strong', null, title),
        ...lines.map(([name, value]) => h('div', null, h('span', null, name), ` ${value}`)));
    const left = index < bars.length / 2;
    tip.style.left = left ? `min(${(100 * (index + 1)) / bars.length}%, 100% - 12rem)` : '';
    tip.style.right = left ? '' : `min(${100 - (100 * index) / bars.length}%, 100% - 12rem)`;
  }
  const columns = bars.map(({tick, values}, index) => {
    const parts = values.map((value, i) => {
      const part = h('i', {class: series[i].tone, hidden: !value});
      part.style.height = `${(100 * value) / (step * STEPS)}%`;
      return part;
    });
    const distance = Math.ceil(bars.length / TICKS);
    const isMinor = Math.floor(index / distance) % 2 === 1;  // a phone has room for every second label
    return h(
        'div', {class: 'column', onpointerenter: () => choose(index)}, parts,
        index % distance === 1 && h('span', {class: isMinor && 'minor'}, tick));
  });
  const plot = h('div', {class: 'plot', tabindex: 0, role: 'group', 'aria-label': label}, columns, tip);
  plot.addEventListener('keydown', ({key}) => {
    if (key === 'ArrowLeft') choose(Math.max(chosen - 1, 0));
    if (key === 'ArrowRight') choose(Math.min(chosen + 1, bars.length - 1));
    if (key === 'Escape') choose(-1);
  });
  plot.addEventListener('focus', () => chosen < 0 && choose(bars.length - 1));
  for (const type of ['blur', 'pointerleave']) plot.addEventListener(type, () => choose(-1));
  const scale = Array.from({length: STEPS + 1}, (_, i) => h('span', null, number((STEPS - i) * step)));
  return h(
      'figure', {class: 'chart'}, h('div', {class: 'scale', 'aria-hidden': 'true'}, scale), plot,
      h('figcaption', null, series.map(({name, tone}) => h('span', null, h('i', {class: tone}), name))));
}
