/** Options and requests that the client commands share. */
import { fstatSync, writeFileSync } from 'node:fs';
import { ConnectionLost, errorMessage } from '../errors.js';
import type { Answer, Request, StoreAnswer } from '../key-value/protocol.js';
import { keyValueProtocol } from '../key-value/protocol.js';
import { RequestIds } from '../replica/requests/command-log.js';
import { FollowedHistory } from '../rpc/followed-history.js';
import type { Connection, ConnectOptions } from '../rpc/node-connection.js';
import { connect } from '../rpc/node-connection.js';
import { isCertain } from '../rpc/protocol.js';
import type { DialTls } from '../network/websocket/options.js';
import { Certificates } from '../server/security/certificates.js';
import { validateAddress } from '../server/listen.js';
import { wrapped } from '../server/text.js';
import { announceWait, outcomeOf } from './output.js';
import type { Command } from 'commander';
import { InvalidArgumentError, Option } from 'commander';

export const defaultPorts = '7101,7102,7103';
const defaultNodes = defaultPorts.split(',').map((port) => `127.0.0.1:${port}`);

export interface ClientFlags {
  readonly nodes: readonly string[];
  readonly timeout: number;
  readonly certs?: string;
}

/** The certificates of `--certs`, and the token of `RXRAFT_TOKEN`. Throws a ConfigError. */
export function tlsOf({ certs }: ClientFlags): DialTls | undefined {
  return certs === undefined
    ? undefined
    : new Certificates(certs, process.env['RXRAFT_TOKEN']).dial();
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

const quorum = 'a leader and a majority of the nodes';

/** What a slow request waits for, if not for a quorum. */
const waitReasons: Partial<Record<Request['type'], string>> = {
  add: 'the new node to catch up',
  transfer: 'another node to take over',
};

/** Sends a request, prints the answer, and sets the exit code. */
export async function ask(requested: Request, flags: ClientFlags): Promise<void> {
  const options = { nodes: flags.nodes, timeoutMs: flags.timeout * 1000, tls: tlsOf(flags) };
  const reason = waitReasons[requested.type] ?? quorum;
  const endWait = announceWait(`Waiting up to ${flags.timeout} s for ${reason}.`);
  const { exitCode, value, text } = outcomeOf(requested, await request(requested, options));
  endWait();
  if (value !== null) print(value);
  if (text !== null) process.stderr.write(`${wrapped(text, process.stderr.columns)}\n`);
  process.exitCode = exitCode;
}

function print(value: Uint8Array | string): void {
  const { stdout } = process;
  // The stream reports no error if a file takes only a part of the bytes.
  if (fstatSync(stdout.fd).isFile()) writeFileSync(stdout.fd, value);
  else stdout.write(value);
  if (stdout.isTTY) stdout.write('\n');
}

export interface ClientOptions {
  /** As `host:port`. Any node answers: followers forward requests to the leader. */
  readonly nodes: readonly string[];
  /** Time limit of the whole request. Default 10,000. */
  readonly timeoutMs?: number;
  /** Default: the connection is not encrypted. */
  readonly tls?: DialTls | undefined;
  /** Default: `connect`. */
  readonly connect?: typeof connectTo;
}

function connectTo(
  address: string,
  options: ConnectOptions,
): Promise<Connection<Request, StoreAnswer>> {
  return connect(address, keyValueProtocol, options);
}

/**
 * Asks the nodes in order and resolves with the first answer. Asks the next node if one can't be
 * reached, knows no leader, or is lost. A command gets a request id, so that it is applied once. A
 * change of the members is not repeated: its answer is `unknown`. Never rejects.
 */
export function request(request: Request, options: ClientOptions): Promise<Answer> {
  if (request.type !== 'command') return askInOrder(request, options);
  return new RequestIds().use((requestId) => askInOrder({ ...request, requestId }, options));
}

async function askInOrder(request: Request, options: ClientOptions): Promise<Answer> {
  const text = keyValueProtocol.validate(request);
  if (text !== null) return { type: 'refused', reason: 'tooLarge', text };
  const { timeoutMs = 10_000 } = options;
  const deadline = performance.now() + timeoutMs;
  let refusal: Answer | null = null;
  /** Set if an earlier node may have done it. */
  let unknown: Answer | null = null;
  const failures: string[] = [];
  const addresses = [...options.nodes];
  let at = 0;
  // The node of a later restore refuses the first request, so ask it again.
  const history = new FollowedHistory(() => addresses.splice(at, 0, addresses[at] ?? ''));
  for (; at < addresses.length; at += 1) {
    const address = addresses[at] ?? '';
    const remainingMs = deadline - performance.now();
    if (remainingMs <= 0) break;
    // A command that may be done must not be repeated in another history.
    const check = history.check(address, (): boolean => unknown === null);
    const answer = await askOne(address, request, remainingMs, { ...options, history: check });
    if (typeof answer === 'string') failures.push(answer);
    else if (answer.type === 'refused' && answer.reason === 'noLeader') refusal = answer;
    else if (answer.type === 'unknown' && request.type === 'command') unknown = answer;
    else return isCertain(answer) ? answer : (unknown ?? answer);
  }
  const last = unknown ?? refusal;
  if (last !== null) return last;
  const causes = failures.length === 0 ? `no node within ${timeoutMs} ms` : failures.join('; ');
  return { type: 'refused', reason: 'unreachable', text: causes };
}

/** Resolves with the answer, or with an error message if the request was certainly not done. */
async function askOne(
  address: string,
  request: Request,
  timeoutMs: number,
  options: ClientOptions & Pick<ConnectOptions, 'history'>,
): Promise<Answer | string> {
  let connection: Connection<Request, StoreAnswer>;
  try {
    const connectTimeoutMs = Math.min(1500, timeoutMs);
    connection = await (options.connect ?? connectTo)(address, {
      ...{ connectTimeoutMs, tls: options.tls, history: options.history },
    });
  } catch (error) {
    return errorMessage(error);
  }
  const timeout = setTimeout(() => connection.close('no answer in time'), timeoutMs);
  try {
    return await connection.ask(request);
  } catch (error) {
    const cause = errorMessage(error);
    const wasSent = !(error instanceof ConnectionLost) || error.wasSent;
    const mayBeDone = wasSent && !keyValueProtocol.isRead(request);
    return mayBeDone ? { type: 'unknown', text: cause } : cause;
  } finally {
    clearTimeout(timeout);
    connection.close();
  }
}
