/** `connect` with a function for its URL. */
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import type { ConnectionStatus, UrlFunction } from '../../../adapters/data/app/client/connect.js';
import { connect } from '../../../adapters/data/app/client/connect.js';
import { pass } from '../../stepped-time.js';

beforeEach(() => {
  vi.useFakeTimers();
  return () => vi.useRealTimers();
});

/** Its server accepts the URLs that end with `server.token`. */
function pageOf(url: UrlFunction) {
  const server = { token: 'secret', urls: [] as string[], drop: (): void => undefined };
  class Socket {
    onopen?: () => void;
    onmessage?: (event: object) => void;
    onclose?: (event: object) => void;
    readonly close = vi.fn();

    constructor(url: string) {
      if (url.includes('#')) throw new SyntaxError(url);
      server.urls.push(url);
      server.drop = () => this.onclose?.({ code: 1006, reason: '' });
      setTimeout(() => {
        this.onopen?.();
        if (!url.endsWith(server.token)) this.onclose?.({ code: 4401, reason: 'log in first' });
      });
    }

    send(): void {
      setTimeout(() => this.onmessage?.({ data: '{"id":0,"type":"pong","revision":1}' }));
    }
  }
  const api = connect(url, { webSocket: Socket });
  onTestFinished(api.close);
  const statuses: ConnectionStatus[] = [];
  api.status$.subscribe((status) => statuses.push(status));
  return { api, server, statuses };
}

const valid = 'ws://127.0.0.1/live?secret';
const after = (ms: number) => new Promise<string>((resolve) => setTimeout(resolve, ms, valid));

it('renews each token that has expired', async () => {
  let cached = 'secret';
  const { server, statuses } = pageOf(({ wasRefused }): string => {
    if (wasRefused) cached = server.token;
    return `ws://127.0.0.1/live?${cached}`;
  });
  await pass(1000);
  for (const token of ['second', 'third']) {
    server.token = token;
    server.drop();
    await pass(1000);
  }
  expect(server.urls.map((url) => url.split('?')[1]).join()).toBe(
    'secret,secret,second,second,third',
  );
  expect(statuses.at(-1)).toEqual({ type: 'live' });
});

it('tries a list in turn, and ends at the second refusal in a row', async () => {
  const urls = ['ws://127.0.0.1/a', 'ws://127.0.0.1/b'];
  const { server, statuses } = pageOf(() => urls);
  await pass(60_000);
  expect(server.urls).toEqual(urls);
  expect(statuses.at(-1)).toEqual({ type: 'refused', reason: 'log in first' });
});

it.each<[string, UrlFunction, string]>([
  ['throws', () => JSON.parse('secret') as string, 'has failed'],
  ['rejects', () => Promise.reject(new Error('secret')), 'has failed'],
  ['hangs', () => after(30_000), 'does not answer'],
])('calls a function again that %s', async (_, first, reason) => {
  const urlOf = vi.fn<UrlFunction>(() => valid).mockImplementationOnce(first);
  const { server, statuses } = pageOf(urlOf);
  await pass(60_000);
  expect(server.urls).toEqual([valid]);
  expect(statuses.slice(1)).toEqual([
    { type: 'reconnecting', reason: `the function for the URL ${reason}` },
    { type: 'live' },
  ]);
});

it('gives a slow function more time', async () => {
  const { statuses } = pageOf(() => after(9000));
  await pass(30_000);
  expect(statuses.at(-1)).toEqual({ type: 'live' });
});

it('opens no socket after close', async () => {
  const { api, server } = pageOf(() => after(100));
  await pass(50);
  api.close();
  await pass(100);
  expect([server.urls, vi.getTimerCount()]).toEqual([[], 0]);
});

it.each(['secret', '/live?secret', 'ws://127.0.0.1/#secret', undefined])(
  'ends at the result %s, and does not repeat it',
  async (url) => {
    const { statuses } = pageOf(() => url as string);
    await pass(10);
    expect(JSON.stringify(statuses)).toMatch(/^(?!.*secret).*refused.*is no URL/);
  },
);

it('names an invalid URL without its password and token', () => {
  expect(() => connect('wx://ann:secret@host/live?secret')).toThrow('"wx://host/live" is no URL');
});
