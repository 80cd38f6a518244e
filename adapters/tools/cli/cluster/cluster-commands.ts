/** The commands for operators: status, membership, snapshots. */
import type { Command } from 'commander';
import type { Observable, ObservableInput } from 'rxjs';
import { asyncScheduler, defer, EMPTY, expand, firstValueFrom, last, takeUntil, timer } from 'rxjs';
import { validateNodeId } from '../../../../lib/internal.js';
import type { NodeAnswer, NodeRequest } from '../../../node/replica/internal.js';
import { distantConnectMs, validateNodeAddress } from '../../../node/server/internal.js';
import type { Failure } from '../../../node/rpc/internal.js';
import { isFailure } from '../../../node/rpc/internal.js';
import type { ClientFlags } from '../shell/client-commands.js';
import { client, tlsOf, withCluster, withClusterOf } from '../shell/client-commands.js';
import { UsageError } from '../shell/input.js';
import type { Outcome } from '../shell/output.js';
import {
  announceWait,
  failureOutcome,
  outcome,
  report,
  unexpectedAnswer,
} from '../shell/output.js';
import type { StatusFlags } from './status.js';
import { clusterReport, status } from './status.js';
import { printable, stripControlChars, table } from '../../../codec/internal.js';

/** A snapshot of a large state takes minutes while clients write. */
const snapshotTimeoutSeconds = 300;

export function addClusterCommands(program: Command): void {
  client(program, 'status', 'Show whether the cluster is healthy, and the state of each node.')
    .option('--json', 'print JSON')
    .option('--watch', 'update it every second, until Ctrl-C')
    .action((flags: StatusFlags) => status(flags));
  client(program, 'add', 'Add a node to the cluster. Start it with --join first.')
    .argument('<id>', 'the --id of the node')
    .argument('<host:port>', 'the address at which the other nodes reach it')
    .action(async (id: string, address: string, flags: ClientFlags) => {
      refuse(validateNodeId(id) ?? validateNodeAddress(address));
      await ask({ type: 'add', id, address }, flags, 'the new node to catch up');
    });
  client(program, 'remove', 'Remove a node from the cluster, even the leader. The node stops.')
    .argument('<id>')
    .action(async (id: string, flags: ClientFlags) => {
      refuse(validateNodeId(id));
      await ask({ type: 'remove', id }, flags);
    });
  client(program, 'transfer', 'Hand the leadership over to another node.')
    .argument('[id]', 'the node that is to lead (default: the most suitable voter)')
    .action(async (id: string | undefined, flags: ClientFlags) => {
      if (id !== undefined) refuse(validateNodeId(id));
      await ask({ type: 'transfer', to: id ?? null }, flags, 'another node to take over');
      if (id !== undefined || process.exitCode !== 0) return;
      const { leader } = await clusterReport(flags.nodes, distantConnectMs, tlsOf(flags), 500);
      process.stderr.write(`${stripControlChars(leader ?? 'another node')} leads\n`);
    });
  client(
    program,
    'snapshot',
    'Make all nodes take a snapshot of their state now.',
    snapshotTimeoutSeconds,
  ).action(async (flags: ClientFlags) => {
    const tls = tlsOf(flags);
    const timeoutMs = flags.timeout * 1000;
    const endWait = announceWait(
      `Waiting up to ${flags.timeout} s for the snapshots to be on disk.`,
    );
    const { nodes } = await clusterReport(flags.nodes, Math.min(timeoutMs, distantConnectMs), tls);
    const lines = await Promise.all(
      nodes.map(async ({ id, address }) => {
        const snapshot: NodeRequest = { type: 'snapshot' };
        const options = { nodes: [address], timeoutMs, tls };
        const answer = await withCluster(options, (cluster) => cluster.ask(snapshot));
        const { exitCode, text } = adminOutcome(snapshot, answer);
        if (exitCode !== 0) process.exitCode = exitCode;
        return [id ?? '?', address, text ?? ''].map(stripControlChars);
      }),
    );
    endWait();
    process.stdout.write(`${table(lines)}\n`);
  });
}

async function ask(request: NodeRequest, flags: ClientFlags, waitReason?: string): Promise<void> {
  const answer = await withClusterOf(
    flags,
    (cluster) => firstValueFrom(askUntilCaughtUp(() => cluster.ask(request), flags.timeout * 1000)),
    waitReason,
  );
  await report(adminOutcome(request, answer));
}

/**
 * The leader waits only some seconds for a new node, so this asks again until the timeout. If that
 * ends within a later try, the last refusal stands.
 */
export function askUntilCaughtUp(
  askOnce: () => ObservableInput<NodeAnswer | Failure>,
  timeoutMs: number,
): Observable<NodeAnswer | Failure> {
  return defer(() => {
    const deadline = asyncScheduler.now() + timeoutMs;
    const askAgain = (answer: NodeAnswer | Failure): Observable<NodeAnswer | Failure> => {
      const isBehind = answer.type === 'changeRefused' && answer.reason === 'notCaughtUp';
      const leftMs = deadline - asyncScheduler.now();
      return isBehind && leftMs > 0 ? defer(askOnce).pipe(takeUntil(timer(leftMs))) : EMPTY;
    };
    return defer(askOnce).pipe(expand(askAgain), last());
  });
}

export function adminOutcome(request: NodeRequest, answer: NodeAnswer | Failure): Outcome {
  const subject =
    'id' in request ? `${request.type} ${printable(Buffer.from(request.id))}` : request.type;
  if (isFailure(answer)) return failureOutcome(subject, answer, 'It is safe to try again');
  switch (answer.type) {
    case 'membersChanged':
      return outcome('done', doneText(request));
    case 'snapshotTaken':
      return outcome('done', `snapshot up to entry ${answer.index}`);
    case 'changeRefused':
      return outcome('refused', `${subject}: ${answer.text}`);
    default:
      return adminOutcome(request, { type: 'unknown', text: unexpectedAnswer(answer.type) });
  }
}

function doneText(request: NodeRequest): string | null {
  if (request.type === 'add') return `${request.id} is a voter at ${request.address}`;
  if (request.type === 'transfer') return request.to === null ? null : `${request.to} leads`;
  return request.type === 'remove' ? `${request.id} is not a member any more` : null;
}

function refuse(error: string | null): void {
  if (error !== null) throw new UsageError(error);
}
