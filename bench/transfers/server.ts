/** One process of a contender. Its argument is a `Server` as JSON. It listens when it is filled. */
import { serveApp } from './app.js';
import type { ServerOptions } from './bank.js';
import { bankByHand } from './by-hand.js';
import { serveBank } from './plain-socket.js';
import { postgresBank } from './postgres.js';
import { sqliteBank } from './sqlite.js';

export interface Server extends ServerOptions {
  readonly kind: 'app' | 'appOnDisk' | 'byHand' | 'postgres' | 'sqlite' | 'sqlitePerTurn';
  /** For pages. Null on a follower. */
  readonly port: number | null;
  readonly postgresUrl: string;
  readonly archive?: { readonly folder: string };
}

const { kind, port, postgresUrl, ...options } = JSON.parse(process.argv[2] ?? '') as Server;
const banks = {
  byHand: () => bankByHand(options),
  postgres: () => postgresBank(postgresUrl),
  sqlite: () => sqliteBank(options.folder, 'command'),
  sqlitePerTurn: () => sqliteBank(options.folder, 'turn'),
};

if (kind === 'app' || kind === 'appOnDisk') {
  await serveApp({ ...options, onDisk: kind === 'appOnDisk' }, port);
} else {
  const bank = await banks[kind]();
  if (port !== null) serveBank(bank, port);
}
