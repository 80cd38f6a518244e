/** Children are restarted when they end, and stopped with their parent. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { BehaviorSubject, filter, firstValueFrom, ReplaySubject, take, toArray } from 'rxjs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ChildEvent } from '../../../adapters/tools/cli/serve/child-process.js';
import { child } from '../../../adapters/tools/cli/serve/child-process.js';

let folder: string;
beforeAll(() => (folder = mkdtempSync(join(tmpdir(), 'rxraft-'))));
afterAll(() => rmSync(folder, { recursive: true }));

let count = 0;
function programOf(text: string): string {
  const path = join(folder, `program-${(count += 1)}.cjs`);
  writeFileSync(path, text);
  return path;
}

const types = (events: readonly ChildEvent<unknown>[]): string[] =>
  events.map((event) => (event.type === 'ended' ? event.cause : event.type));

describe('a child', () => {
  it('emits its messages, the lines of both streams, and its end', async () => {
    const program = programOf(
      "process.send({ args: process.argv.slice(2) }); console.log('out'); console.error('err');" +
        'process.disconnect(); process.exitCode = 3;',
    );
    const events = await firstValueFrom(
      child({ program, args: ['a', 'b c'], stop$: new ReplaySubject(1) }).pipe(take(5), toArray()),
    );
    expect(events[0]).toMatchObject({ type: 'started' });
    expect(events).toContainEqual({ type: 'message', message: { args: ['a', 'b c'] } });
    expect(events).toContainEqual({ type: 'line', text: 'out' });
    expect(events).toContainEqual({ type: 'line', text: 'err' });
    expect(events[4]).toEqual({
      type: 'ended',
      cause: 'ended with exit code 3',
      retryDelayMs: 2000,
    });
  });

  it('is restarted after a delay, which doubles after every short run', async () => {
    const program = programOf('');
    const events = await firstValueFrom(
      child({ program, args: [], stop$: new ReplaySubject(1), retryDelayMs: 4 }).pipe(
        filter((event) => event.type === 'ended'),
        take(6),
        toArray(),
      ),
    );
    expect(events.map(({ retryDelayMs }) => retryDelayMs)).toEqual([4, 8, 16, 32, 64, 64]);
  });

  it('is stopped with SIGTERM, and then the stream completes', async () => {
    const program = programOf(
      "setInterval(() => {}, 1000); process.on('SIGTERM', () => process.exit(0)); process.send(1);",
    );
    const stop$ = new ReplaySubject<unknown>(1);
    const events: ChildEvent<unknown>[] = [];
    await new Promise<void>((complete) =>
      child({ program, args: [], stop$ }).subscribe({
        next: (event) => {
          events.push(event);
          if (event.type === 'message') stop$.next(null);
        },
        complete,
      }),
    );
    expect(types(events)).toEqual(['started', 'message', 'ended with exit code 0']);
  });

  it('that does not stop is killed', async () => {
    const program = programOf(
      "setInterval(() => {}, 1000); process.on('SIGTERM', () => {}); process.send(1);",
    );
    const stop$ = new ReplaySubject<unknown>(1);
    const events: ChildEvent<unknown>[] = [];
    await new Promise<void>((complete) =>
      child({ program, args: [], stop$, graceMs: 50 }).subscribe({
        next: (event) => {
          events.push(event);
          if (event.type === 'message') stop$.next(null);
        },
        complete,
      }),
    );
    expect(types(events)).toEqual(['started', 'message', 'was ended by SIGKILL']);
  });

  it('is not restarted after a stop', async () => {
    const stop$ = new ReplaySubject<unknown>(1);
    const program = programOf('');
    const events: ChildEvent<unknown>[] = [];
    await new Promise<void>((complete) =>
      child({ program, args: [], stop$, retryDelayMs: 1e6 }).subscribe({
        next: (event) => {
          events.push(event);
          if (event.type === 'ended') setTimeout(() => stop$.next(null), 20);
        },
        complete,
      }),
    );
    expect(types(events)).toEqual(['started', 'ended with exit code 0']);
  });

  it('is killed while it is not wanted, and started when it is again', async () => {
    const program = programOf('setInterval(() => {}, 1000);');
    const wanted$ = new BehaviorSubject(true);
    const events: ChildEvent<unknown>[] = [];
    const running = child({ program, args: [], stop$: new ReplaySubject(1), wanted$ }).subscribe(
      (event) => events.push(event),
    );
    await expect.poll(() => types(events)).toEqual(['started']);
    wanted$.next(false);
    const killed = 'was ended by SIGKILL';
    await expect.poll(() => types(events)).toEqual(['started', killed]);
    expect(events[1]).toMatchObject({ retryDelayMs: null });
    wanted$.next(true);
    await expect.poll(() => types(events)).toEqual(['started', killed, 'started']);
    running.unsubscribe();
  });

  it('is killed on unsubscribe', async () => {
    const program = programOf('setInterval(() => {}, 1000); process.send(process.pid);');
    const event = await firstValueFrom(
      child<number>({ program, args: [], stop$: new ReplaySubject(1) }).pipe(
        filter((each) => each.type === 'message'),
      ),
    );
    const isGone = (): boolean => {
      try {
        return !process.kill(event.message, 0);
      } catch {
        return true;
      }
    };
    await expect.poll(isGone).toBe(true);
  });
});
