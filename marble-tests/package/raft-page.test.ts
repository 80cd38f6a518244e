/** The claims of docs/guides/raft.md and operator.md about one write, on three loops. */
import type { Observable } from 'rxjs';
import { delay, filter, identity, merge, pipe, retry, switchMap, tap, timeout, timer } from 'rxjs';
import { afterAll, expect, it } from 'vitest';
import { clock } from '../../adapters/clock/clock.js';
import { latency, memoryNetwork } from '../../adapters/network/memory-network.js';
import { stateMachine } from '../../adapters/state-machine/state-machine.js';
import { memoryStore } from '../../adapters/storage/memory-store.js';
import { diagram } from '../../adapters/tools/index.js';
import type { Input } from '../../lib/index.js';
import { loop, raft } from '../../lib/index.js';
import { Snippets } from '../snippets.js';

type Batch = readonly number[];

const page = new Snippets('docs/guides/raft.md', 'raft-page');
afterAll(() => page.remove());

/** a leads from about 400 ms on. `steps` lists the inputs and actions of a node. */
function cluster(syncMs: Record<string, number>) {
  const network = memoryNetwork<Batch, number>({ link: () => latency({ minimumMs: 1 }) });
  const initialVoters = Object.keys(syncMs);
  return initialVoters.map((id) => {
    const steps: string[] = [];
    const { recovered, storage } = memoryStore<Batch, number>();
    const reducer = (sum: number, by: number) => ({ state: sum + by, result: sum + by });
    const machine = stateMachine({ reducer, initialState: 0 });
    const core = pipe(
      tap<Input<Batch, number>>(({ type }) => steps.push(`[${type}]`)),
      raft({ id, initialVoters, ...recovered }),
      tap(({ type }) => steps.push(type)),
    );
    const action$ = loop(core, {
      clock: clock({ random: () => (id === 'a' ? 0 : 1) }),
      storage: pipe(storage, delay(syncMs[id] ?? 0)),
      network: network.node(id),
      stateMachine: machine.adapter,
    });
    return { machine, steps, running$: action$.pipe(filter(() => false)) };
  });
}

it('each node takes the steps that its column of the way of one write shows', () => {
  const [, picture = ''] = /```text\n([^]*?)```/.exec(page.text) ?? [];
  const [head = '', ...lines] = picture.split('\n');
  const drawn = ['a', 'b', 'c'].map((id) =>
    lines.flatMap((line) => /^[[\]\w]+/.exec(line.slice(head.indexOf(id))) ?? []),
  );
  let taken: string[][] = [];
  diagram(({ expectObservable }) => {
    const nodes = cluster({ a: 2, b: 2, c: 10 });
    const write$ = timer(500).pipe(
      tap(() => nodes.forEach(({ steps }) => steps.splice(0))),
      switchMap(() => nodes[0]?.machine.dispatch$(2) ?? []),
    );
    const all$ = merge(write$, ...nodes.map(({ running$ }) => running$));
    expectObservable(all$, '^ 520ms !').toBe('504ms r', { r: 2 });
    taken = nodes.map(({ steps }) => steps);
  })();
  const isWithin = (steps: string[], all: string[] = []) =>
    all.reduce((found, step) => found + Number(step === steps[found]), 0) === steps.length;
  expect(drawn.map((steps) => steps.length)).toEqual([8, 6, 5]);
  expect(drawn.map((steps, at) => isWithin(steps, taken[at]))).toEqual([true, true, true]);
});

it('the slow clock lets a follower wait at least 2 seconds', async () => {
  const { slowClock } = await page.start<{ slowClock: ReturnType<typeof clock> }>(
    page.programs[0] ?? '',
    'slow-clock',
  );
  const start = { type: 'setElectionTimeout', role: 'follower' } as const;
  const waits = diagram(({ cold, expectObservable }) => {
    const input$ = cold('s', { s: start }).pipe(slowClock);
    expectObservable(input$, '^ 1999ms !').toBe('');
  });
  expect(waits).not.toThrow();
});

const retried = <T>(result$: Observable<T>) => result$.pipe(timeout(3), retry(2));

it.each([
  ['alone adds 2 once', identity, 2],
  ['with timeout and retry adds 2 once', retried, 2],
])('dispatch$ %s', (_, around, sum) => {
  let nodes: ReturnType<typeof cluster> = [];
  diagram(() => {
    nodes = cluster({ a: 5, b: 5, c: 5 });
    const running = merge(...nodes.map(({ running$ }) => running$)).subscribe();
    timer(500)
      .pipe(switchMap(() => around(nodes[0]?.machine.dispatch$(2) ?? timer(0))))
      .subscribe({ error: () => undefined });
    timer(600).subscribe(() => running.unsubscribe());
  })();
  expect(nodes.map(({ machine }) => machine.state)).toEqual([sum, sum, sum]);
});
