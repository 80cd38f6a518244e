/**
 * The part of `program.ts` that scripts call often. `main.ts` lists the names of its commands.
 *
 * Don't add a command that loads a user's code: the bundle of this file has its own RxJS and its
 * own error classes (see `bundle.mjs`).
 */
import type { Command } from 'commander';
import { addAppCommands } from './app/commands.js';
import { addClusterCommands } from './cluster-commands.js';
import { addKeyCommands } from './key-commands.js';
import { addListCommand } from './list-command.js';
import { runProgram } from './run-program.js';
import { addTxnCommand } from './txn-command.js';
import { addWatchCommand } from './watch-command.js';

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
