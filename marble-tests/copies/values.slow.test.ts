/** Each test gives this copy of the package something of another copy, and as a control its own. */
import { createServer } from 'node:http';
import { betterAuth } from 'better-auth';
import { createElement } from 'react';
import { renderToString } from 'react-dom/server';
import { defer, firstValueFrom, NEVER, noop, of } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { layoutOf } from '../../adapters/data/app/data/layout.js';
import type { TableWriter } from '../../adapters/data/app/index.js';
import { publicError } from '../../adapters/data/app/wire/errors.js';
import { stateCodec } from '../../adapters/codec/state-codec.js';
import { linkOf } from '../../adapters/network/channel/link.js';
import type { PeerChannel } from '../../adapters/network/channel/options.js';
import { withFormat } from '../../adapters/node/reducer/state/active-format.js';
import { purposeIn } from '../../adapters/node/replica/requests/purpose.js';
import { AppCluster } from '../../adapters/tools/testing/app-cluster.js';
import { ReplicaCluster } from '../../adapters/tools/testing/replica-cluster.js';
import { ann, openPage, startLogins } from '../data/app/logins.js';
import { fakeTime } from '../stepped-time.js';
import * as own from './parts.js';
import { secondCopy } from './second-copy.js';

const other = secondCopy("export * from './marble-tests/copies/parts.ts';") as typeof own;

const { pass, settle } = fakeTime(50);

/** Starts a cluster on fake timers, and stops it after the test. */
function started<Cluster extends { stop(): Promise<void> }>(start: () => Cluster): Cluster {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const cluster = start();
  onTestFinished(() => settle(cluster.stop()));
  return cluster;
}

describe.each([
  ['the same copy', own],
  ['another copy', other],
])('of %s', (_, copy) => {
  describe('an app', () => {
    const { app, command, query, trigger } = copy.defineApp({
      user: z.string(),
      tables: {
        letters: copy.table(z.number(), {
          migrations: { one: copy.migration(() => 1, { triggers: 'none' }) },
        }),
      },
    });
    const letters = app({
      add: command.use(({ user }) => {
        if (user !== 'ann') throw new copy.Refused('forbidden');
      })(z.string(), ({ db }, letter) => db.letters.set(letter, 1)),
      noZ: trigger('letters', (_, { key }) => {
        if (key === 'z') throw new copy.Refused('last');
      }),
      list: query(({ db, page }) => db.letters.page(page)),
    });

    it('runs with its tables, migrations, guards and triggers, and keeps its refusals', async () => {
      const { node } = started(() => new AppCluster(letters));
      const add = (user: string, letter: string): Promise<unknown> =>
        settle(node('b').as(user).command.add(letter)).catch((error: unknown) => error);
      expect(await add('ann', 'a')).toBeUndefined();
      expect(await add('bob', 'b')).toMatchObject({ name: 'Refused', code: 'forbidden' });
      expect(await add('ann', 'z')).toMatchObject({ name: 'Refused', code: 'last' });
      expect(await settle(node('a').read((db) => db.letters.keys()))).toEqual(['a']);
    });

    it('a refusal keeps the numbers of its data', () => {
      const error = publicError(new copy.Refused('taken', 'taken', { share: NaN }));
      expect(error.toJSON().data).toEqual({ share: NaN });
    });

    it('a list loads, and takes an optimistic update', async () => {
      const { connect } = started(() => new AppCluster(letters));
      const api = connect('ann');
      const shown: unknown[] = [];
      copy.paged(api.query.list, undefined).state$.subscribe(({ items }) => shown.push(items));
      await pass(2000);
      const add = copy.optimistic(api.command.add, (view, letter) =>
        view.update(api.query.list, undefined, ({ items }) => void items.push([letter, 0])),
      );
      await settle(add('a'));
      expect(shown).toEqual([[], [['a', 0]], [['a', 1]]]);
    });

    it('skip skips a query', () => {
      const Probe = (): string => String(own.useQuery((id: string) => of(id), copy.skip).isLoading);
      expect(renderToString(createElement(Probe))).toBe('false');
    });
  });

  describe('a login', () => {
    const { app, command, query, trigger } = copy.defineApp({
      user: z.object({ id: z.string(), name: z.string() }),
      tables: { titles: copy.table(z.string()) },
    });
    const program = app({
      me: query(({ user }) => user.name),
      noEve: trigger('auth.user', (_, { after }) => {
        if ((after as { name: string } | null)?.name === 'Eve') throw new copy.Refused('duplicate');
      }),
      remove: command(({ db, user }) => {
        (Reflect.get(db, 'auth.user') as TableWriter<unknown>).delete(user.id);
      }),
    });
    const start = () => startLogins({}, {}, program as never, copy.defineLogin);

    it('signs up, and deletes the sessions of a deleted user', async () => {
      const { cluster, a } = await start();
      const { json } = await a.ask('sign-up/email', ann);
      expect(await a.adapter.count({ model: 'session' })).toBe(1);
      const { command } = cluster.node('a').as({ id: json.user.id, name: '' });
      await (Reflect.get(command, 'remove') as () => Promise<void>)();
      expect(await a.adapter.count({ model: 'session' })).toBe(0);
    });

    it("passes on a trigger's refusal", async () => {
      const { a } = await start();
      const created = a.adapter.create({ model: 'user', data: { ...ann, name: 'Eve' } });
      await expect(created).rejects.toMatchObject({ code: 'duplicate', message: 'duplicate' });
    });

    it("has tables that ignore the migrations of a program's earlier table", () => {
      const { tables } = copy.defineLogin({}).addTo(program);
      expect(layoutOf(tables).get('auth.rateLimit')?.ignoresMigrations).toBe(true);
    });

    it('ends the pages whose session expires, whichever copy reads it', async () => {
      const { login, cluster, a } = await start();
      const { cookie } = await a.ask('sign-up/email', ann);
      const ofServer = own.defineLogin({});
      const session = { disableSessionRefresh: true };
      const database = ofServer.database(cluster.node('a'));
      const auth = betterAuth({ ...login.options, session, database });
      const pages: string[][] = [];
      for (const each of [ofServer, login]) {
        const url = await cluster.serve('a', { authenticate: each.authenticate(auth) });
        pages.push(openPage(url, cookie).shown);
      }
      await expect.poll(() => pages).toEqual([['Ann'], ['Ann']]);
      const update = { expiresAt: new Date(Date.now() + 1000) };
      await a.adapter.updateMany({ model: 'session', where: [], update });
      await expect.poll(() => pages).toEqual(pages.map(() => ['Ann', 'rxraft/unauthenticated']));
    });
  });

  describe('a recipe', () => {
    const parts = { locks: copy.locks, rates: copy.rates };

    function start() {
      const onWarning = vi.fn();
      const options = { ...copy.slices(parts), ids: ['a'], onWarning };
      const scheduler = own.turnScheduler;
      const node = started(() => new ReplicaCluster({ ...options, scheduler })).node('a');
      return { node, onWarning, locks: copy.slice(node, parts, 'locks') };
    }

    it('waits for a lock that its own node holds, and warns through that node', async () => {
      const { locks, onWarning } = start();
      const held: string[] = [];
      const first = own.lock(locks, 'l').subscribe(() => held.push('first'));
      await pass(2000);
      copy.lock(locks, 'l').subscribe(() => held.push('second'));
      await pass(12_000);
      expect(held).toEqual(['first']);
      expect(onWarning.mock.calls).toEqual([[expect.stringContaining('lock l')]]);
      first.unsubscribe();
      await pass(5000);
      expect(held).toEqual(['first', 'second']);
    });

    it('gets a new token for a lock whose release has failed', async () => {
      const { locks } = start();
      const failing: typeof locks = {
        ...locks,
        dispatch: (command, how) =>
          command.type === 'release' ? Promise.reject(new Error()) : locks.dispatch(command, how),
      };
      const first = await settle(firstValueFrom(own.lock(failing, 'l')));
      expect(await settle(firstValueFrom(copy.lock(locks, 'l')))).toBeGreaterThan(first);
    });

    it('hides its bookkeeping from the state of the node', async () => {
      const { node, locks } = start();
      for (const owner of ['x', 'y']) copy.lock(locks, 'l', { owner }).subscribe(noop);
      await pass(3000);
      expect(Object.keys(node.state.locks)).toEqual(['l']);
      expect(Object.keys(own.wholeState(node.state.locks))).toHaveLength(2);
    });

    it("takes the time of day from the clock, not from the node's scheduler", async () => {
      const { node } = start();
      await pass(2000);
      expect(copy.wallClockOf(node.scheduler)()).toBe(Date.now());
    });

    it('asks its node whether all members know a command', () => {
      const format = { active: 0, wanted: 0 };
      expect(withFormat(format, copy.claimUpgrade)).toBe(false);
      expect(format.wanted).toBeGreaterThan(0);
    });

    it('marks a release, which a node still sends when it stops', () => {
      expect(purposeIn(copy.withPurpose('release'))).toBe('release');
    });
  });

  it('channels tell a room that their relay is down', async () => {
    const channels = copy.channelsWith(() => ({
      channel$: of({} as PeerChannel),
      isConnected$: of(false),
    }));
    expect(await firstValueFrom(linkOf(channels).isConnected$)).toBe(false);
    const piped = linkOf(defer(() => channels));
    await firstValueFrom(piped.channel$);
    expect(await firstValueFrom(piped.isConnected$)).toBe(false);
  });

  it('valueCodec takes a Map as the codec of snapshots', () => {
    const states = stateCodec(copy.valueCodec());
    expect(states.decode(states.encode(new Map([[1, 2]])))).toEqual(new Map([[1, 2]]));
  });

  it('a path of a server is taken for this copy, too', () => {
    const server = createServer();
    const release = copy.claimPath(server, '/live', noop);
    onTestFinished(() => release?.());
    expect(own.claimPath(server, '/live', noop)).toBeNull();
  });

  it('a group on a server refuses a second one of its name', async () => {
    const [server, codec] = [createServer(), own.valueCodec()];
    const options = {
      cluster: 'c',
      id: 'a',
      peers: () => undefined,
      commands: codec,
      snapshots: codec,
    };
    const groupOf = ({ websocketNetwork, acceptPeers }: typeof own) =>
      NEVER.pipe(websocketNetwork({ ...options, sockets: acceptPeers(server) }));
    const first = groupOf(copy).subscribe();
    onTestFinished(() => first.unsubscribe());
    await expect(firstValueFrom(groupOf(own))).rejects.toThrow('already runs on this server');
  });

  it('usingStore knows that an opening takes a lock', () => {
    const opening = Promise.resolve();
    copy.lockingOpenings.add(opening);
    expect(own.lockingOpenings.has(opening)).toBe(true);
  });
});
