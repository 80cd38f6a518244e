/** The pace, the buffers, the origins and the output of a relay, without sockets. */
import type { Observable } from 'rxjs';
import { asyncScheduler, Subject, VirtualTimeScheduler } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { refusalLines } from '../../../adapters/tools/cli/serve/relay-command.js';
import type { RelayEvent, RelayRefusalReason } from '../../../adapters/node/relay/events.js';
import { isAllowedOrigin } from '../../../adapters/node/relay/origins.js';
import { Buffers, Outbox } from '../../../adapters/node/relay/outbox.js';
import { Pace } from '../../../adapters/node/relay/pace.js';
import { marbles } from '../../marbles.js';

describe('the pace of a room, at a byte per millisecond', () => {
  /** f: a full allowance. Digits: bytes. x: the sender leaves. p, r: it is paused, or resumed. */
  function paced(sent$: Observable<string>): Observable<string> {
    const change$ = new Subject<string>();
    const pace = new Pace(1000, asyncScheduler);
    const sender = { pause: () => change$.next('p'), resume: () => change$.next('r') };
    sent$.subscribe((sent) => {
      if (sent === 'x') pace.remove(sender);
      else pace.charge(sender, sent === 'f' ? 1000 : Number(sent));
    });
    return change$;
  }

  it.each([
    ['lets a burst pass, and then the pace', '-f-2-2-2--', '----------'],
    ['pauses until the excess is paid', '-f5-------', '--p---r---'],
    ['counts what arrives in the pause', '-f53------', '--p------r'],
    ['saves up only one second', '5s f5-----', '5s -p---r-'],
    ['drops a sender that leaves', '-f5-x-----', '--p-------'],
  ])('%s', (_, sent, changes) =>
    marbles((m) => m.expect(paced(m.cold(sent))).toBeObservable(changes))(),
  );

  it('resumes a sender whose excess is paid before it is paused', () => {
    const scheduler = new VirtualTimeScheduler();
    let now = 0;
    scheduler.now = () => (now += 1);
    const changes: string[] = [];
    const sender = { pause: () => changes.push('pause'), resume: () => changes.push('resume') };
    new Pace(1000, scheduler).charge(sender, 1001);
    scheduler.flush();
    expect(changes).toEqual(['pause', 'resume']);
  });
});

describe('the buffers', () => {
  /** A frame that waits counts 2,000 bytes. */
  const frame = new Uint8Array(976);

  function clientOn(buffers: Buffers, waiting: number) {
    const callbacks: (() => void)[] = [];
    const sent: Uint8Array[] = [];
    const limits: string[] = [];
    const send = (data: Uint8Array, _: unknown, onWritten: () => void): void => {
      sent.push(data);
      callbacks.push(onWritten);
    };
    const outbox = new Outbox({ send }, buffers, (limit) => limits.push(limit));
    for (let count = 0; count <= waiting; count += 1) outbox.send(frame, false);
    const read = (): void => callbacks.splice(0).forEach((callback) => callback());
    return { outbox, sent, limits, read };
  }

  it('close the client with the most, not the one that gets the last frame', () => {
    const buffers = new Buffers({ bufferedBytes: 1e6, totalBufferedBytes: 12_000 });
    const clients = [1, 4, 2].map((waiting) => clientOn(buffers, waiting));
    expect(clients.map(({ limits }) => limits)).toEqual([[], ['totalBufferedBytes'], []]);
    expect(buffers.bytes).toBe(6000);
  });

  it('close a client once, and then keep nothing for it', () => {
    const buffers = new Buffers({ bufferedBytes: 4000, totalBufferedBytes: 1e6 });
    expect(clientOn(buffers, 2).limits).toEqual([]);
    const { limits, read, sent } = clientOn(buffers, 10);
    read();
    expect([limits, sent.length, buffers.bytes]).toEqual([['bufferedBytes'], 1, 4000]);
  });

  it('hand copies to the socket in batches, and are empty afterwards', () => {
    const buffers = new Buffers({ bufferedBytes: 1e6, totalBufferedBytes: 1e6 });
    const { read, sent } = clientOn(buffers, 40);
    read();
    expect([sent.length, buffers.bytes]).toEqual([34, 14_000]);
    read();
    expect([sent.length, buffers.bytes, buffers.waiting.size]).toEqual([41, 0, 0]);
    expect(sent.filter(({ buffer }) => buffer === frame.buffer)).toHaveLength(1);
  });
});

it.each<[boolean, string | undefined, string, string]>([
  [true, undefined, 'relay.example', ''],
  [true, 'https://listed.example', 'relay.example', ''],
  [true, 'null', 'relay.example', 'any'],
  [false, 'null', '127.0.0.1:8081', 'loopback'],
  [true, 'http://localhost:5173', '127.0.0.1:8081', 'loopback'],
  [true, 'https://127.0.0.1', 'localhost:8081', 'loopback'],
  [true, 'http://[::1]:3000', '[::1]:8081', 'loopback'],
  [false, 'http://localhost:5173', '127.0.0.1:8081', ''],
  [false, 'http://localhost:5173', 'relay.example', 'loopback'],
  [false, 'http://localhost:5173', 'relay.example', 'loopback proxy'],
  [false, 'http://localhost.other.example', '127.0.0.1:8081', 'loopback'],
  [false, 'http://127.0.0.1.other.example', '127.0.0.1:8081', 'loopback'],
  [true, 'https://game.example', 'game.example', 'tls'],
  [true, 'https://game.example', 'game.example:443', 'proxy'],
  [false, 'https://game.example', 'game.example:8443', 'tls'],
  [false, 'https://other.example', 'game.example', 'tls'],
  [false, 'https://game.example', '', 'tls'],
  [true, 'http://192.0.2.7:8080', '192.0.2.7:8080', ''],
  [true, 'http://localhost:8080', 'localhost:8080', ''],
  [false, 'http://192.0.2.7', '192.0.2.7', 'tls'],
  [false, 'http://192.0.2.7', '192.0.2.7', 'proxy'],
  [false, 'http://rebound.example:8081', 'rebound.example:8081', 'loopback'],
])('allowed is %s for a page of %s that asks for %s: %s', (isAllowed, origin, host, how) => {
  const viaProxy = { host: '127.0.0.1:1', 'x-forwarded-host': host, 'x-forwarded-proto': 'https' };
  const headers = { origin, ...(how.includes('proxy') ? viaProxy : { host }) };
  const request = { headers, socket: how === 'tls' ? { encrypted: true } : {} };
  const origins = [how === 'any' ? '*' : 'https://listed.example'];
  expect(isAllowedOrigin(request, origins, how.includes('loopback'))).toBe(isAllowed);
});

describe('the output of the command', () => {
  const client = { address: '127.0.0.1', room: '/' };
  const refused = (text: string, reason: RelayRefusalReason = 'origin'): RelayEvent => ({
    ...client,
    type: 'refused',
    reason,
    text,
  });
  const events: Record<string, RelayEvent> = {
    ...Object.fromEntries(['a', 'b', 'c', 'd', 'e', 'f', 'g'].map((key) => [key, refused(key)])),
    r: refused('r', 'rooms'),
    p: { ...client, type: 'paused', text: 'p' },
    o: { ...client, type: 'connected' },
  };
  const lines = {
    ...Object.fromEntries(Object.keys(events).map((key) => [key, key])),
    2: 'and 2 more times in the last minute',
  };

  it.each([
    ['has each line once a minute', 'aoaab 59995ms --a', 'a---b 59995ms 2-a'],
    ['has five lines for each reason', 'abcdefgrp', 'abcde--rp 59991ms 2'],
  ])('%s', (_, given, printed) =>
    marbles((m) => {
      m.expect(m.cold(given, events).pipe(refusalLines())).toBeObservable(printed, lines);
    })(),
  );
});
