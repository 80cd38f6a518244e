/**
 * The part of `program.ts` that scripts call often. `main.ts` lists the names of its commands.
 *
 * Don't add a command that loads a user's code: the bundle of this file has its own RxJS and its
 * own error classes (see `bundle.mjs`).
 */
import type { Command } from 'commander';
import { addAppCommands } from './app/commands.js';
import { addClusterCommands } from './cluster/cluster-commands.js';
import { addKeyCommands } from './keys/key-commands.js';
import { addListCommand } from './keys/list-command.js';
import { runProgram } from './run-program.js';
import { addTxnCommand } from './keys/txn-command.js';
import { addWatchCommand } from './keys/watch-command.js';

export function addClientCommands(program: Command): void {
  addKeyCommands(program);
  addListCommand(program);
  addTxnCommand(program);
  addAppCommands(program);
  addClusterCommands(program);
  addWatchCommand(program);
}

export function main(): Promise<void> {
  return runProgram(addClientCommands);
}
