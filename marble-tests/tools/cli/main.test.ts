import { readFileSync } from 'node:fs';
import { Command } from 'commander';
import { expect, it } from 'vitest';
import { addClientCommands } from '../../../adapters/tools/cli/client-program.js';

it("main.ts starts the client's bundle for exactly the commands that it has", () => {
  const source = readFileSync(
    new URL('../../../adapters/tools/cli/main.ts', import.meta.url),
    'utf8',
  );
  const list = /const ofClient = (\[[^;]*\]);/.exec(source)?.[1] ?? '';
  const program = new Command();
  addClientCommands(program);
  const names = program.commands.flatMap((command) => [command.name(), ...command.aliases()]);
  expect(list.match(/(?<=')\w+(?=')/g)?.sort()).toEqual(names.sort());
});
