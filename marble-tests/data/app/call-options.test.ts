/** The timeout, the signal and the request id of `node.as`. See timeline.ts for the diagrams. */
import { getEventListeners } from 'node:events';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { app, command, disksOf, procedures, startJournal } from './journal.js';
import { SteppedCluster, upTo } from './stepped-cluster.js';
import { timeline } from './timeline.js';

const failures = {
  U: 'rxraft/unavailable: unknown',
  N: 'rxraft/unavailable: notApplied',
  I: 'rxraft/invalid: notApplied',
};
const journal = app({ ...procedures, secret: command.internal(z.string(), () => 'secret') });

it(
  'a command times out behind one that is under way, which still gets its result',
  timeline(100, ({ ask, see, outcome$ }) => {
    const { cluster, noted$ } = startJournal({ ids: ['b'], timeoutMs: 50, ...disksOf(300) });
    ask('5s xy--', cluster.node('b').as('ann').command.note);
    see('5s --Nx', outcome$, failures);
    see('5s ---x', noted$);
  }),
);

it(
  'a signal ends its commands at once, drops those that wait, and leaves others alone',
  timeline(10, ({ act, ask, see, outcome$ }) => {
    const { cluster, noted$ } = startJournal({ ids: ['b'], ...disksOf(90) });
    const leaving = new AbortController();
    const { as } = cluster.node('b');
    ask('2s wx-----z-----------', as('ann', { signal: leaving.signal }).command.note);
    ask('2s --y----------------', as('ann').command.note);
    act('2s ---a---------------', () => leaving.abort());
    see('2s ---(UN)N----------y', outcome$, failures);
    see('2s ---------w--------y', noted$);
  }),
);

it(
  'a signal ends open and later queries with an error',
  timeline(1000, ({ act, see }) => {
    const leaving = new AbortController();
    const { query } = startJournal().cluster.node('b').as('ann', { signal: leaving.signal });
    act('--a----', () => leaving.abort());
    see('.-#----', query.text(), { '#': 'rxraft/unavailable' });
    see('---(^#)', query.text(), { '#': 'rxraft/unavailable' });
  }),
);

it(
  'a request id gives the first outcome on any node, and refuses another input',
  timeline(1000, ({ ask, cut, see, outcome$ }) => {
    const { cluster, noted$ } = startJournal();
    const note = (id: string, user = 'ann') =>
      cluster.node(id).as(user, { requestId: 'r' }).command.note;
    ask('-xx-------', note('a'));
    cut('---a------', cluster);
    ask('-----xy---', note('c'));
    ask('-------y--', note('c', 'bob'));
    see('-xx--xIy--', outcome$, failures);
    see('-x--------', noted$);
  }),
);

it(
  'a repetition is not called notApplied if the node has its outcome, or has no leader',
  timeline(1000, ({ ask, cut, see, outcome$ }) => {
    const { cluster } = startJournal();
    const note = (id: string, signal?: AbortSignal) =>
      cluster.node(id).as('ann', { requestId: 'r', signal }).command.note;
    cut('-c---------', cluster);
    ask('--x-x------', note('b', AbortSignal.abort()));
    ask('---x-------', note('a'));
    ask('-----x-----', note('c'));
    see('--NxU-----U', outcome$, failures);
  }),
);

it('keeps the request ids of the server apart from those of pages', async () => {
  const cluster = new SteppedCluster(journal);
  const { secret } = cluster.node('b').as('ann', { requestId: 'r' }).command;
  await cluster.settle(secret('x'));
  expect(await cluster.request('ann', 'r', 'secret', 'x')).toBe('rxraft/not-found');
});

it('limits the length and the number of request ids', async () => {
  const cluster = new SteppedCluster(journal, { userLimits: { requestIds: 1 } });
  const codes = [];
  for (const requestId of ['', 'r'.repeat(129), 'r', 's', 'r']) {
    codes.push(await cluster.codeOf(cluster.node('b').as('ann', { requestId }).command.note('x')));
  }
  expect(codes).toEqual(['rxraft/invalid', 'rxraft/invalid', 'done', 'rxraft/limit', 'done']);
});

it('has one listener on a signal while calls are open, and none afterwards', async () => {
  const cluster = new SteppedCluster(journal);
  const { signal } = new AbortController();
  const ann = () => cluster.node('b').as('ann', { signal });
  const open = ann().query.text().subscribe();
  const calls = upTo(20).map((at) => ann().command.note(at % 2 ? 'x' : 'R'));
  expect(getEventListeners(signal, 'abort')).toHaveLength(1);
  await cluster.settle(Promise.allSettled(calls));
  open.unsubscribe();
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});

it('refuses wrong options', () => {
  const { as } = new SteppedCluster(journal).node('b');
  const controller = new AbortController();
  for (const wrong of ['key', 0, { requestID: 'r' }, controller.signal, { signal: controller }]) {
    expect(() => as('ann', wrong as never)).toThrow(/signal/);
  }
  expect(as('ann', { signal: controller.signal })).toHaveProperty('command');
});
