/** Runs a node as a process: signals stop it, and it reports events as lines or IPC messages. */
import { setFlagsFromString } from 'node:v8';
import { fromEvent, merge, ReplaySubject, take } from 'rxjs';
import type { KeyValueEvent, KeyValueNodeOptions } from '../key-value/node.js';
import { runNode } from '../key-value/node.js';

/** Time limit of a graceful stop. */
const stopMs = 1500;

/**
 * Runs a node until SIGINT, SIGTERM, or the end of the parent process. Rejects with the error that
 * ended the node. SIGHUP does nothing, so that a node outlives its terminal.
 */
export async function nodeProcess(options: KeyValueNodeOptions): Promise<void> {
  const stop$ = new ReplaySubject<unknown>(1);
  const signals = ['SIGINT', 'SIGTERM', 'disconnect'];
  const signal$ = merge(...signals.map((name) => fromEvent(process, name)));
  process.on('SIGHUP', () => undefined);
  const watch = signal$.pipe(take(1)).subscribe(stop$);
  // The parent ended before this process listened for 'disconnect'.
  if (process.send !== undefined && !process.connected) stop$.next('disconnect');
  // Without this listener a second signal would end the process at once.
  const forceExit = signal$.subscribe(() => {
    setTimeout(() => process.exit(process.exitCode ?? 0), stopMs).unref();
  });
  // The data is outside of the heap, so the heap is small. By default, V8 would collect all garbage
  // after each few megabytes of new buffers: a third of the CPU time with large values.
  if (!('bun' in process.versions)) setFlagsFromString('--heap-growing-percent=400');
  try {
    await runNode(options, stop$, reporter(options));
  } finally {
    watch.unsubscribe();
    forceExit.unsubscribe();
    if (process.connected) process.disconnect();
  }
}

function reporter({ id, folder }: KeyValueNodeOptions): (event: KeyValueEvent) => void {
  const isDue = linesToPrint();
  return (event) => {
    const line = lineOf(event, folder);
    if (event.type === 'network' && (line === null || !isDue(event.event.type, line))) return;
    if (process.send === undefined) {
      if (line !== null) process.stdout.write(`${id} ${line}\n`);
    } else if (process.connected) {
      // The empty callback ignores errors: the parent may have ended.
      process.send(event, undefined, undefined, () => undefined);
    }
  };
}

/** The most lines about one type of network events in a minute. */
const maxLines = 10;

/**
 * Returns a function that tells whether to print a line about a network event. Nodes reconnect all
 * the time, so each line is printed once a minute. Any program can connect under many names, so the
 * number of lines is limited, too.
 */
export function linesToPrint(
  now = () => performance.now(),
): (type: string, line: string) => boolean {
  let since = -Infinity;
  const printed = new Map<string, Set<string>>();
  return (type, line) => {
    if (now() - since >= 60_000) {
      since = now();
      printed.clear();
    }
    const lines = printed.get(type) ?? new Set();
    printed.set(type, lines);
    const isNew = !lines.has(line) && lines.size < maxLines;
    if (isNew) lines.add(line);
    return isNew;
  };
}

/** The line to print for an event, without the id of the node. Null: print nothing. */
export function lineOf(event: KeyValueEvent, folder: string): string | null {
  switch (event.type) {
    case 'listening':
      return `listens on ${event.address}: process ${process.pid}, data in ${folder}`;
    case 'contactsUnreachable':
      return `can't reach a member at ${event.contacts.join(', ')} yet, and keeps trying`;
    case 'peerUnreachable': {
      const addresses = event.addresses.join(' or ');
      return `can't reach ${event.id} at ${addresses}, and keeps trying: ${event.cause}`;
    }
    case 'removed':
      return `was removed from the cluster and stops: ${folder} is no longer needed`;
    case 'roleChanged':
      if (event.role === 'leader') return `leads in term ${event.currentTerm}`;
      if (event.leaderId === null) return null;
      return `follows ${event.leaderId} in term ${event.currentTerm}`;
    case 'snapshotInstalled':
      return `was far behind and installed the leader's snapshot up to entry ${event.index}`;
    case 'traceEnded':
      return `goes on without a trace or recording: can't write ${event.path} (${event.cause})`;
    case 'auditEnded':
      return `stopped the audit log: can't write ${event.path} (${event.cause})`;
    case 'certificateExpires': {
      const date = event.until.toISOString().slice(0, 10);
      return `needs a new certificate before ${date}: see rxraft certs`;
    }
    case 'certsRefused':
      return `keeps its old certificates and tokens: ${event.cause}`;
    case 'waitingForNodes':
      return event.missing.length > 0
        ? `waits for ${event.missing.join(' and ')}: a new cluster begins when all its nodes run`
        : `waits for the leader of the other nodes: ${folder} lacks data that they have`;
    case 'diskReplaced':
      return (
        `gets its data from the other nodes up to entry ${event.index}, because ${folder} ` +
        (event.wasEmpty ? 'was empty' : 'is an older copy')
      );
    case 'diskCaughtUp':
      return `has all data up to entry ${event.index}`;
    case 'network':
      return lineOfNetwork(event.event);
  }
}

function lineOfNetwork(event: Extract<KeyValueEvent, { type: 'network' }>['event']): string | null {
  switch (event.type) {
    case 'refused': {
      const peer = event.from === null ? 'a peer' : `the node ${JSON.stringify(event.from)}`;
      const text = event.reason === 'sender' ? unknownPeer : reasonText(event.reason);
      return `rejected the connection of ${peer}: ${text}`;
    }
    case 'disconnected': {
      const { to, address, cause } = event;
      const [, reason] = /^refused.*?(\w+)$/.exec(cause) ?? [];
      if (reason === undefined) return null;
      if (reason === 'receiver') return `can't reach ${to}: another node is at ${address}`;
      const text = reason === 'sender' ? unknownToPeer : reasonText(reason);
      return `was rejected by ${to}: ${text}`;
    }
    case 'unsent':
      if (event.reason !== 'tooLarge') return null;
      return `can't send an entry to ${event.to}: it is longer than maxFrameBytes of the network`;
    case 'transferFailed':
      return `could not send its snapshot to ${event.to}: ${event.cause}`;
    default:
      return null;
  }
}

const unknownPeer =
  'it is not a known member. If the membership changed while this node was down, restart this ' +
  'node with --join and the address of a member';

const unknownToPeer =
  'this node is not a known member. See rxraft status: if the node was removed while it was ' +
  'down, it is no longer needed';

function reasonText(reason: string): string {
  if (reason === 'certificate') {
    return 'its certificate is not for this id. Start each node with its own --certs';
  }
  if (reason !== 'initialVoters') return reason;
  return 'its initial members differ. Start all nodes of a new cluster with the same --peers';
}
