/** Finds out whether a command is for an app, and where its default node listens. */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { connect } from 'node:net';
import type { Command } from 'commander';
import { defaultAddress } from '../../../data/app/admin/internal.js';
import type { Failure } from '../../../node/rpc/internal.js';
import { failureError, isFailure } from '../../../node/rpc/internal.js';
import { askStatus } from '../../../node/server/internal.js';
import type { ClientFlags } from '../shell/client-commands.js';
import { tlsOf, withClusterOf } from '../shell/client-commands.js';
import { readsPast } from '../past/flags.js';

interface RawFlags extends ClientFlags {
  readonly raw?: true;
  readonly hex?: true;
}

export const rawHelp = 'of an app: the stored bytes instead of JSON';
export const keepUnknownHelp = 'of an app: also store fields that the schema lacks';

const defaultFolder = './data/a';
const onlyForApps = ['tables', 'run', 'retry', 'cancel', 'skip', 'hold', 'resume', 'dismiss'];
const probeMs = 1500;

/** Windows can take 2 seconds to refuse a connection. */
const connectMs = 5000;

/** Without `--nodes`, chooses the app of this folder. A store on the default ports comes first. */
export async function preferLocalApp(command: Command, folder = defaultFolder): Promise<void> {
  if (command.getOptionValueSource('nodes') !== 'default' || !existsSync(folder)) return;
  if (readsPast(command)) return;
  const flags = command.opts<ClientFlags>();
  const address = defaultAddress(folder);
  if (!onlyForApps.includes(command.name())) {
    const own = await askStatus(address, probeMs, undefined, tlsOf(flags));
    if (own instanceof Error || !own.isApp) return;
    if ((await Promise.all(flags.nodes.map(isClosed))).includes(false)) return;
  }
  command.setOptionValue('nodes', [address]);
}

/** Only a refused connection shows that no store runs there: a silent one may be busy. */
async function isClosed(address: string): Promise<boolean> {
  const { hostname: host, port } = new URL(`tcp://${address}`);
  const socket = connect({ host, port: Number(port) });
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(connectMs) });
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ECONNREFUSED';
  } finally {
    socket.destroy();
  }
}

/** Whether the keys of a command name records. With `--raw` and `--hex`, they name bytes. */
export async function askIsApp(flags: RawFlags): Promise<boolean | Failure> {
  if (flags.raw ?? flags.hex) return false;
  const answer = await withClusterOf(flags, (cluster) => cluster.ask({ type: 'status' }));
  if (answer.type !== 'status') return isFailure(answer) && answer;
  // The command itself begins at this node, so that it does not wait for a frozen one again.
  const at = Math.max(flags.nodes.indexOf(answer.status.address), 0);
  const nodes = [...flags.nodes.slice(at), ...flags.nodes.slice(0, at)];
  Object.assign(flags, { nodes, isFirstAlive: nodes[0] === answer.status.address });
  return answer.status.isApp === true;
}

/** Rejects with a RequestError. */
export async function isApp(flags: RawFlags): Promise<boolean> {
  const answer = await askIsApp(flags);
  if (typeof answer === 'boolean') return answer;
  throw failureError(answer, null);
}
