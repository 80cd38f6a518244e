import { expect, it, vi } from 'vitest';
import { KnownDisks } from '../../../adapters/node/replica/start/known-disks.js';

it('saves a late acknowledgement without another write, and nothing for a heartbeat', () => {
  const disks = new KnownDisks();
  disks.store = { peerLogs: new Map(), savePeerLogs: vi.fn() };
  const lastPosition = { term: 1, index: 5 };
  const reply = { from: 'b', term: 1, generation: 1, priority: 1, refused: false, lastPosition };
  for (const round of [1, 2]) {
    disks.onReply({ type: 'appendEntriesReply', round, ...reply }, lastPosition);
    expect(disks.store.savePeerLogs).toHaveBeenCalledOnce();
  }
  expect(disks.store.peerLogs.get('b')).toMatchObject(lastPosition);
});
