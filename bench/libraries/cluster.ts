/** The three processes of one contender. They speak the lines of `serveRounds`. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../cluster/node-process.js';
import type { RunningProcess } from '../line-process.js';
import { lineProcess } from '../line-process.js';
import { ids } from './callers.js';
import type { CommandKind } from './commands.js';
import { createCommand, sizeOf } from './commands.js';

export interface Setup {
  readonly name: string;
  /** Starts a node, if `COMMAND_KIND ID FOLDER ADDRESS…` follow. */
  readonly command: readonly [program: string, ...args: string[]];
  /** Whether it is a setup of hashicorp/raft. */
  readonly isRival: boolean;
}

export interface Round {
  readonly perSecond: number;
  readonly p99Ms: number;
}

const catchUpMs = 60_000;

/** Bounds the logs on a fast disk: hashicorp/raft compacts its log after two minutes at best. */
const maxSizePerRound = 100e6;

export class Cluster {
  private readonly nodes: readonly RunningProcess[];
  private readonly commandSize: number;
  private acknowledged = 0;

  constructor(
    readonly setup: Setup,
    kind: CommandKind,
    folder: string,
    addresses: readonly string[],
  ) {
    this.commandSize = sizeOf(createCommand[kind](0));
    const [program, ...args] = setup.command;
    this.nodes = ids.map((id) => {
      mkdirSync(join(folder, id), { recursive: true });
      return lineProcess(program, [...args, kind, id, join(folder, id), ...addresses]);
    });
  }

  /**
   * Runs a round on the leader. Then it waits for the slower follower, whose work would otherwise
   * fall into the round of the next contender. Rejects if a node loses or repeats a command.
   */
  async load(inFlight: number, ms: number): Promise<Round> {
    const maxCommands = Math.floor(maxSizePerRound / this.commandSize);
    const answer = await this.nodes[0]?.ask(`${inFlight} ${ms} ${maxCommands}`);
    const [commands = NaN, elapsedMs = NaN, p99Ms = NaN] = answer ?? [];
    this.acknowledged += commands;
    await this.catchUp();
    return { perSecond: (1000 * commands) / elapsedMs, p99Ms };
  }

  async stop(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.kill('SIGKILL')));
  }

  private async catchUp(): Promise<void> {
    const expected = this.acknowledged * this.commandSize;
    let applied: number[] = [];
    await eventually(async () => {
      applied = (await Promise.all(this.nodes.map((node) => node.ask('applied')))).flat();
      return applied.every((size) => size === expected) || null;
    }, catchUpMs).catch(() => {
      const text = `the nodes have applied sizes of ${applied.join(', ')} instead of ${expected}`;
      throw new Error(`${this.setup.name}: ${text}`);
    });
  }
}
