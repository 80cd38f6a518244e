/** Clients leave a node that can't serve them. The limits are in virtual time. */
import { describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { client, observe } from '../../../adapters/node/reducer/client.js';
import type { Member } from './cluster.js';
import { Cluster } from './cluster.js';
import { codeOf } from './program.js';
import { System } from './system.js';

const faults: Record<string, (cluster: Cluster, node: Member) => unknown> = {
  frozen: (cluster, node) => cluster.freeze(node),
  'cut off': (cluster, node) => cluster.partition([node], cluster.others(node)),
  removed: (cluster, node) => cluster.ask({ type: 'remove', id: node.id }, cluster.any(node)),
};

describe.each(['leader', 'follower'])('a client and an observer leave a %s', (role) => {
  it.each(Object.entries(faults))('that is %s', async (_, fault) => {
    const system = new System(1);
    const cluster = new Cluster(system, 3);
    try {
      await cluster.recover();
      const leader = await cluster.elected();
      const node = role === 'leader' ? leader : cluster.any(leader);
      const urls = [node, ...cluster.others(node)].map(({ address }) => address);
      const { dispatch, close } = client(urls, { webSocket: WebSocket });
      const { state$, status$ } = observe(urls, { ...codeOf(node.version), webSocket: WebSocket });
      let liveAt: string | null = null;
      let answers = 0;
      const write = (): void =>
        void cluster.program.write({
          id: 'client',
          dispatch: async (command, options) => {
            const result = await dispatch(command, options);
            answers += 1;
            return result;
          },
        });
      status$.subscribe(({ phase, url }) => (liveAt = phase === 'live' ? url : null));
      const observing = state$.subscribe();
      await cluster.until('the observer is live', () => liveAt === node.address);
      write();
      await cluster.until('the client is connected', () => answers === 1);
      await fault(cluster, node);
      write();
      const hasLeft = (): boolean => answers === 2 && liveAt !== null && liveAt !== node.address;
      await expect(cluster.until('both have left', hasLeft, 4500)).resolves.toBeUndefined();
      observing.unsubscribe();
      close();
    } finally {
      await cluster.sockets.finish();
      system.restore();
    }
  });
});
