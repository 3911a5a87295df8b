// SPDX-License-Identifier: Apache-2.0
// Reads the metrics of the node that answers, from Prometheus' text format: name{label="value"} number
import {get} from '../../api.js';

/** @typedef {{name: string, labels: Record<string, string>, value: number}} Sample */
/**
 * Names have no prefix `pantera_`. value() is that of the first sample with these labels, or 0.
 * @typedef {{all(name: string): Sample[], value(name: string, labels?: Record<string, string>): number}}
 * Metrics
 */

/** @param {string} text */
const labelsOf = (text) => Object.fromEntries(
    [...text.matchAll(/(\w+)="((?:\\.|[^"\\])*)"/g)].map(([, key, value]) => [key, value]));

/**
 * Returns null if the reader lacks the permission.
 * @param {Reader} reader
 * @returns {Promise<Metrics|null>}
 */
export async function readMetrics(reader) {
  if (!reader.may('api_metrics_permissions', 'read')) return null;
  /** @type {Sample[]} */
  const samples = [...(await get('/metrics')).matchAll(/^pantera_(\w+)(?:\{(.*)\})? (\S+)$/gm)].map(
      ([, name, labels = '', value]) => ({name, labels: labelsOf(labels), value: Number(value)}));
  const all = (/** @type {string} */ name) => samples.filter((sample) => sample.name === name);
  return {
    all,
    value: (name, wanted = {}) =>
        all(name)
            .find(({labels}) => Object.keys(wanted).every((key) => labels[key] === wanted[key]))
            ?.value ??
        0,
  };
}
