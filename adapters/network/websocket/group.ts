/** A running network among the others on its server, and the refusal of two with one name. */
import type { Server } from 'node:http';
import type { Subscriber } from 'rxjs';
import { currentScheduler } from '../../clock/turn-scheduler.js';
import { shared } from '../../shared.js';
import { FairLimit } from '../fair-limit.js';
import type { LinkSettings } from './options.js';

/** Has each result of `acceptPeers`. Behind an operator, a group may get only some connections. */
export const serverOfSockets = shared('serverOfSockets', new WeakMap<object, Server>());

const groupsByServer = shared('groups', new WeakMap<Server, Set<Group>>());

/** One subscription of a `websocketNetwork`. */
export class Group {
  readonly pendingHandshakes: FairLimit;

  /** `network` is the same object for all subscriptions of one `websocketNetwork`. */
  constructor(
    readonly settings: LinkSettings,
    private readonly network: object,
    private readonly subscriber: Subscriber<never>,
  ) {
    this.pendingHandshakes = new FairLimit(settings.maxPendingHandshakes);
  }

  /**
   * Errors this group if another network with its cluster and id is among `earlier`, and still runs
   * in the next turn. A restart may subscribe to the new network before it ends the old one.
   */
  checkName(earlier: Iterable<Group>): void {
    const { cluster, id } = this.settings;
    const twins = [...earlier].filter(
      ({ settings, network }) =>
        settings.cluster === cluster && settings.id === id && network !== this.network,
    );
    if (twins.length === 0) return;
    const check = (): void => {
      if (twins.every(({ subscriber }) => subscriber.closed)) return;
      const fault = `node ${id} of a group "${cluster}" already runs on this server`;
      const remedy = 'Give each group its own name, or stop the running one first';
      this.subscriber.error(new RangeError(`cluster: ${fault}. ${remedy}`));
    };
    this.subscriber.add(currentScheduler().schedule(check));
  }
}

/** Adds a group that gets all connections to its server. Returns a function that removes it. */
export function joinServer(group: Group): () => void {
  const server = serverOfSockets.get(group.settings.sockets);
  if (server === undefined) return () => undefined;
  const groups = groupsByServer.get(server) ?? new Set<Group>();
  group.checkName(groups);
  groupsByServer.set(server, groups.add(group));
  return () => groups.delete(group);
}
