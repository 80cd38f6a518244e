/** Two tabs still commit commands while a third, hostile tab sends invalid messages. */
import type { Observable, Subscription } from 'rxjs';
import { firstValueFrom, from, timeout } from 'rxjs';
import { afterEach, expect, it } from 'vitest';
import type { NetworkEvent, PeerChannel } from '../../adapters/network/channel/channel-network.js';
import {
  broadcastChannel,
  channelNetwork,
} from '../../adapters/network/channel/channel-network.js';
import { clock } from '../../adapters/clock/clock.js';
import { stateMachine } from '../../adapters/state-machine/state-machine.js';
import { MemoryDisk, memoryStore } from '../../adapters/storage/memory-store.js';
import { Random } from '../../adapters/tools/testing/simulation/faults.js';
import { turnScheduler } from '../../adapters/clock/turn-scheduler.js';
import { loop } from '../../lib/loop.js';
import { raft } from '../../lib/raft.js';
import { until } from '../clusters/processes/cluster.js';
import { memoryInUse } from '../memory.js';
import { cluster, codecs, invalidFrames, initialVoters } from './hostile-tab.js';
import { seed } from '../search.js';

const total = Number(process.env['RXRAFT_FUZZ_INPUTS'] ?? 2_000_000);
const rounds = Math.max(10, Math.ceil(total / 5000));

/** The memory may grow by so many MiB. */
const maxGrowthMiB = 16;

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

/** A node whose state is the last command. It counts the messages that it refused. */
class Member {
  refused = 0;
  error: unknown = null;
  readonly run: Subscription;
  private readonly last = stateMachine({
    reducer: (_: number, command: number) => ({ state: command, result: command }),
    initialState: 0,
    scheduler: turnScheduler,
    snapshotEvery: { entries: 100 },
  });

  constructor(id: string, channels: Observable<PeerChannel>) {
    const onEvent = ({ type }: NetworkEvent): void => {
      if (type === 'refused' || type === 'dropped') this.refused += 1;
    };
    const { storage, recovered } = memoryStore(new MemoryDisk<readonly number[], number>());
    const network = channelNetwork({ cluster, id, channels, onEvent, ...codecs });
    const core = raft<readonly number[], number>(
      { id, initialVoters, ...recovered },
      turnScheduler,
    );
    const adapters = { clock: clock(), storage, network, stateMachine: this.last.adapter };
    this.run = loop(core, adapters).subscribe({
      error: (error: unknown) => (this.error = error),
    });
    cleanups.push(() => this.run.unsubscribe());
  }

  /** False: it was not committed within ten seconds. */
  async commits(number: number): Promise<boolean> {
    const result$ = from(this.last.dispatch(number)).pipe(timeout(10_000));
    return (await firstValueFrom(result$).catch(() => null)) === number;
  }
}

/** Attacks in rounds. In each, the members must commit a command. */
async function commitDuringAttack(
  members: readonly Member[],
  attack: (random: Random) => unknown,
): Promise<void> {
  let before = 0;
  for (let number = 0; number < rounds; number += 1) {
    if (number === Math.ceil(rounds / 10)) before = await memoryInUse();
    await attack(Random.of(seed, number));
    const isDone = async (): Promise<boolean> => {
      for (const member of members) {
        expect(member.error).toBeNull();
        if (await member.commits(number)) return true;
      }
      return false;
    };
    await until('a command is done', isDone, 30_000);
  }
  for (const { refused } of members) expect(refused).toBeGreaterThan(0);
  expect((await memoryInUse()) - before).toBeLessThan(maxGrowthMiB);
}

it(`a hostile tab, RXRAFT_SEED=${seed}: the other tabs still commit commands`, async () => {
  const name = `fuzzed ${seed}`;
  const members = ['a', 'b'].map((id) => new Member(id, broadcastChannel(name)));
  // A new cluster needs all its voters. Then the hostile tab takes the place of c.
  const c = new Member('c', broadcastChannel(name));
  const hasBegun = async (): Promise<boolean> =>
    (await Promise.all([...members, c].map((member) => member.commits(0)))).includes(true);
  await until('the cluster begins', hasBegun, 30_000);
  c.run.unsubscribe();
  const hostile = new BroadcastChannel(name);
  cleanups.push(() => hostile.close());
  await commitDuringAttack(members, (random) =>
    invalidFrames(random).forEach((frame) => hostile.postMessage(frame)),
  );
}, 3_600_000);
