/** The commands for operators: status, membership, snapshots. */
import type { Command } from 'commander';
import { validateNodeId } from '../../lib/cluster-config.js';
import { validateNodeAddress } from '../server/listen.js';
import type { ClientFlags } from './client-commands.js';
import { ask, client, request, tlsOf } from './client-commands.js';
import type { Request } from '../key-value/protocol.js';
import { UsageError } from './input.js';
import { announceWait, outcomeOf } from './output.js';
import type { StatusFlags } from './status.js';
import { clusterReport, status } from './status.js';
import { stripControlChars, table } from '../codec/text.js';
import { addWatchCommand } from './watch-command.js';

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
      await ask({ type: 'add', id, address }, flags);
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
      await ask({ type: 'transfer', to: id ?? null }, flags);
      if (id !== undefined || process.exitCode !== 0) return;
      const { leader } = await clusterReport(flags.nodes, 500, tlsOf(flags));
      process.stderr.write(`${stripControlChars(leader ?? 'another node')} leads\n`);
    });
  client(
    program,
    'snapshot',
    'Make all nodes take a snapshot of the store now.',
    snapshotTimeoutSeconds,
  ).action(async (flags: ClientFlags) => {
    const tls = tlsOf(flags);
    const timeoutMs = flags.timeout * 1000;
    const endWait = announceWait(
      `Waiting up to ${flags.timeout} s for the snapshots to be on disk.`,
    );
    const { nodes } = await clusterReport(flags.nodes, Math.min(timeoutMs, 1500), tls);
    const lines = await Promise.all(
      nodes.map(async ({ id, address }) => {
        const snapshot: Request = { type: 'snapshot' };
        const outcome = outcomeOf(
          snapshot,
          await request(snapshot, { nodes: [address], timeoutMs, tls }),
        );
        if (outcome.exitCode !== 0) process.exitCode = outcome.exitCode;
        return [id ?? '?', address, outcome.text ?? ''].map(stripControlChars);
      }),
    );
    endWait();
    process.stdout.write(`${table(lines)}\n`);
  });
  addWatchCommand(program);
}

function refuse(error: string | null): void {
  if (error !== null) throw new UsageError(error);
}
