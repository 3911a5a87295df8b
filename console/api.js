// SPDX-License-Identifier: Apache-2.0
// Calls the management API. The session is in cookies that scripts cannot read (src/auth/cookie.c).

export class Failure extends Error {
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

const request = (method, path, body, headers) => fetch(`/api/v1${path}`, {
  method,
  headers: {...headers, ...(body && {'Content-Type': 'application/json'})},
  body: body && JSON.stringify(body),
});

let refreshing = null;  // several requests that find the session expired share one refresh

/** @type {(method: string, path: string, body?: Json, headers?: object) => Promise<Json>} */
export async function call(method, path, body, headers) {
  let response = await request(method, path, body, headers);
  if (response.status === 401 && !path.startsWith('/auth/token')) {
    refreshing ??= request('POST', '/auth/refresh?cookie=true').finally(() => {
      refreshing = null;
    });
    if ((await refreshing).ok) response = await request(method, path, body, headers);
  }
  const type = response.headers.get('Content-Type') ?? '';
  const value = type.startsWith('application/json') ? await response.json() : await response.text();
  if (!response.ok) throw new Failure(response.status, value?.message ?? response.statusText);
  return value;
}

export const get = (path) => call('GET', path);
// Every "New" uses this: the server answers 412 instead of replacing something that has the same name.
export const create = (path, body) => call('PUT', path, body, {'If-None-Match': '*'});
export const signIn = (name, pass, code) =>
    call('POST', '/auth/token?cookie=true', {name, pass, ...(code && {mfa_code: code})});
export const signOut = () => call('DELETE', '/auth/session');

// Slashes stay: a package's name is the rest of a path.
export const encodePath = (name) => name.split('/').map(encodeURIComponent).join('/');

// Sends a file to a repository. `progress(part)`: from 0 to 1. Only XMLHttpRequest tells how much was sent.
export const upload = (repository, path, file, progress) => new Promise((resolve, reject) => {
  const xhr = new XMLHttpRequest();
  xhr.open(
      'PUT',
      `/api/v1/repositories/${encodeURIComponent(repository)}/artifact?path=${encodeURIComponent(path)}`,
  );
  xhr.responseType = 'json';
  xhr.upload.onprogress = (event) => progress(event.loaded / event.total);
  xhr.onload = () => xhr.status < 300 ?
      resolve(xhr.response) :
      reject(new Failure(xhr.status, xhr.response?.message ?? xhr.statusText));
  xhr.onerror = () => reject(new Failure(0, 'the connection was lost'));
  xhr.setRequestHeader('Content-Type', file.type || 'application/octet-stream');
  xhr.send(file);
});
