/** What each process of the part `libraries` does with its standard input and output. */
import { createInterface } from 'node:readline';
import { quantile } from '../statistics.js';

export const commandBytes = 128;

export const ids = ['a', 'b', 'c'];

/** Node `a` leads. `addresses` has one for each of `ids`, and then that of the relay. */
export interface NodeOptions {
  readonly id: string;
  readonly folder: string;
  readonly addresses: readonly string[];
}

/** A node that is ready: on `a`, it takes commands. */
export interface CountingNode {
  /** Resolves when two nodes have synced the command, and this one has applied it. */
  readonly dispatch: (command: string) => Promise<unknown>;
  /** The bytes of all commands that this node has applied. */
  readonly appliedBytes: () => number;
}

/**
 * Answers the line `applied` with the applied bytes. Answers `IN_FLIGHT MILLISECONDS` with the
 * commands, the milliseconds and the p99 of such a round. `peers/hashicorp/main.go` does the same.
 */
export async function serveRounds(node: CountingNode): Promise<void> {
  for await (const line of createInterface({ input: process.stdin })) {
    const [inFlight = 0, ms = 0] = line.split(' ').map(Number);
    const answer = line === 'applied' ? [node.appliedBytes()] : await round(node, inFlight, ms);
    console.log(answer.map((each) => each.toFixed(3)).join(' '));
  }
}

async function round(node: CountingNode, inFlight: number, ms: number): Promise<number[]> {
  const times: number[] = [];
  const begin = performance.now();
  const call = async (): Promise<void> => {
    for (let sent = begin; sent < begin + ms;) {
      await node.dispatch('x'.repeat(commandBytes));
      const now = performance.now();
      times.push(now - sent);
      sent = now;
    }
  };
  await Promise.all(Array.from({ length: inFlight }, call));
  return [times.length, performance.now() - begin, quantile(times, 0.99)];
}
