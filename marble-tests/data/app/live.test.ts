/** Live queries and their clients, in virtual time. */
import type { ObservableInput } from 'rxjs';
import { from, noop, VirtualTimeScheduler } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { Client } from '../../../adapters/data/app/client/client.js';
import type { SocketEvents } from '../../../adapters/data/app/client/connection.js';
import type { AppClusterOptions } from '../../../adapters/tools/testing/app-cluster.js';
import { AppCluster } from '../../../adapters/tools/testing/app-cluster.js';
import { advance } from '../../stepped-time.js';
import { ann, bob, notes, runs } from './notes.js';

class Time extends VirtualTimeScheduler {
  readonly pass = (ms = 100): void => advance(this, ms);
}

function started(options: AppClusterOptions = {}): AppCluster<typeof notes> & Pick<Time, 'pass'> {
  const scheduler = new Time();
  const cluster = new AppCluster(notes, { scheduler, onError: noop, ...options });
  scheduler.pass(1000);
  return Object.assign(cluster, { pass: scheduler.pass });
}

/** Collects the values and the error. */
function seen(source: ObservableInput<unknown>, all: unknown[] = []): unknown[] {
  from(source).subscribe({
    next: (value) => all.push(value),
    error: (error: unknown) => all.push(error),
  });
  return all;
}

const atLimit = { code: 'rxraft/limit', outcome: 'notApplied' };

describe('a query', () => {
  it.each([
    [bob, 'z', []],
    [bob, 'x', ['text']],
    [bob, 'a', ['first']],
    [ann, 'z', ['mine']],
    [bob, 'm', ['first', 'mine']],
  ])('runs again only for what it has read: %j writes %s', (user, key, expected) => {
    const { connect, pass } = started();
    const { command, query } = connect(ann);
    for (const each of [command.write(['m', '']), query.text('x'), query.first(), query.mine()])
      seen(each);
    pass();
    runs.length = 0;
    seen(connect(user).command.write([key, 'new']));
    pass();
    expect(runs).toEqual(expected);
  });

  it('is shared between users only while it does not read the user', () => {
    const { connect, pass } = started();
    runs.length = 0;
    const greetings = [ann, bob].map((user) => seen(connect(user).query.greeting()));
    for (const user of [ann, bob]) seen(connect(user).query.first());
    pass();
    seen(connect(ann).command.add());
    pass();
    expect(greetings.map(String)).toEqual(['guest,ann', 'guest,bob']);
    expect(runs).toEqual(['first']);
  });

  it('on the server goes on after a snapshot, where changes$ reports its gap', async () => {
    const { pass, cut$, node } = started({ snapshotEvery: { entries: 2 } });
    const counts = seen(node('c').as(ann).query.count('left'));
    const changes = seen(node('c').changes$('counts'));
    pass();
    cut$.next(['c']);
    for (let round = 0; round < 60; round += 1) {
      // The log keeps 16 MiB before a snapshot.
      if (round < 24)
        seen(
          node('a')
            .as(ann)
            .command.write(['k', 'x'.repeat(900_000)]),
        );
      if (round < 30) seen(node('a').as(ann).command.add());
      else cut$.next([]);
      pass(500);
      // Snapshots are written and read with promises.
      await new Promise(setImmediate);
    }
    expect(counts.at(-1)).toBe(30);
    expect(changes).toMatchObject([{ code: 'rxraft/unavailable' }]);
  });
});

it('changes$ has each change of its table, and a restart repeats none', () => {
  const cluster = started();
  const changes = seen(cluster.node('b').changes$('notes'));
  const { command } = cluster.connect(ann);
  for (const each of [command.write(['ä', '1']), command.add(), command.write(['ä', '2'])])
    seen(each);
  cluster.pass();
  void cluster.node('b').stop();
  cluster.pass();
  seen(cluster.start('b').changes$('notes'), changes);
  seen(command.erase('ä'));
  cluster.pass(2000);
  expect(changes).toMatchObject([
    { key: 'ä', before: undefined, after: { text: '1' } },
    { before: { text: '1' }, after: { text: '2' } },
    { before: { text: '2' }, after: undefined },
  ]);
});

describe('the limits of a user', () => {
  it('count the subscriptions of all pages', () => {
    const { connect, pass } = started({ userLimits: { subscriptions: 1 } });
    const pages = [connect(ann), connect(ann), connect(bob)] as const;
    const values = pages.map(({ query }) => seen(query.count('left')));
    pass(130_000);
    pages[0].close();
    values.push(seen(pages[1].query.count('left')));
    pass();
    expect(values).toMatchObject([[0], [atLimit], [0], [0]]);
  });

  it('let a command wait for those of a closed page', () => {
    const writeMs = { a: 20, b: 20, c: 20 };
    const { connect, pass } = started({ userLimits: { pendingCommands: 1 }, writeMs });
    const old = connect(ann);
    const outcomes = seen(old.command.add());
    pass(1);
    old.close();
    for (let count = 0; count < 2; count += 1) {
      seen(connect(ann).command.add(), outcomes);
      pass();
    }
    expect(outcomes).toMatchObject([{ outcome: 'unknown' }, 2, 3]);
  });

  it('end the query that reads too much, and not the next one', () => {
    const { connect, pass } = started({ userLimits: { recordsRead: 5 } });
    const { command, query } = connect(ann);
    for (const key of 'abcdef') seen(command.write([key, key]));
    pass();
    const values = [seen(query.all()), seen(query.text('a'))];
    pass();
    expect(values).toMatchObject([[atLimit], ['a']]);
  });
});

describe('a client', () => {
  it.each([
    ['repeats its command', 1, 2],
    ['does not repeat it for another user', 2, 1],
  ])('leaves a frozen node, and %s', (_, nextUser, sendings) => {
    const scheduler = new Time();
    const [sockets, sent]: [SocketEvents[], string[]] = [[], []];
    const client = new Client({
      scheduler,
      now: () => scheduler.now(),
      random: () => 1,
      timeoutMs: 30_000,
      dial: (attempt, events) => {
        sockets[attempt] = events;
        return { send: (text) => sent.push(text.replace(/,"withinMs":\d+/, '')), close: noop };
      },
    });
    seen(client.command('add', null));
    for (const user of [1, nextUser]) {
      sockets.at(-1)?.onOpen();
      sockets
        .at(-1)
        ?.onText(JSON.stringify({ id: 0, type: 'pong', revision: 1, user, frameBytes: 999 }));
      scheduler.pass(7000);
      expect(client.status$.value).toMatchObject({ reason: 'the server does not answer' });
    }
    client.close();
    scheduler.pass();
    const frames = [sent[2], sent[2]?.replace(/}$/, ',"again":true}')];
    expect(sent.filter((text) => text.includes('add'))).toEqual(frames.slice(0, sendings));
    expect(scheduler.actions.filter(({ closed }) => !closed)).toEqual([]);
  });
});
