/** The providers in an injector of Angular. The campaign runs them in whole applications. */
import type { Provider } from '@angular/core';
import {
  ApplicationRef,
  InjectionToken,
  Injector,
  makeStateKey,
  NgZone,
  PendingTasks,
  TransferState,
} from '@angular/core';
import { catchError, defer, firstValueFrom, map, of, Subject } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import type { AppError } from '../../../adapters/data/app/client/angular.js';
import {
  outsideZone,
  provideClient,
  provideServerClient,
} from '../../../adapters/data/app/client/angular.js';
import type { AppClient } from '../../../adapters/data/app/client/connect.js';
import {
  connect,
  optimistic,
  paged,
  Refused,
  withRefusals,
} from '../../../adapters/data/app/client/connect.js';
import { AppCluster } from '../../../adapters/tools/testing/app-cluster.js';
import { marbles } from '../../marbles.js';
import { seen } from './slow-link.js';
import { started, tracker } from './tracker.js';

const token = new InjectionToken<AppClient<typeof tracker>>('tracker');
const ann = { name: 'ann' };

let place = 'test';
const runIn = (name: string) => (work: () => unknown) => {
  const before = place;
  place = name;
  try {
    return work();
  } finally {
    place = before;
  }
};
const zone = { run: runIn('inside'), runOutsideAngular: runIn('outside') } as unknown as NgZone;

function applicationOf(provider: Provider, transferred = '{}') {
  const state = new TransferState();
  for (const [key, value] of Object.entries(JSON.parse(transferred) as object)) {
    state.set(makeStateKey<unknown>(key), value);
  }
  const stable$ = new Subject<void>();
  const tasks = {
    count: 0,
    add() {
      tasks.count += 1;
      return () => (tasks.count -= 1);
    },
  };
  const injector = Injector.create({
    providers: [
      provider,
      { provide: NgZone, useValue: zone },
      { provide: TransferState, useValue: state },
      { provide: PendingTasks, useValue: tasks },
      { provide: ApplicationRef, useValue: { whenStable: () => firstValueFrom(stable$) } },
    ],
  });
  return { api: injector.get(token), injector, state, stable$, tasks };
}

/** A page whose server has rendered the card c0. */
async function hydrating() {
  const { cluster, put } = await started(1);
  const server = applicationOf(provideServerClient(token, () => cluster.node('a').as(ann)));
  const { keys, list } = server.api.query.cards;
  seen(keys());
  seen(paged(list, false).state$);
  expect(server.tasks.count).toBe(2);
  await cluster.until(() => server.tasks.count === 0);
  const provider = provideClient(token, () => cluster.connect(ann));
  return { cluster, put, server, ...applicationOf(provider, server.state.toJson()) };
}

describe('a page', () => {
  it('begins with the rendered values, and emits only their changes', async () => {
    const { api, cluster, put } = await hydrating();
    const keys = seen(api.query.cards.keys());
    const lists = seen(paged(api.query.cards.list, false).state$.pipe(map(({ items }) => items)));
    expect([keys, lists]).toEqual([[['c0']], [['c0']]]);
    await cluster.pass(100);
    await put({ c1: 1 });
    expect(keys).toEqual([['c0'], ['c0', 'c1']]);
    expect(lists).toEqual(keys);
    expect(seen(api.query.cards.keys())).toEqual([['c0', 'c1']]);
  });

  it.each(['stability', 'a command'])('drops the rendered values after %s', async (event) => {
    const { api, cluster, stable$ } = await hydrating();
    if (event === 'stability') stable$.next();
    else void api.command.cards.put({ c0: null });
    await cluster.pass(100);
    expect(seen(api.query.cards.keys())).toEqual([]);
  });

  it('follows a refusal, which the server renders but does not carry to the page', async () => {
    const { cluster, setRole } = await started();
    await setRole('ann', 'banned');
    const server = applicationOf(provideServerClient(token, () => cluster.node('a').as(ann)));
    const rendered = seen(withRefusals(server.api.query.cards.all)());
    await cluster.until(() => server.tasks.count === 0);
    const provider = provideClient(token, () => cluster.connect(ann));
    const { all } = applicationOf(provider, server.state.toJson()).api.query.cards;
    expect(withRefusals(all)()).toBe(withRefusals(all)());
    const shown = seen(withRefusals(all)());
    await cluster.pass(100);
    await setRole('ann', 'reader');
    expect([rendered, shown]).toEqual([[expect.any(Refused)], [expect.any(Refused), []]]);
  });

  it('gives a later client no rendered values', async () => {
    const { state } = await hydrating();
    expect(state.isEmpty).toBe(true);
  });

  it('connects outside of the zone, and emits inside, also optimistic values', async () => {
    const { cluster } = await started();
    const open = (): AppClient<typeof tracker> => {
      expect(place).toBe('outside');
      return cluster.connect(ann);
    };
    const { query, command } = applicationOf(provideClient(token, open)).api;
    const places = seen(query.cards.keys().pipe(map(() => place)));
    await cluster.pass(100);
    const put = optimistic(command.cards.put, (view) =>
      view.update(query.cards.keys, undefined, () => ['c0']),
    );
    const done = put({ c0: 0 });
    expect(places).toEqual(['inside', 'inside']);
    await cluster.settle(done);
  });

  it('names the provider that a server lacks', async () => {
    const { api } = applicationOf(provideClient(token, () => connect('/live')));
    await expect(firstValueFrom(api.query.viewers())).rejects.toThrow('provideServerClient');
  });
});

describe('a render', () => {
  it('has one value for equal calls, which the next request does not get', async () => {
    const { server, put } = await hydrating();
    await put({ c1: 1 });
    expect(seen(server.api.query.cards.keys())).toEqual([['c0']]);
    const next = applicationOf(provideServerClient(token, () => null));
    expect(seen(next.api.query.cards.keys())).toEqual(['rxraft/unauthenticated']);
    expect(next.tasks.count).toBe(0);
    expect(next.state.toJson()).not.toContain('c0');
  });

  it(
    'waits three seconds for a cluster without a leader',
    marbles((m) => {
      const cluster = new AppCluster(tracker);
      cluster.cut$.next(['a']);
      const { api, tasks } = applicationOf(
        provideServerClient(token, () => cluster.connect(ann, ['a'])),
      );
      const code$ = api.query
        .viewers()
        .pipe(catchError((error: unknown) => of((error as AppError).code)));
      m.expect(code$).toBeObservable('3s (u|)', { u: 'rxraft/unavailable' });
      const pending$ = m.cold('2999ms x-x').pipe(map(() => String(tasks.count)));
      m.expect(pending$).toBeObservable('2999ms 1-0');
    }),
  );
});

describe.each([provideClient, provideServerClient])('%o', (provide) => {
  it('closes the client with its injector', () => {
    const client = { ...connect<typeof tracker>('/live'), close: vi.fn() };
    applicationOf(provide(token, () => client)).injector.destroy();
    expect(client.close).toHaveBeenCalledOnce();
  });

  it.each(['/live', () => undefined, () => Promise.resolve()])('refuses %s', (open) => {
    expect(() => applicationOf(provide(token, open as never))).toThrow('needs a function');
  });
});

it('runs a node and its functions outside of the zone, and emits inside', async () => {
  const state$ = defer(() => of(place));
  const node$ = defer(() => of({ start: place, state$, call: () => place, call$: () => state$ }));
  const node = await firstValueFrom(node$.pipe(outsideZone(zone)));
  expect([node.start, node.call()]).toEqual(['outside', 'outside']);
  for (const each$ of [node.state$, node.call$()]) {
    expect(seen(each$.pipe(map((start) => [start, place])))).toEqual([['outside', 'inside']]);
  }
});
