/**
 * The leader activates a new version only after it has asked each other member for its own. So on
 * a network without streams, only a cluster of one node can do that.
 */
import { ConfigError, uniqueNodes } from '../../../lib/index.js';
import type { Network } from '../../network/internal.js';
import type { Duty } from '../replica/duties/duty.js';
import { onEach } from '../replica/duties/duty.js';
import { withoutStreams } from '../replica/peers.js';
import type { CustomReplicaOptions } from './options.js';

/**
 * Throws a ConfigError if the options show that `version` can't become active. A cluster may have
 * activated it before it grew, so otherwise the returned duty decides by the log.
 */
export function checkActivation<State, Command, Result>(
  options: CustomReplicaOptions<State, Command, Result>,
): readonly Duty[] {
  const { id, initialVoters, network, previous, version = 1 } = options;
  const way = options.connect ?? options.streams ?? (Object(network) as Network<0, 0>).streams;
  if (previous === undefined || way !== undefined || network === undefined) return [];
  const refuse = (): never => {
    throw new ConfigError('version', `${id} can't activate it, because ${withoutStreams}`);
  };
  if (Array.isArray(initialVoters) && initialVoters.length > 1) refuse();
  return [
    ({ tracker }) =>
      onEach(tracker.status$, (status) => {
        const { config, index } = tracker.config$.value;
        const hasGrown = uniqueNodes(config).length > 1 && status.appliedIndex >= index;
        if (hasGrown && status.version < version) refuse();
      }),
  ];
}
