/** The state of one node and its disk, as its trace shows it. */
import type { Config, Line, LineOf, Place, Position } from './line.js';
import { comparePlaces } from './line.js';
import type { Entry } from './model-log.js';
import { ModelLog } from './model-log.js';

export interface HardState {
  readonly term: number;
  readonly vote: string | null;
}

export interface Write {
  readonly sequence: number;
  readonly hardState: HardState | null;
  readonly snapshot: Place | null;
  readonly entries: { readonly after: number; readonly list: readonly Entry[] } | null;
}

export class ModelDisk implements HardState {
  term = 0;
  vote: string | null = null;
  snapshot: Place | null = null;
  log = new ModelLog();

  do({ hardState, snapshot, entries }: Write): void {
    if (hardState !== null) ({ term: this.term, vote: this.vote } = hardState);
    if (snapshot !== null) {
      this.snapshot = snapshot;
      this.log.installSnapshot(snapshot);
    }
    if (entries !== null) this.log.replaceAfter(entries.after, entries.list);
  }

  get text(): string {
    return JSON.stringify([this.term, this.vote, this.snapshot, this.log.text]);
  }

  copy(): ModelDisk {
    const copy = new ModelDisk();
    ({ term: copy.term, vote: copy.vote, snapshot: copy.snapshot } = this);
    copy.log = this.log.copy();
    return copy;
  }
}

/** A vote request. */
interface VoteRequest {
  readonly term: number;
  readonly last: Position;
  /** The shortest log of the voter since then. */
  least: Position;
}

interface PreVoteRequest extends Omit<VoteRequest, 'term'> {
  readonly round: number;
}

export class ModelNode {
  run = -1;
  line = 0;
  role: Line['role'] = 'follower';
  term = 0;
  vote: string | null = null;
  /** It began without a log or on a copy, and has not caught up. */
  isJoining = false;
  commit = 0;
  applied = 0;
  log = new ModelLog();
  /** The end of the log on a lost disk. */
  lost: Position = { term: 0, index: 0 };
  disk = new ModelDisk();
  /** What was durable on a lost disk: a leader may still count its acknowledgements. */
  lostLog: ModelLog | null = null;
  /** As the node reported it. Null before its first report in this run. */
  config: Config | null = null;
  configIndex = 0;

  // Since the last start.
  sequence = 0;
  issued = 0;
  writes: Write[] = [];
  /** The newest term in which it led. */
  ledTerm = 0;
  /** The nodes that granted their vote in `grantsTerm`. */
  grantsTerm = 0;
  grants = new Set<string>();
  /** The latest round in which it asked for pre-votes, and the nodes that gave them. */
  preVoteRound = 0;
  preVotes = new Set<string>();
  /** The latest term in which a leader asked it to take over. */
  timeoutNowTerm = -1;
  /** The latest request of each node. */
  preAsked = new Map<string, PreVoteRequest>();
  /** By candidate and term. */
  asked = new Map<string, VoteRequest>();
  /** The terms of received entries by index. */
  offered = new Map<number, Set<number>>();
  offeredSnapshots: Place[] = [];
  snapshot: Place | null = null;
  /** The latest round received from each leader. */
  rounds = new Map<string, number>();

  constructor(readonly id: string) {}

  /** A log that is shorter gets no vote. */
  get last(): Position {
    return comparePlaces(this.log.last, this.lost) < 0 ? this.lost : this.log.last;
  }

  /** `isLost`: the disk is not the one that it had. */
  restart(line: LineOf<'start'>, disk: ModelDisk, isLost: boolean): void {
    const next = new ModelNode(this.id);
    const lostLog = isLost ? this.disk.log : this.lostLog;
    Object.assign(this, next, { run: line.run, disk, lostLog, log: disk.log.copy() });
    this.lost = line.lost ?? next.lost;
    this.term = disk.term;
    this.vote = disk.vote;
    this.isJoining = line.isJoining ?? line.isCopy ?? false;
    this.commit = disk.log.base.position.index;
    this.issued = disk.log.last.index;
  }

  /** Removes vote requests of older terms. */
  onNewTerm(): void {
    for (const [key, { term }] of this.asked) if (term < this.term) this.asked.delete(key);
  }

  /** Removes received entries that are applied. */
  onApplied(index: number): void {
    this.applied = index;
    for (const offered of this.offered.keys()) if (offered <= index) this.offered.delete(offered);
    this.offeredSnapshots = this.offeredSnapshots.filter(({ position }) => position.index > index);
  }

  onLogChanged(): void {
    for (const asked of [...this.asked.values(), ...this.preAsked.values()]) {
      if (comparePlaces(this.last, asked.least) < 0) asked.least = this.last;
    }
  }
}
