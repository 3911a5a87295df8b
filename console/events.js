// SPDX-License-Identifier: Apache-2.0
// Tells the present screen what happens in the cluster (GET /events). Browsers allow only six connections to
// a server, so a hidden tab closes its stream and later continues after its last event. EventSource cannot
// begin at a given event, so this reads the stream itself.
import {apiUrl, get} from './api.js';

let screen = new AbortController();

// app.js calls it before it makes another screen.
export function stopListening() {
  screen.abort();
  screen = new AbortController();
}

async function* lines(response) {
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = '', part; !(part = await reader.read()).done;) {
    const complete = (rest + part.value).split('\n');
    rest = complete.pop();
    yield* complete;
  }
}

async function follow(last, hear, signal) {
  while (!signal.aborted) {
    const connection = new AbortController();
    const close = () => connection.abort();
    signal.addEventListener('abort', close, {signal: connection.signal});
    document.addEventListener('visibilitychange', close, {signal: connection.signal});
    try {
      if (document.hidden) continue;
      const headers = {Accept: 'text/event-stream', 'Last-Event-ID': last};
      const response = await fetch(apiUrl('/events'), {headers, signal: connection.signal});
      if (response.status === 401) await get('/auth/me');  // renews the session
      for await (const line of lines(response)) {
        if (!line.startsWith('data: ')) continue;
        const event = JSON.parse(line.slice('data: '.length));
        last = event.id;
        hear(event);
      }
    } catch (error) {
      if (error.status === 401) return;  // after other errors, another node may answer
    } finally {
      close();
      await new Promise((resolve) => setTimeout(resolve, 1000));
    }
  }
}

// Calls `hear({type, data})` for every later event, until the reader leaves the screen.
export async function listen(hear) {
  const {signal} = screen;
  try {
    follow((await get('/events')).last, hear, signal);
  } catch (error) {
    if (error.status !== 401) throw error;  // a visitor without a session gets no events
  }
}
