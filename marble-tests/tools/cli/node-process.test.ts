/** The lines that `rxraft node` prints. */
import { expect, it } from 'vitest';
import { lineOf, linesToPrint } from '../../../adapters/tools/cli/serve/node-process.js';
import type { NetworkEvent } from '../../../adapters/network/websocket/websocket-network.js';

it.each<[NetworkEvent, string | null]>([
  [
    { type: 'refused', from: 'n6', reason: 'sender' },
    'rejected the connection of the node "n6": it is not a known member. This node looks for ' +
      'changes of the members',
  ],
  [
    { type: 'refused', from: null, reason: 'malformed' },
    'rejected the connection of a peer: malformed',
  ],
  [
    { type: 'disconnected', to: 'n4', address: 'h:4', cause: 'refused: sender' },
    'was rejected by n4: this node is not a known member. See rxraft status: if the node was ' +
      'removed while it was down, it is no longer needed',
  ],
  [
    { type: 'disconnected', to: 'n4', address: 'h:4', cause: 'refused: token' },
    'was rejected by n4: token',
  ],
  [
    { type: 'disconnected', to: 'n4', address: 'h:4', cause: 'refused: receiver' },
    "can't reach n4: another node is at h:4",
  ],
  [{ type: 'disconnected', to: 'n4', address: 'h:4', cause: 'silent' }, null],
])('describes %o', (event, line) => {
  expect(lineOf({ type: 'network', event }, 'data')).toBe(line);
});

it('a node that waits says for what', () => {
  const lineFor = (...missing: string[]): string | null =>
    lineOf({ type: 'waitingForNodes', missing }, 'data');
  expect(lineFor('b', 'c')).toBe('waits for b and c: a new cluster begins when all its nodes run');
  expect(lineFor()).toBe('waits for the leader of the other nodes: data lacks data that they have');
});

it('names the addresses at which another node is tried', () => {
  const peer = { id: 'n2', addresses: ['db-2:7101', '10.0.0.2:7101'], cause: 'no answer' };
  expect(lineOf({ type: 'peerUnreachable', ...peer }, 'data')).toBe(
    "can't reach n2 at db-2:7101 or 10.0.0.2:7101, and keeps trying: no answer",
  );
});

it('names the option that lengthens a handshake', () => {
  const peer = { id: 'n2', addresses: ['db-2:7101'], cause: 'no answer to the handshake in time' };
  expect(lineOf({ type: 'peerUnreachable', ...peer }, 'data')).toContain('--election-timeout-ms');
});

it('prints a line once a minute, and no more than ten different ones of a type', () => {
  let minute = 0;
  const isNew = linesToPrint(() => minute * 60_000);
  expect(isNew('refused', 'a')).toBe(true);
  expect(isNew('refused', 'a')).toBe(false);
  const printed = Array.from({ length: 1000 }, (_, at) => isNew('refused', `${at}`));
  expect(printed.filter(Boolean)).toHaveLength(9);
  expect(isNew('disconnected', 'a')).toBe(true);
  minute = 1;
  expect(isNew('refused', 'a')).toBe(true);
});
