/** The three processes of one contender. They speak the lines of `serveRounds`. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../cluster/node-process.js';
import type { RunningProcess } from '../line-process.js';
import { lineProcess } from '../line-process.js';
import { commandBytes, ids } from './callers.js';

export interface Setup {
  readonly name: string;
  /** Starts a node, if `ID FOLDER ADDRESS…` follow. */
  readonly command: readonly [program: string, ...args: string[]];
  /** Whether it is a setup of hashicorp/raft. */
  readonly isRival: boolean;
}

export interface Round {
  readonly perSecond: number;
  readonly p99Ms: number;
}

const catchUpMs = 60_000;

export class Cluster {
  private readonly nodes: readonly RunningProcess[];
  private acknowledged = 0;

  constructor(
    readonly setup: Setup,
    folder: string,
    addresses: readonly string[],
  ) {
    const [program, ...args] = setup.command;
    this.nodes = ids.map((id) => {
      mkdirSync(join(folder, id), { recursive: true });
      return lineProcess(program, [...args, id, join(folder, id), ...addresses]);
    });
  }

  /**
   * Runs a round on the leader. Then it waits for the slower follower, whose work would otherwise
   * fall into the round of the next contender. Rejects if a node loses or repeats a command.
   */
  async load(inFlight: number, ms: number): Promise<Round> {
    const answer = await this.nodes[0]?.ask(`${inFlight} ${ms}`);
    const [commands = NaN, elapsedMs = NaN, p99Ms = NaN] = answer ?? [];
    this.acknowledged += commands;
    await this.catchUp();
    return { perSecond: (1000 * commands) / elapsedMs, p99Ms };
  }

  async stop(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.kill('SIGKILL')));
  }

  private async catchUp(): Promise<void> {
    const expected = this.acknowledged * commandBytes;
    let applied: number[] = [];
    await eventually(async () => {
      applied = (await Promise.all(this.nodes.map((node) => node.ask('applied')))).flat();
      return applied.every((bytes) => bytes === expected) || null;
    }, catchUpMs).catch(() => {
      const text = `the nodes have applied ${applied.join(', ')} bytes instead of ${expected}`;
      throw new Error(`${this.setup.name}: ${text}`);
    });
  }
}
