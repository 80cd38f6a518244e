/** Options and fields of the first release have their effect. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { tap } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { WebSocket as NodeSocket } from 'ws';
import { bareReplica } from '../../adapters/compat/paths/bare-replica.js';
import { defaultLimits, deviceOf } from '../../adapters/compat/core.js';
import { messageCodec } from '../../adapters/compat/paths/message-codec.js';
import { requireAcknowledged } from '../../adapters/compat/level/acknowledged.js';
import { openDatabase } from '../../adapters/compat/level/database.js';
import { levelMedium } from '../../adapters/compat/paths/level-store.js';
import { effects, withEffects } from '../../adapters/compat/paths/recipes/effects.js';
import { liveSettings, settings } from '../../adapters/compat/paths/recipes/settings.js';
import { slice, slices } from '../../adapters/compat/paths/recipes/slices.js';
import type { Part } from '../../adapters/compat/recipes/part.js';
import { rates } from '../../adapters/compat/paths/recipes/rate-lease.js';
import { relay } from '../../adapters/compat/paths/relay.js';
import { relayedChannel } from '../../adapters/compat/paths/relayed-channel.js';
import { byteCodec } from '../../adapters/codec/values.js';
import { channelNetwork } from '../../adapters/network/channel/channel-network.js';
import { memoryNetwork } from '../../adapters/network/memory-network.js';
import { memoryStore, StoreError } from '../../adapters/storage/memory-store.js';
import { limitsOf } from '../../lib/config.js';
import { leading, only, pristine, received, sentTo, settle, timedOut } from '../lib/alphabet.js';

type Bytes = Uint8Array;
const patience = { timeout: 50_000 };
const parts = () => ({
  id: 'a',
  initialVoters: ['a', 'b'],
  store: memoryStore<Bytes, Bytes>(),
  network: memoryNetwork<Bytes, Bytes>().node('a'),
});

it.each(['heartbeatsAlone', 'maxHeartbeatsWithoutQuorum'])('%s overrides its default', (name) => {
  expect(limitsOf({ ...defaultLimits, [name]: 77 }).maxHeartbeatsWithoutQuorum).toBe(77);
});

it('levelMedium notes the number that a batch is given', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'rxraft-'));
  const database = await openDatabase(folder);
  onTestFinished(() => database.close().then(() => rmSync(folder, { recursive: true })));
  await levelMedium(folder, database).batch([], 7);
  await expect(requireAcknowledged(folder, database)).rejects.toThrow('batch 7 was acknowledged');
});

it('messages work without the later fields', () => {
  const common = { from: 'b', term: 1, lastPosition: { term: 1, index: 2 } };
  const call = { type: 'requestVoteCall', ...common } as const;
  const reply = {
    type: 'appendEntriesReply',
    ...common,
    round: 1,
    generation: 0,
    refused: false,
  } as const;
  const codec = messageCodec(byteCodec);
  expect([call, reply].map((message) => codec.decode(codec.encode(message)))).toEqual([
    { ...call, isTransfer: false },
    { ...reply, priority: 1 },
  ]);
  const actions = settle(leading(pristine(), 'b'), received(reply), timedOut, timedOut);
  expect(only(actions, 'committed')).toMatchObject([{ commitIndex: 2 }]);
  expect(sentTo(actions, 'b').map(({ type }) => type)).not.toContain('timeoutNow');
});

it('recipes take a stand-in for a replica', async () => {
  const all = { settings, mails: withEffects(settings, () => true) };
  const node = bareReplica({ ...parts(), initialVoters: ['a'], ...slices(all) });
  onTestFinished(node.stop);
  const standIn = <S, C, R>(part: Part<S, C, R>): Part<S, C, R> => {
    const { id, state, state$, status$, select, dispatch, read } = part;
    return { id, state, state$, status$, select, dispatch, read };
  };
  const seen: unknown[] = [];
  const live = liveSettings(standIn(slice(standIn(node), all, 'settings')), { limit: 1 });
  live.value$('limit').subscribe((limit) => seen.push(limit));
  expect(seen).toEqual([1]);
  await live.set('limit', 2);
  const mails = standIn(slice(node, all, 'mails'));
  effects(
    mails,
    tap(({ command }) => seen.push(command.value)),
  ).subscribe();
  await mails.dispatch({ type: 'do', command: { name: 'mail', value: 3, version: null } });
  await expect.poll(() => seen, patience).toEqual([1, 2, 3]);
});

it('fields have their old names', () => {
  expect(new StoreError('locked', 'here', 'wait').culprit).toBe('here');
  expect(deviceOf).toMatchObject({ apply: 'machine', persist: 'storage', dropped: null });
  expect(defaultLimits.heartbeatsAlone).toBe(defaultLimits.maxHeartbeatsWithoutQuorum);
});

it('a relay connects the nodes that have its token', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}/relay`;
  const shared = {
    url,
    cluster: 'pages',
    token: 'secret',
    WebSocket: NodeSocket as unknown as typeof WebSocket,
  };
  const running = relay(server, shared).subscribe();
  const seen: (string | null)[] = [];
  const see = (text: string | null): void => void seen.push(text);
  running.add(relayedChannel({ ...shared, id: 'c', token: 'other', onLost: see }).subscribe());
  const nodes = ['a', 'b'].map((id) => {
    const channels = relayedChannel({ ...shared, id });
    const network = channelNetwork({
      cluster: 'pages',
      id,
      channels,
      commands: byteCodec,
      snapshots: byteCodec,
    });
    const node = bareReplica({ ...parts(), ...rates, id, network });
    node.role$.subscribe(see);
    return node;
  });
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.stop()));
    running.unsubscribe();
    server.close();
  });
  await expect.poll(() => seen, patience).toContain('leader');
  await expect.poll(() => seen, patience).toContain('refused: token');
});
