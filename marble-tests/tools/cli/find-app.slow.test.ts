/** Which cluster a command without `--nodes` asks. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:net';
import { Command } from 'commander';
import { expect, it, onTestFinished } from 'vitest';
import { preferLocalApp } from '../../../adapters/tools/cli/app/find-app.js';
import { newFolder, start } from '../../data/app/served.js';

it('a default node that listens but gives no status keeps the command from the app', async () => {
  const folder = newFolder();
  await start({ folder }).started;
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const nodes = [`127.0.0.1:${(server.address() as AddressInfo).port}`];
  const command = new Command('delete').option('--nodes <all>', '', nodes);
  await preferLocalApp(command, folder);
  expect(command.getOptionValue('nodes')).toEqual(nodes);
});
