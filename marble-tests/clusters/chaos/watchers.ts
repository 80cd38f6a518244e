/** Clients that watch keys during a campaign, and the checks of what they receive. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';
import { connect } from '../../../adapters/node/server/node-connection.js';
import { askOn, get } from '../processes/load.js';
import { until } from '../processes/cluster.js';
import type { Operation } from '../../../adapters/tools/testing/linearizability/history.js';
import { Random } from '../../../adapters/tools/testing/simulation/faults.js';
import { checkWatches, isUpToDate } from '../../data/watches/checker.js';
import type { Scope } from '../../data/watches/recording.js';
import { everything } from '../../data/watches/recording.js';
import { keys } from './client.js';
import type { ChaosCluster } from './chaos-cluster.js';
import { shortenValue } from './heavy-writer.js';
import type { ReadingPattern } from './keep-open.js';
import type { OpenWatch } from './watch-connections.js';
import { watchByClient, watchByCommand, watchBySocket } from './watch-connections.js';
import { Watcher } from './watcher.js';

/** The timeout after the faults, on a busy machine. */
const currentMs = 120_000;

/** At most so many violations are reported. */
const maxViolations = 20;

const steady: ReadingPattern = { disconnectAfterMs: [30_000, 90_000], pauseMs: null };
const restless: ReadingPattern = { disconnectAfterMs: [200, 5000], pauseMs: null };
const slow: ReadingPattern = { disconnectAfterMs: [10_000, 60_000], pauseMs: [100, 3000] };
const verySlow: ReadingPattern = { disconnectAfterMs: [20_000, 60_000], pauseMs: [1000, 20_000] };

const often: ReadingPattern = { disconnectAfterMs: [5000, 30_000], pauseMs: [500, 15_000] };

const someKeys: Scope = { key: 'key', isPrefix: true };
const oneKey: Scope = { key: keys[0] ?? '', isPrefix: false };

export class Watchers {
  private readonly watchers: readonly Watcher[];
  private readonly running: Promise<unknown>;
  private content: ReadonlyMap<string, string> | null = null;

  constructor(
    private readonly cluster: ChaosCluster,
    seed: number,
  ) {
    const chance = new Random(seed + 3000);
    const command = watchByCommand(cluster.program, () => chance.chance(0.5));
    const all: [string, OpenWatch, Scope, ReadingPattern, from: number | null | 'always 1'][] = [
      ['client', watchByClient, everything, steady, 1],
      ['restless client', watchByClient, everything, restless, 1],
      ['client of some keys', watchByClient, someKeys, steady, 1],
      ['client of a key', watchByClient, oneKey, restless, null],
      ['socket', watchBySocket, everything, steady, 1],
      ['restless socket', watchBySocket, everything, restless, null],
      ['slow socket', watchBySocket, everything, slow, 1],
      ['very slow socket', watchBySocket, everything, verySlow, 1],
      ['socket of some keys', watchBySocket, someKeys, restless, 1],
      ['socket of a key', watchBySocket, oneKey, slow, 1],
      ['new socket', watchBySocket, everything, often, 'always 1'],
      ['command', command, everything, often, 1],
    ];
    this.watchers = all.map(
      ([name, openWatch, scope, pattern, from], at) =>
        new Watcher({
          name,
          openWatch,
          ...scope,
          ...pattern,
          random: new Random(seed + 2000 + at),
          from: from === 'always 1' ? 1 : from,
          restartsAtFrom: from === 'always 1',
          nodes: () => cluster.addresses,
          onViolation: (text) => cluster.reportViolation(`${name}: ${text}`),
        }),
    );
    const failed = (error: unknown): void => cluster.reportViolation(String(error));
    this.running = Promise.all(this.watchers.map((watcher) => watcher.run().catch(failed)));
  }

  /** Waits until all watchers have received the current state. */
  async waitUntilCurrent(operations: readonly Operation[]): Promise<void> {
    const { cluster, watchers } = this;
    for (const watcher of watchers) watcher.stayConnected();
    const content = await contentOf(cluster.addresses[0] ?? '', namesOf(operations));
    this.content = content;
    let late = watchers;
    const isSettled = async (): Promise<boolean> => {
      late = late.filter(({ recording }) => !isUpToDate(recording, content));
      return late.length === 0;
    };
    // The checker reports what they lack in detail.
    await until('all watchers are up to date', isSettled, currentMs).catch((error: unknown) =>
      cluster.reportViolation(String(error)),
    );
    await this.stop();
  }

  async stop(): Promise<void> {
    for (const watcher of this.watchers) watcher.stop();
    await this.running;
  }

  /** Reports the violations to the cluster, and returns a summary. */
  check(operations: readonly Operation[]): string {
    const { cluster, watchers, content } = this;
    const recordings = watchers.flatMap((watcher) => watcher.recordings);
    const begin = performance.now();
    const verdict = checkWatches({ recordings, operations, content });
    const checkedMs = Math.round(performance.now() - begin);
    const withoutEvents = watchers.filter(
      ({ changeCount: events, currentCount: contents }) => events + contents === 0,
    );
    const faults = [
      ...verdict.faults,
      ...withoutEvents.map(({ name }) => `${name} received nothing`),
    ];
    for (const fault of faults.slice(0, maxViolations)) cluster.reportViolation(`watch: ${fault}`);
    if (cluster.violations.length > 0) {
      const lines = recordings.map((recording) => JSON.stringify(recording));
      writeFileSync(join(cluster.folder, 'watches.jsonl'), `${lines.join('\n')}\n`);
    }
    const sum = (of: (watcher: Watcher) => number): number =>
      watchers.reduce((total, watcher) => total + of(watcher), 0);
    return [
      `${watchers.length} watchers: ${sum(({ changeCount: events }) => events)} events`,
      `of ${verdict.entries} entries, ${sum(({ reconnects }) => reconnects)} reconnects`,
      `${sum(({ currentCount: contents }) => contents)} times the current values instead`,
      `${verdict.uncompared} of ${verdict.compared + verdict.uncompared} sets of values could not be compared`,
      `checked in ${checkedMs} ms`,
    ].join(', ');
  }
}

function namesOf(operations: readonly Operation[]): readonly string[] {
  return [...new Set(operations.map(({ key }) => key))];
}

/** The values in the state of this node. */
async function contentOf(
  address: string,
  names: readonly string[],
): Promise<ReadonlyMap<string, string>> {
  const connection = await connect(address, nodeProtocol());
  const values = new Map<string, string>();
  for (const name of names) {
    const answer = await askOn(connection, get(name, true));
    if (answer.type === 'value')
      values.set(name, shortenValue(Buffer.from(answer.value).toString()));
  }
  connection.close();
  return values;
}
