/** What each process of the part `libraries` does with its standard input and output. */
import { createInterface } from 'node:readline';
import { quantile } from '../statistics.js';
import type { Command } from './commands.js';

export const ids = ['a', 'b', 'c'];

/** Node `a` has the callers. `addresses` has one for each of `ids`, and then that of the relay. */
export interface NodeOptions {
  readonly id: string;
  readonly folder: string;
  readonly addresses: readonly string[];
}

/** A node that is ready: on `a`, it takes commands. */
export interface CountingNode {
  /** Resolves when two nodes have synced the command, and this one has applied it. */
  readonly dispatch: (command: Command) => Promise<unknown>;
  /** The sum of `sizeOf` over all commands that this node has applied. */
  readonly appliedSize: () => number;
}

/**
 * Answers the line `applied` with the applied size. Answers `IN_FLIGHT MILLISECONDS MAX_COMMANDS`
 * with the commands, the milliseconds and the p99 of a round that ends at the first of those two
 * limits. `peers/hashicorp/main.go` does the same.
 */
export async function serveRounds(
  node: CountingNode,
  create: (serial: number) => Command,
): Promise<void> {
  const dispatch = (serial: number): Promise<unknown> => node.dispatch(create(serial));
  for await (const line of createInterface({ input: process.stdin })) {
    const answer = line === 'applied' ? [node.appliedSize()] : await round(dispatch, line);
    console.log(answer.map((each) => each.toFixed(3)).join(' '));
  }
}

async function round(
  dispatch: (serial: number) => Promise<unknown>,
  line: string,
): Promise<number[]> {
  const [inFlight = 0, ms = 0, maxCommands = 0] = line.split(' ').map(Number);
  const times: number[] = [];
  let serial = 0;
  const begin = performance.now();
  const call = async (): Promise<void> => {
    for (let sent = begin; sent < begin + ms && serial < maxCommands;) {
      serial += 1;
      await dispatch(serial);
      const now = performance.now();
      times.push(now - sent);
      sent = now;
    }
  };
  await Promise.all(Array.from({ length: inFlight }, call));
  return [times.length, performance.now() - begin, quantile(times, 0.99)];
}
