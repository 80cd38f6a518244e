/**
 * Counts the writes and messages for each operation in the trace of the leader. This is a separate
 * run, because writing a trace takes time.
 */
import { createReadStream } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { runLoad, smallValues } from './load.js';
import { leaderOf, startNodes } from './rxraft.js';

export interface Counts {
  /** Operations for each sync of the leader's disk. */
  readonly operationsPerSync: number;
  /** Log entries for each sync. An entry has all operations of a turn. */
  readonly entriesPerSync: number;
  /** How often an entry is sent. The minimum is 2, once to each follower. */
  readonly sendsPerEntry: number;
}

export async function countedRun(
  folder: string,
  clients: number,
  seconds: number,
): Promise<Counts> {
  const data = join(folder, `traced-${clients}`);
  const traceOf = (id: string): string => join(data, `${id}.trace`);
  const nodes = await startNodes(data, {
    flagsOf: (id) => ['--trace', traceOf(id), '--trace-limit', '1024'],
  });
  try {
    const leader = await leaderOf(nodes);
    const { perSecond } = await runLoad(leader.address, {
      ...smallValues,
      work: 'put',
      clients,
      seconds,
    });
    return countsOf(await linesOf(traceOf(leader.id)), perSecond * seconds);
  } finally {
    for (const node of nodes) node.process.kill();
  }
}

export interface TraceLine {
  readonly event: string;
  readonly to?: readonly string[];
  readonly message?: { readonly entries?: { readonly list: readonly unknown[] } };
  readonly entries?: { readonly list: readonly unknown[] } | null;
}

export function countsOf(lines: readonly TraceLine[], operations: number): Counts {
  let syncs = 0;
  let entries = 0;
  let sent = 0;
  for (const { event, to = [], message, entries: own } of lines) {
    if (event === 'persisted') syncs += 1;
    if (event === 'persist') entries += own?.list.length ?? 0;
    if (event === 'send') sent += (message?.entries?.list.length ?? 0) * to.length;
  }
  return {
    operationsPerSync: operations / syncs,
    entriesPerSync: entries / syncs,
    sendsPerEntry: sent / entries,
  };
}

async function linesOf(path: string): Promise<TraceLine[]> {
  const lines: TraceLine[] = [];
  for await (const line of createInterface({ input: createReadStream(path) })) {
    // The last line may be incomplete.
    if (line.endsWith('}')) lines.push(JSON.parse(line) as TraceLine);
  }
  return lines;
}
