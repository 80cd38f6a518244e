/** Options and requests that the client commands share. */
import { ClusterClient } from '../../../node/replica/internal.js';
import type { Dialer } from '../../../node/rpc/internal.js';
import {
  distantConnectMs,
  nodeDialer,
  nodeTimeouts,
  validateAddress,
} from '../../../node/server/internal.js';
import type { DialTls } from '../../../network/websocket/internal.js';
import { Certificates } from '../../../node/server/security/certificates.js';
import { UsageError } from './input.js';
import { announceWait } from './output.js';
import type { Command } from 'commander';
import { InvalidArgumentError, Option } from 'commander';

export const defaultPorts = '7101,7102,7103';
const defaultNodes = defaultPorts.split(',').map((port) => `127.0.0.1:${port}`);

export interface ClientFlags {
  readonly nodes: readonly string[];
  readonly timeout: number;
  readonly certs?: string;
  /** Not a flag: the first node has just answered, so it is worth the wait for a distant node. */
  readonly isFirstAlive?: boolean;
}

/** The certificates of `--certs`, and the token of `RXRAFT_TOKEN`. Throws a ConfigError. */
export function tlsOf({ certs }: ClientFlags): DialTls | undefined {
  return certs === undefined
    ? undefined
    : new Certificates(certs, process.env['RXRAFT_TOKEN']).checkClient().dial();
}

/** Parses an option. Throws the InvalidArgumentError that commander prints. */
export function nodeList(text: string): readonly string[] {
  const nodes = text.split(',').map((each) => each.trim());
  const error = nodes.map(validateAddress).find((each) => each !== null);
  if (error !== undefined) throw new InvalidArgumentError(error);
  return nodes;
}

function parseNumber(least: number, unit: string): (text: string) => number {
  return (text) => {
    const number = Number(text);
    if (/^\d+(\.\d+)?$/.test(text) && number >= least && number < 2 ** 31 / 1000) return number;
    throw new InvalidArgumentError(`It must be a number of ${unit}, at least ${least}.`);
  };
}

export function client(
  program: Command,
  name: string,
  description: string,
  timeoutSeconds = 10,
): Command {
  return program
    .command(name)
    .description(description)
    .addOption(
      new Option('--nodes <host:port,…>', 'nodes to ask, in this order')
        .env('RXRAFT_NODES')
        .default(defaultNodes, defaultNodes.join(', '))
        .argParser(nodeList),
    )
    .addOption(
      new Option('--certs <folder>', 'certificate of this client: see rxraft certs').env(
        'RXRAFT_CERTS',
      ),
    )
    .option(
      '--timeout <seconds>',
      'time limit of the request',
      parseNumber(0.1, 'seconds'),
      timeoutSeconds,
    );
}

/**
 * A key or a value can look like `-h`. Then the exit code must not say that the request was done.
 */
export function keyCommand(program: Command, name: string, description: string): Command {
  const hint = 'Write -- before a key or a value that begins with -.';
  const command = client(program, name, description);
  return command.showHelpAfterError(`See --help of the command. ${hint}`).exitOverride((error) => {
    const isAmbiguous = error.code === 'commander.helpDisplayed' && program.args.length > 2;
    throw isAmbiguous ? new UsageError(`no request was sent. ${hint}`) : error;
  });
}

/** Like `withCluster`, and says what a slow request waits for. */
export function withClusterOf<T>(
  flags: ClientFlags,
  ask: (cluster: ClusterClient) => Promise<T>,
  waitReason = 'a leader and a majority of the nodes',
): Promise<T> {
  const options = {
    nodes: flags.nodes,
    timeoutMs: flags.timeout * 1000,
    tls: tlsOf(flags),
    ...(flags.isFirstAlive && { connectTimeoutMs: distantConnectMs }),
  };
  const endWait = announceWait(`Waiting up to ${flags.timeout} s for ${waitReason}.`);
  return withCluster(options, ask).finally(endWait);
}

export interface ClientOptions {
  /** As `host:port`. Any node answers: followers forward requests to the leader. */
  readonly nodes: readonly string[];
  /** Time limit of the whole request. Default 10,000. */
  readonly timeoutMs?: number;
  /** Default 1,500, and longer if many nodes seem far away. */
  readonly connectTimeoutMs?: number;
  /** Default: the connection is not encrypted. */
  readonly tls?: DialTls | undefined;
  /** Default: `nodeDialer`. */
  readonly dialer?: Dialer;
}

/** Asks each node once at most, to report at once that a cluster is down. */
export function withCluster<T>(
  options: ClientOptions,
  ask: (cluster: ClusterClient) => Promise<T>,
): Promise<T> {
  const settings = {
    ...nodeTimeouts,
    distantConnectMs,
    dialer: nodeDialer(options),
    ...options,
    isOneRound: true,
  };
  const cluster = new ClusterClient(options.nodes, settings);
  return ask(cluster).finally(() => cluster.close());
}
