/** A run from the recordings or traces of real nodes. The page shows it like a simulated one. */
import { isVoter } from '../../../lib/index.js';
import { isRecording, traceOfRecordings } from '../../trace/internal.js';
import { slowWriteMs, withCauses } from './run/causes.js';
import { Checks } from './run/checks.js';
import type { LogCell, NodeView, RunEvent } from '../../node/views/internal.js';
import type { Run } from './run/history.js';
import type { Sentence } from './run/sentences.js';
import { sentences } from './run/sentences.js';
import type { TracedEntries, TraceLine } from './trace-lines.js';
import { messagesOf, ofLastCluster, partsOf } from './trace-lines.js';

/** How long a run is at most, and how long it goes on after the last turning point. */
const longestMs = 60_000;
const aftermathMs = 10_000;

/** After these, a cluster that works has little to tell. */
const turningPoints: ReadonlySet<string> = new Set(['start', 'becomeCandidate', 'becomeLeader']);

/** A running voter writes lines more often: it receives heartbeats, or asks for votes. */
const silentMs = 1500;

/** A view has this many entries of a log, the newest. */
const shownEntries = 32;

/**
 * The minute until ten seconds after the first violation, or else after the last election or start
 * of a node. `texts` are files of `rxraft node --record` or `--trace`, from all nodes. The clocks
 * of the machines should agree.
 * With `before`, the new run covers the same time. Throws a RangeError if the files have no events.
 */
export function recordedRun(texts: readonly string[], before: Run | null = null): Run {
  const recordings = texts.filter(isRecording);
  const traces = texts.filter((text) => !isRecording(text));
  const differences: Pick<TraceLine, 'at' | 'node' | 'term'>[] = [];
  const replayed = traceOfRecordings(recordings, ({ at, node }) =>
    differences.push({ at, node: node.id, term: node.currentTerm }),
  );
  const traced = [...traces.flatMap((text) => text.split('\n')), ...replayed];
  const all = ofLastCluster(traced.flatMap(partsOf).sort((a, b) => a.at - b.at));
  const end = before === null ? turningPointOf(all) + aftermathMs : endOf(before);
  const lines = all.filter(({ at }) => at <= end);
  const [first, last] = [lines[0], lines.at(-1)];
  if (first === undefined || last === undefined) {
    throw new RangeError('These files are not recordings. "rxraft node --record FILE" writes one.');
  }
  const recordedAt = before?.recordedAt ?? Math.max(first.at, last.at - longestMs);
  const until = before?.plan.until ?? Math.max(1, last.at - recordedAt);
  const nodes = [...new Set(lines.map(({ node }) => node))].sort();
  const events: RunEvent[] = [];
  const [difference] = differences;
  if (difference !== undefined && difference.at <= last.at) {
    const at = Math.max(0, difference.at - recordedAt);
    events.push({ ...difference, at, ...sentences.differs(difference.node) });
  }
  const checks = new Checks((id, text) => records.get(id)?.tell(sentences.violation(text)));
  const recording: Recording = { recordedAt, events, checks };
  const records = new Map(nodes.map((id) => [id, new NodeRecord(id, recording)]));
  for (const line of lines) {
    records.get(line.node)?.add(line);
    check(checks, line);
  }
  for (const record of records.values()) record.end(until);
  return withCauses({
    recordedAt,
    nodes,
    messages: messagesOf(lines, recordedAt),
    initialState: null,
    plan: { seed: 0, nodes: nodes.length, until, steps: [], broken: [] },
    views: new Map([...records].map(([id, { views }]) => [id, views])),
    events: events.sort((a, b) => a.at - b.at),
    violations: events.flatMap(({ mark, text }) => (mark === 'violation' ? [text] : [])),
    timers: new Map(),
    requests: [],
    confirmed: [],
  });
}

function turningPointOf(lines: readonly TraceLine[]): number {
  let isViolated = false;
  const checks = new Checks(() => (isViolated = true));
  for (const line of lines) {
    check(checks, line);
    if (isViolated) return line.at;
  }
  return lines.filter(({ event }) => turningPoints.has(event)).at(-1)?.at ?? Infinity;
}

function check(checks: Checks, { event, node, term, entries }: TraceLine): void {
  if (event === 'becomeLeader') checks.onLeader(node, term, () => null);
  if (event !== 'apply') return;
  entries?.list.forEach((entry, place) => {
    checks.onApply(node, entries.after.index + place + 1, cellOf(entry));
  });
}

const endOf = ({ recordedAt, plan }: Run): number => (recordedAt ?? 0) + plan.until;

interface Recording {
  readonly recordedAt: number;
  readonly events: RunEvent[];
  readonly checks: Checks;
}

type OnLine = (line: TraceLine, former: NodeView | undefined) => void;

/** Follows one node through its lines, also through those before the run begins. */
class NodeRecord {
  readonly views: NodeView[] = [];
  /** The time of the latest line, in milliseconds since the run began. Negative before. */
  private at = 0;
  private term = 0;
  private log: readonly LogCell[] = [];
  /** The index of the entry before `log`. */
  private before = 0;
  private durableIndex = 0;
  private readonly votes = new Set<string>();
  /** The term in which a leader has told this node to take over. */
  private transferTerm = 0;
  private leader = 'the leader';
  /** Writes to the disk that are under way, with the last entry of the log then. */
  private writes: { readonly sequence: number; readonly at: number; readonly index: number }[] = [];

  constructor(
    private readonly id: string,
    private readonly recording: Recording,
  ) {}

  add(line: TraceLine): void {
    const { event, role, term, commit: commitIndex, config } = line;
    const former = this.views.at(-1);
    const at = line.at - this.recording.recordedAt;
    if (former === undefined) this.before = this.durableIndex = line.last.index;
    else if (event === 'start') this.show({ ...former, state: 'silent' });
    else if (at - this.at > silentMs && former.isVoter && config.voters.length > 1) {
      this.tell(sentences.silent(this.id, at - this.at));
      this.show({ ...former, state: 'silent' });
    }
    [this.at, this.term] = [at, term];
    this.onLine[event]?.(line, former);
    const { log, before: snapshotIndex, durableIndex } = this;
    const view = { role, term, commitIndex, log, snapshotIndex, durableIndex, config };
    this.show({ ...view, at, state: 'up', isVoter: isVoter(config, this.id) });
  }

  end(until: number): void {
    const last = this.views.at(-1);
    if (last === undefined || until - this.at <= silentMs) return;
    this.tell(sentences.traceEnds(this.id));
    this.show({ ...last, state: 'silent' });
  }

  tell(sentence: Sentence): void {
    const { id: node, at, term } = this;
    if (at >= 0) this.recording.events.push({ at, node, term, ...sentence });
  }

  private show(view: NodeView): void {
    const at = Math.max(0, this.at);
    // The run begins with the state after the last line before it.
    if (at === 0) this.views.length = 0;
    this.views.push({ ...view, at });
  }

  private readonly onLine: Readonly<Record<string, OnLine>> = {
    start: ({ snapshot, entries, last }) => {
      this.before = snapshot?.position.index ?? 0;
      [this.log, this.writes] = [[], []];
      if (entries) this.replaceEntries(entries);
      this.durableIndex = last.index;
      this.tell(sentences.started(this.id, last.index));
    },
    becomeCandidate: ({ term }) => {
      this.votes.clear();
      this.votes.add(this.id);
      this.tell(sentences[term === this.transferTerm ? 'takesOver' : 'candidate'](this.id, term));
    },
    becomeLeader: ({ term, config }) => {
      this.tell(sentences.leader(this.id, term, [...this.votes], config));
    },
    becomeFollower: ({ term, leader, config }, former) => {
      this.leader = leader ?? 'the leader';
      if (former?.role !== 'leader') return;
      if (term > former.term) this.tell(sentences.newerTerm(this.id, term));
      else if (isVoter(config, this.id)) this.tell(sentences.lostMajority(this.id));
      else this.tell(sentences.removed(this.id));
    },
    receive: ({ message }) => {
      if (message?.type === 'timeoutNow') this.transferTerm = message.term + 1;
      if (message?.type === 'requestVoteReply' && message.voteGranted) this.votes.add(message.from);
    },
    append: ({ entries }) => {
      if (entries) this.replaceEntries(entries);
    },
    snapshot: ({ snapshot }) => {
      const index = snapshot?.position.index ?? 0;
      if (index <= this.before) return;
      this.log = this.log.slice(index - this.before);
      this.before = index;
    },
    restore: ({ snapshot }) => {
      this.tell(sentences.restored(this.id, snapshot?.position.index ?? 0));
    },
    persist: ({ sequence = 0, last }) => {
      this.writes.push({ sequence, at: this.at, index: last.index });
    },
    persisted: ({ sequence = 0 }) => {
      const done = this.writes.filter((write) => write.sequence <= sequence);
      this.writes = this.writes.slice(done.length);
      this.durableIndex = done.at(-1)?.index ?? this.durableIndex;
      const ms = this.at - (done[0]?.at ?? this.at);
      if (ms >= slowWriteMs) this.tell(sentences.slowWrite(this.id, ms));
    },
  };

  private replaceEntries({ after, list }: TracedEntries): void {
    const kept = this.log.slice(0, Math.max(0, after.index - this.before));
    for (const [place, cell] of this.log.entries()) {
      if (place < kept.length || cell.kind !== 'digest') continue;
      const wasCommitted = this.recording.checks.wasApplied(cell, this.before + place + 1);
      this.tell(sentences.replaced(this.id, `the command ${cell.text}`, this.leader, wasCommitted));
    }
    this.log = [...kept, ...list.slice(-shownEntries).map(cellOf)].slice(-shownEntries);
    this.before = after.index + list.length - this.log.length;
    this.durableIndex = Math.min(this.durableIndex, after.index);
  }
}

function cellOf([term, content]: TracedEntries['list'][number]): LogCell {
  if (content === null) return { term, kind: 'term', text: '' };
  if (typeof content === 'string') return { term, kind: 'digest', text: content };
  return { term, kind: 'config', text: content.voters.join(' ') };
}
