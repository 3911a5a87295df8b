// SPDX-License-Identifier: Apache-2.0
// Finds the storages that hold the repositories' files. A backup in one of them is lost together with the
// files.
import {get} from '../../api.js';
import {kindOf} from '../../ui/formats.js';
import {repositoryApi} from '../repositories/frame.js';

/** No list names the storages, so each repository costs a request. */
const LARGEST = 10;

/** @type {(repositories: Json[]) => Promise<string[]>} */
export async function liveStorages(repositories) {
  const largest = repositories.filter((r) => kindOf(r.type) !== 'group')
                      .sort((a, b) => b.size - a.size)
                      .slice(0, LARGEST);
  const answers = await Promise.all(largest.map((r) => get(repositoryApi(r.name)).catch(() => null)));
  const names = answers.map((answer) => answer?.repo.storage).filter(Boolean);
  return names.length ? names : ['default'];
}
