// SPDX-License-Identifier: Apache-2.0
// Calls the management API. The session is in cookies that scripts cannot read (src/auth/cookie.c).
import {currentPath, publicAddress} from './address.js';

export class Failure extends Error {
  // `field`: the path of the faulty value in the request, such as "repo.remotes[0].url".
  // `cause`: a name from base/cause.def.
  constructor(status, message, {field, cause} = {}) {
    super(message, {cause});
    this.field = field;
    this.status = status;
  }
}

/** @param {string} path */
export const apiUrl = (path) => publicAddress(`/api/v1${path}`);

const request = (method, path, body, headers) => fetch(apiUrl(path), {
  method,
  headers: {Prefer: 'handling=strict', ...headers, ...(body && {'Content-Type': 'application/json'})},
  body: body && JSON.stringify(body),
});

let refreshing = null;  // several requests that find the session expired share one refresh

let hearWarnings = null;

// `listener(method, path, texts)` gets the warnings of each successful request, also if there are none.
export function onWarnings(listener) { hearWarnings = listener; }

// `header`: all lines of Pantera-Warning. The body of a GET describes an object, so its screen shows it.
function reportWarnings(method, path, value, header) {
  const inHeader = header?.split(', ').map(decodeURIComponent) ?? [];
  const inBody = method === 'GET' ? [] : [value?.warnings ?? [], value?.warning ?? []].flat();
  hearWarnings?.(method, path, [...new Set([...inBody, ...inHeader])]);
}

/**
 * With `isQuiet`, the server's warnings do not appear above the screen.
 * @type {(method: string, path: string, body?: Json, headers?: object, isQuiet?: boolean) =>
 *     Promise<{value: Json, headers: Headers}>}
 */
export async function exchange(method, path, body, headers, isQuiet) {
  const screen = currentPath();
  let response = await request(method, path, body, headers);
  if (response.status === 401 && !path.startsWith('/auth/token')) {
    refreshing ??= request('POST', '/auth/refresh?cookie=true').finally(() => {
      refreshing = null;
    });
    if ((await refreshing).ok) response = await request(method, path, body, headers);
  }
  const type = response.headers.get('Content-Type') ?? '';
  const value = type.startsWith('application/json') ? await response.json() : await response.text();
  if (!response.ok) throw new Failure(response.status, value?.message ?? response.statusText, value ?? {});
  if (!isQuiet && (method !== 'GET' || screen === currentPath()))
    reportWarnings(method, path, value, response.headers.get('Pantera-Warning'));
  return {value, headers: response.headers};
}

/** @type {(method: string, path: string, body?: Json, headers?: object) => Promise<Json>} */
export const call = async (method, path, body, headers) =>
    (await exchange(method, path, body, headers)).value;

/**
 * The items of all pages of a list.
 * @type {(path: string, filters?: Record<string, string>) => Promise<Json[]>}
 */
export async function allPages(path, filters) {
  const all = [];
  for (let page = 0, more = true; more; page += 1) {
    const {items, hasMore} = await get(`${path}?${new URLSearchParams({...filters, size: 100, page})}`);
    all.push(...items);
    more = hasMore;
  }
  return all;
}

export const get = (path) => call('GET', path);
// Every "New" uses this: the server answers 412 instead of replacing something that has the same name.
export const create = (path, body) => call('PUT', path, body, {'If-None-Match': '*'});
export const signIn = (name, pass, code) =>
    call('POST', '/auth/token?cookie=true', {name, pass, ...(code && {mfa_code: code})});
export const signOut = () => call('DELETE', '/auth/session');

// Slashes stay: a package's name is the rest of a path.
export const encodePath = (name) => name.split('/').map(encodeURIComponent).join('/');

// `progress(part)`: from 0 to 1. Only XMLHttpRequest tells how much was sent.
const send = (method, path, body, progress) => new Promise((resolve, reject) => {
  const xhr = new XMLHttpRequest();
  xhr.open(method, apiUrl(path));
  xhr.responseType = 'json';
  xhr.upload.onprogress = (event) => progress(event.loaded / event.total);
  xhr.onload = () => xhr.status < 300 ?
      resolve(xhr.response) :
      reject(new Failure(xhr.status, xhr.response?.message ?? xhr.statusText));
  xhr.onloadend = () => reportWarnings(method, path, xhr.response, xhr.getResponseHeader('Pantera-Warning'));
  xhr.onerror = () => reject(new Failure(0, 'the connection was lost'));
  if (body instanceof Blob) xhr.setRequestHeader('Content-Type', body.type || 'application/octet-stream');
  xhr.setRequestHeader('Prefer', 'handling=strict');
  xhr.send(body);
});

export const upload = (repository, path, file, progress) => send(
    'PUT', `/repositories/${encodeURIComponent(repository)}/artifact?path=${encodeURIComponent(path)}`, file,
    progress);
export const uploadForm = (repository, form, progress) =>
    send('POST', `/repositories/${encodeURIComponent(repository)}/components`, form, progress);
