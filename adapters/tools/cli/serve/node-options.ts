/** Turns the flags of `start` and `node` into options, and validates them. */
import { InvalidArgumentError } from 'commander';
import { hostname } from 'node:os';
import { resolve } from 'node:path';
import type { NodeId, Priority } from '../../../../lib/index.js';
import { validateNodeId } from '../../../../lib/internal.js';
import { maxVoters } from '../../../node/replica/internal.js';
import { isLoopback } from '../../../node/rpc/internal.js';
import {
  parseAddress,
  validateAddress,
  validateAllowedHost,
  validateAllowedOrigin,
  validateNodeAddress,
} from '../../../node/server/internal.js';
import { UsageError } from '../shell/input.js';
import type { KeyValueNodeOptions } from '../../../data/key-value/server/internal.js';

export type Members = Readonly<Record<NodeId, string>>;

/** Names the nodes on these ports of this machine n1, n2, … Throws a UsageError. */
export function startMembers(ports: string): Members {
  const list = ports.split(',').map((port) => `127.0.0.1:${port.trim()}`);
  for (const address of list) refuse('--ports', validateAddress(address));
  if (new Set(list).size !== list.length) throw new UsageError('--ports: a port is listed twice');
  if (list.length > 9) throw new UsageError('--ports: at most nine nodes');
  return Object.fromEntries(list.map((address, at) => [`n${at + 1}`, address]));
}

/** The default name: the ids of the initial members, so that all nodes derive the same one. */
export function clusterName(members: Members): string {
  return Object.keys(members).sort().join(',');
}

interface TraceFlags {
  readonly trace?: string;
  /** In MiB. */
  readonly traceLimit?: number;
  readonly record?: string;
  readonly recordValues?: true;
}

export interface ArchiveFlags {
  readonly archive?: string;
  readonly archiveKeepDays?: number;
}

/** The options of the command `node`. */
export interface NodeFlags extends TraceFlags, ArchiveFlags {
  /** Required without `discover`. */
  readonly id?: string;
  readonly data: string;
  readonly listen: string;
  /** Where others reach this node. Default: its address in `peers`, or `listen`. */
  readonly advertise?: string;
  readonly peers?: string;
  readonly alone?: true;
  /** Addresses of members of a running cluster. */
  readonly join?: readonly string[];
  /** The DNS domain of the nodes: see `discovered`. */
  readonly discover?: string;
  /** How many nodes begin the cluster. Required with `discover`. */
  readonly expect?: number;
  readonly cluster?: string;
  readonly snapshotEvery?: number;
  readonly snapshotInterval?: number;
  readonly snapshotRate?: number;
  readonly priority?: Priority;
  readonly electionTimeoutMs?: number;
  readonly maxState?: number;
  readonly onDisk?: true;
  readonly insecure?: true;
  readonly certs?: string;
  readonly tokens?: string;
  readonly audit?: string;
  readonly allowOrigin?: string;
  readonly allowHost?: string;
}

/** Throws a UsageError that names the wrong flag. */
export function nodeOptions(given: NodeFlags, host = hostname()): KeyValueNodeOptions {
  refuse('--listen', validateAddress(given.listen));
  const flags = discovered(given, host);
  const { id, listen, maxState, priority, snapshotEvery, snapshotInterval, snapshotRate } = flags;
  refuse('--id', validateNodeId(id));
  const { audit, certs, electionTimeoutMs, tokens } = flags;
  if (flags.insecure !== true && certs === undefined && !isLoopback(parseAddress(listen))) {
    throw new UsageError(
      `--listen: other machines can reach ${listen}, so the node needs --certs: see rxraft ` +
        'certs. Without certificates they could read and change all data, and pose as a node. ' +
        'Or listen on 127.0.0.1, or add --insecure if you trust all machines that can reach it',
    );
  }
  const { join: contacts = [] } = flags;
  const peers = { [id]: listen, ...peersOf(flags.peers ?? '') };
  validateClusterChoice(Object.keys(peers).length === 1, flags);
  const { advertise = peers[id] ?? listen } = flags;
  refuse('--advertise', validateNodeAddress(advertise));
  const members = { ...peers, [id]: advertise };
  const cluster = flags.cluster ?? (contacts.length > 0 ? null : clusterName(members));
  if (cluster !== null && (cluster === '' || cluster.length > 256)) {
    throw new UsageError('--cluster: give a name of 1 to 256 characters');
  }
  const access = {
    origins: originsOf(flags.allowOrigin),
    hosts: listOf('--allow-host', flags.allowHost, validateAllowedHost),
  };
  const options = { id, cluster, folder: resolve(flags.data), listen, nodes: members };
  return {
    ...options,
    ...access,
    ...(contacts.length > 0 ? { contacts } : {}),
    ...(snapshotEvery === undefined ? {} : { snapshotEvery }),
    ...(snapshotInterval === undefined ? {} : { snapshotIntervalMs: snapshotInterval * 1000 }),
    ...(snapshotRate === undefined ? {} : { maxSnapshotBytesPerSecond: snapshotRate * 2 ** 20 }),
    ...(priority === undefined ? {} : { priority }),
    ...(electionTimeoutMs === undefined ? {} : { electionTimeoutMs }),
    ...(maxState === undefined ? {} : { maxStateBytes: maxState * 1e6 }),
    ...(flags.onDisk && { onDisk: true }),
    ...(certs === undefined ? {} : { certs: resolve(certs) }),
    ...(tokens === undefined ? {} : { tokens: resolve(tokens) }),
    ...(audit === undefined ? {} : { audit: resolve(audit) }),
    ...traceOf(flags),
    ...recordOf(flags),
    ...archiveOf(flags),
  };
}

/**
 * Replaces `--discover` by other flags. The nodes are the hosts NAME-0, NAME-1, … of a DNS domain,
 * as Kubernetes names the pods of a StatefulSet. The first ones begin a cluster, later ones join.
 */
function discovered(flags: NodeFlags, host: string): NodeFlags & { readonly id: string } {
  const { allowHost, discover: domain, expect, listen } = flags;
  if (domain === undefined) {
    if (expect !== undefined) throw new UsageError('--expect: it needs --discover');
    if (flags.id === undefined) throw new UsageError('--id: give the node an id');
    return { ...flags, id: flags.id };
  }
  if ((flags.peers ?? flags.join ?? flags.alone) !== undefined) {
    throw new UsageError('--discover: leave out --peers, --join and --alone');
  }
  const { id = host.replace(/\..*/, '') } = flags;
  const [, name] = /^(.+)-\d+$/.exec(id) ?? [];
  if (name === undefined) {
    const hint = 'set the host name or --id to one with a number from 0, such as rxraft-0';
    throw new UsageError(`--discover: the id ${JSON.stringify(id)} has no number: ${hint}`);
  }
  // A single node could not tell a lost disk from a new cluster.
  if (expect === undefined || expect < 2 || expect > maxVoters) {
    throw new UsageError('--expect: give the number of nodes that begin the cluster, such as 3');
  }
  const { port } = parseAddress(listen);
  const addressOf = (node: NodeId): string => `${node}.${domain}:${port}`;
  refuse('--discover', validateAddress(addressOf(id)));
  const first = Array.from({ length: expect }, (_, at) => `${name}-${at}`);
  const peers = first.map((each) => `${each}=${addressOf(each)}`).join();
  // A longer form of the domain, such as DOMAIN.NAMESPACE, also has a name for this node.
  const hosts = listOf('--allow-host', allowHost, validateAllowedHost).flatMap((each) =>
    each.startsWith(`${domain}.`) ? [each, `${id}.${each}`] : each,
  );
  return {
    cluster: name,
    advertise: addressOf(id),
    ...flags,
    id,
    ...(first.includes(id) ? { peers } : { join: first.map(addressOf) }),
    // Clients may use the domain: it has the addresses of all nodes.
    allowHost: [domain, ...hosts].join(),
  };
}

/** Parses `--allow-origin`. Throws a UsageError. */
export function originsOf(flag: string | undefined): readonly string[] {
  return listOf('--allow-origin', flag, validateAllowedOrigin);
}

function listOf(
  option: string,
  text: string | undefined,
  validate: (item: string) => string | null,
): readonly string[] {
  const items = text?.split(',').map((each) => each.trim()) ?? [];
  for (const item of items) refuse(option, validate(item));
  return items;
}

/** Throws a UsageError. */
export function archiveOf(flags: ArchiveFlags): Pick<KeyValueNodeOptions, 'archive'> {
  const { archive: folder, archiveKeepDays: keepDays } = flags;
  if (folder === undefined && keepDays === undefined) return {};
  if (!folder) throw new UsageError('--archive: give the folder to write the archive to');
  return { archive: { folder: resolve(folder), ...(keepDays !== undefined && { keepDays }) } };
}

/** `rxraft replay` keeps all turns of a recording in memory. */
const recordingBytes = 32 << 20;

function recordOf({
  record,
  recordValues,
}: TraceFlags): Pick<KeyValueNodeOptions, 'record' | 'recordValues'> {
  if (record === undefined && recordValues === undefined) return {};
  if (!record) throw new UsageError('--record: give the file to write the recording to');
  return {
    record: { path: resolve(record), limitBytes: recordingBytes },
    ...(recordValues && { recordValues }),
  };
}

function traceOf({ trace: path, traceLimit }: TraceFlags): Pick<KeyValueNodeOptions, 'trace'> {
  if (path === undefined && traceLimit === undefined) return {};
  if (path === undefined || path === '') {
    throw new UsageError('--trace: give the file to write the trace to');
  }
  const limit = traceLimit === undefined ? {} : { limitBytes: traceLimit * 2 ** 20 };
  return { trace: { path: resolve(path), ...limit } };
}

/** Requires `--alone` for a cluster of one: a missing `--peers` must not start a new cluster. */
function validateClusterChoice(isOne: boolean, { peers, alone, join }: NodeFlags): void {
  const given = Object.entries({ '--peers': peers, '--alone': alone, '--join': join });
  const names = given.filter(([, each]) => each !== undefined).map(([name]) => name);
  if (names.length > 1) {
    throw new UsageError(`${names.join(' and ')} exclude each other: use one of them`);
  }
  if (!isOne || alone === true || join !== undefined) return;
  throw new UsageError(
    '--peers: list the other nodes of the new cluster. Or use --alone for a cluster of one ' +
      'node, or --join to join a running cluster',
  );
}

/** The list may contain this node, so that all nodes can have the same `--peers`. */
export function peersOf(text: string): Members {
  const peers = new Map<NodeId, string>();
  for (const each of text.split(',').filter((part) => part.trim() !== '')) {
    const at = each.indexOf('=');
    if (at === -1) throw new UsageError(`--peers: ${JSON.stringify(each)} is not ID=HOST:PORT`);
    const id = each.slice(0, at).trim();
    const address = each.slice(at + 1).trim();
    refuse('--peers', validateNodeId(id) ?? validateNodeAddress(address));
    if (peers.has(id)) throw new UsageError(`--peers: ${id} is listed twice`);
    peers.set(id, address);
  }
  return Object.fromEntries(peers);
}

/** Parses an option. Throws the InvalidArgumentError that commander prints. */
export const positiveInteger = integerAtLeast(1);

/** Parses a size such as `500`, `500MB`, `1.5GB` or `2TB` into whole megabytes. */
export function megabytes(text: string): number {
  const [, number, unit = 'M'] = /^(\d+|\d+\.\d+(?= ?[GT])) ?(?:([MGT])B)?$/i.exec(text) ?? [];
  const size = Math.round(Number(number) * 1000 ** 'MGT'.indexOf(unit.toUpperCase()));
  if (size >= 1 && Number.isSafeInteger(size)) return size;
  throw new InvalidArgumentError('It must be a whole number of at least 1, or a size like 50GB.');
}

/** Parses `--election-timeout-ms`. With its jitter, the timeout must fit into a timer. */
export function electionTimeout(text: string): number {
  if (/^0*[1-9]\d*$/.test(text) && Number(text) < 2 ** 30) return Number(text);
  throw new InvalidArgumentError(
    'It must be milliseconds above 0 and below 2^30, as a whole number such as 2000.',
  );
}

/** Parses a number of days, which may have a fraction. */
export function days(text: string): number {
  const number = Number(text);
  if (/^[\d.e+-]+$/.test(text) && number > 0 && Number.isFinite(number)) return number;
  throw new InvalidArgumentError('It must be a number of days above 0, such as 30 or 0.5.');
}

export function integerAtLeast(least: number): (text: string) => number {
  return (text) => {
    const number = Number(text);
    if (/^\d+$/.test(text) && number >= least && Number.isSafeInteger(number)) return number;
    throw new InvalidArgumentError(`It must be a whole number of at least ${least}.`);
  };
}

function refuse(option: string, error: string | null): void {
  if (error !== null) throw new UsageError(`${option}: ${error}`);
}
