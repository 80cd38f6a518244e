/**
 * A second process with the id of a running node, on an empty disk or on a copy. Both get the
 * messages for that id. The twin may disturb the others, but it must not count.
 *
 * Only a network can tell two processes apart that both have the data of their id. So the twin is
 * stopped when it is about to count, and that is a violation unless it could not know better.
 */
import type { Subscription } from 'rxjs';
import { map, NEVER, pipe, takeWhile } from 'rxjs';
import type { RaftConfig } from '../../../../lib/index.js';
import { ConfigError, loop, raft } from '../../../../lib/index.js';
import { clock } from '../../../clock/index.js';
import type { Disk } from './disk.js';
import { diskStore } from './disk.js';
import type { Random } from './faults.js';
import type { SimulatedAction, SimulatedInput } from '../invariants/checker.js';
import type { SimulatedNetwork } from './network.js';
import { NodeTime } from './node-time.js';
import type { World } from './world.js';

export interface TwinOptions {
  readonly config: RaftConfig<Uint8Array, Uint8Array>;
  readonly disk: Disk;
  readonly random: Random;
}

/** Unsubscribing stops the twin. */
export function startTwin(
  world: World,
  network: SimulatedNetwork,
  { config, disk, random }: TwinOptions,
): Subscription {
  const { id } = config;
  const { heartbeatMs, electionTimeoutMs } = world.profile;
  const scheduler = new NodeTime(world.time);
  const place = {
    id,
    isNew: false,
    scheduler,
    writeMs: null,
    survivors: () => 0,
    torn: () => null,
  };
  const { recovered, storage } = diskStore(disk, place);
  // Before the first commit it may take part in a first election, as the original does.
  let mayCount = world.checker.commits.lastIndex === 0;

  const onInput = (input: SimulatedInput): SimulatedInput => {
    const message = input.type === 'received' ? input.message : null;
    const isFed = message?.type === 'appendEntriesCall' && message.entries.prevPosition.index === 0;
    mayCount ||= isFed || input.type === 'snapshotReceived';
    return input;
  };
  const goesOn = (action: SimulatedAction): boolean => {
    if (!counts(action)) return true;
    // The vote or the candidacy of a copy counts only together with all other voters.
    const needsAll =
      recovered.isCopy === true &&
      (action.type === 'roleChanged' || ('message' in action && 'isCopy' in action.message));
    if (!mayCount && !needsAll) world.fail(`(G11) a second process counts as ${id}`);
    return false;
  };
  const core = pipe(map(onInput), raft({ ...config, ...recovered }), takeWhile(goesOn));
  return loop<Uint8Array, Uint8Array>(core, {
    clock: clock({ heartbeatMs, electionTimeoutMs, random: () => random.next(), scheduler }),
    storage,
    network: network.adapter(id, (work) => work(), true),
    stateMachine: () => NEVER,
  }).subscribe({
    error: (error: unknown) => {
      if (!(error instanceof ConfigError)) world.fail(`the twin of ${id} died: ${String(error)}`);
    },
  });
}

/** True for a candidacy, a vote and an acknowledgement. */
function counts(action: SimulatedAction): boolean {
  if (action.type === 'roleChanged') return action.role !== 'follower';
  if (action.type !== 'sendMessage') return false;
  const { message } = action;
  if (message.type === 'requestVoteReply') return message.voteGranted;
  return message.type === 'appendEntriesReply' && !message.refused;
}
