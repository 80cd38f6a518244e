/** A random sample of Stryker's mutants in the guards of safety. */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Instrumenter } from '@stryker-mutator/instrumenter';
import { root } from '../../mutants/workshop.js';
import type { Bug } from './bugs.js';

/**
 * By file of `lib/`, the functions that decide terms, votes, log matching, commitment, quorums,
 * members, the installation of snapshots, reads, and what must be durable before a message leaves.
 */
const guards = {
  election: `becomeFollower followLeader becomeCandidate becomeLeader countVotes mayCampaign
    onRequestVoteCall onRequestVoteReply`,
  replication: `onAppendEntriesCall isStale firstConflict appendNewEntries lowerWrittenIndexes
    onAppendEntriesReply onAcknowledged`,
  commitment: 'advanceCommit quorumIndex acknowledgedIndex onPersisted',
  quorum: 'quorumValue hasQuorum majorityValue',
  membership: 'refusalOfConfig isValidChange isDemotion onConfigCommitted',
  compaction: 'onSnapshotTaken onSnapshotReceived install onSnapshotDurable',
  reads: 'onReadRequested refuseReads readyReads quorumRound',
  take: 'acknowledgementOf voteOf isPersistDue renderPersist settlePersist applyEnd renderReads',
  state: 'isUpToDate hardStateDurable',
  position: 'comparePositions',
};

/** Lines of these functions that serve timers, flow control, limits, reports or validation. */
const otherLines = new RegExp(
  [
    'patience|giveUp|timerDue|[hH]eartbeat|leaderAlive|[pP]riority|steppingDown',
    'calls?Due|probing|peer\\.next|snapshotUnderway|compactionsLeft|unanswered',
    'limits|Limit|maxVoteRequests|maxStaleLeaders|[bB]ytes|least|promoted',
    'roleDue|repliesDue|noticesDue|isSafe|MAX_SAFE|ensure\\(',
  ].join('|'),
);

type Mutant = Pick<Bug, 'name' | 'file' | 'before' | 'after'>;

/** All mutants of the guards except those of strings, in an order that the seed determines. */
export async function shuffledMutants(seed: number): Promise<Mutant[]> {
  const ranked: (Mutant & { readonly rank: string })[] = [];
  for (const [module, functions] of Object.entries(guards)) {
    for (const guard of functions.split(/\s+/)) {
      for (const [at, mutant] of (await mutantsOf(`lib/${module}.ts`, guard)).entries()) {
        const rank = createHash('sha1').update(`${seed} ${guard} ${at}`).digest('hex');
        ranked.push({ ...mutant, rank });
      }
    }
  }
  return ranked.sort((a, b) => (a.rank < b.rank ? -1 : 1));
}

async function mutantsOf(file: string, guard: string): Promise<Mutant[]> {
  const before = readFileSync(join(root, file), 'utf8');
  const lines = before.split('\n');
  const offsetOf = ({ line, column }: { line: number; column: number }): number =>
    lines.slice(0, line).reduce((sum, each) => sum + each.length + 1, column);
  const head = new RegExp(`^(?:(?:export )?function |( {2})(?:get )?)${guard}(<.*>)?\\((.*\\{)?$`);
  const first = lines.findIndex((line) => head.test(line));
  if (first < 0) throw new Error(`${file} has no function ${guard}`);
  const last = lines.indexOf(`${head.exec(lines[first] ?? '')?.[1] ?? ''}}`, first);
  const range = { start: { line: first, column: 0 }, end: { line: last + 1, column: 0 } };
  const silent = { debug: () => undefined, info: () => undefined, isDebugEnabled: () => false };
  const { mutants } = await new Instrumenter(silent as never).instrument(
    [{ name: file, content: before, mutate: [range] }],
    { plugins: null, excludedMutations: [], ignorers: [], legacyDecorators: false },
  );
  return mutants
    .filter(({ mutatorName }) => mutatorName !== 'StringLiteral')
    .filter(({ location }) => !otherLines.test(lines[location.start.line] ?? ''))
    .map(({ location, replacement, mutatorName }) => {
      const [start, end] = [offsetOf(location.start), offsetOf(location.end)];
      const code = mutatorName === 'BlockStatement' ? replacement : `(${replacement})`;
      const change = `${before.slice(start, end).slice(0, 90)} → ${replacement}`;
      const name = `${guard}:${location.start.line + 1} ${change.replace(/\s+/g, ' ')}`;
      return { name, file, before, after: before.slice(0, start) + code + before.slice(end) };
    });
}
