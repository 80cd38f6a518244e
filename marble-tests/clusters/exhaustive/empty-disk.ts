/**
 * A member that can lose its disk, and then follows the start rules 1 and 2. The real `decide`
 * takes the decisions. The questions of `disk-check.ts` and the barrier of `rejoin.ts` run on
 * promises, so this file imitates them, without incarnations, and with one barrier per node.
 */
import type { Peer, StartState } from '../../../adapters/node/replica/start/rules.js';
import { decide } from '../../../adapters/node/replica/start/rules.js';
import { generationsPerEntry } from '../../../adapters/storage/store.js';
import type { LogPosition, NodeId } from '../../../lib/index.js';
import { clusterOf, origin, toDemoted } from '../../../lib/index.js';
import { Disk } from '../../lib/disk.js';
import type { Event } from './events.js';
import { Member } from './member.js';

export type StartMessage = { readonly type: 'start'; readonly from: NodeId } & (
  | { readonly kind: 'question' | 'barrierCall' }
  | { readonly kind: 'answer'; readonly term: number; readonly last: LogPosition }
  | { readonly kind: 'barrier'; readonly position: LogPosition }
);

export class MemberWithStartRules extends Member {
  /** The answers of this round, while the node waits for a decision. Null while it takes part. */
  private answers: Map<NodeId, Peer> | null = null;
  private readonly atTermZero = new Set<NodeId>();
  private lostPosition = origin;
  /** On the leader: the barrier for the node `id` ends when it has applied `index`. */
  private barrier: { id: NodeId; term: number; index: number } | null = null;
  private hasAnsweredBarrier = false;

  override get freeEvents(): Event[] {
    return this.answers === null ? super.freeEvents : ['d'];
  }

  protected override handle(event: Event): void {
    const input = typeof event === 'object' && event.type === 'envelope' ? event.input : null;
    if (event === 'e') {
      this.disk = new Disk();
      this.answers = new Map();
      this.lostPosition = origin;
      this.restart();
      this.ask('question');
    } else if (input?.type === 'start') this.onStartMessage(input);
    else if (this.answers === null) super.handle(event);
    else if (event === 'd') this.onDecision(this.answers);
    this.continueBarrier();
  }

  private ask(kind: 'question' | 'barrierCall'): void {
    const { id: from, setup } = this;
    for (const to of setup.voters) if (to !== from) this.send(to, { type: 'start', from, kind });
  }

  private onStartMessage(message: StartMessage): void {
    const { id, node, answers } = this;
    const { from } = message;
    const { currentTerm: term } = node;
    if (message.kind === 'question') {
      const last = answers === null ? node.log.lastPosition : origin;
      this.send(from, { type: 'start', from: id, kind: 'answer', term, last });
    } else if (message.kind === 'answer' && answers !== null) {
      const { term: itsTerm, last } = message;
      const log = { lastIndex: last.index, standing: { ...unknownStanding, voters: [], last } };
      answers.set(from, { ...unknownPeer, id: from, term: itsTerm, ...log });
      if (itsTerm === 0) this.atTermZero.add(from);
    } else if (message.kind === 'barrier' && answers !== null) {
      this.takePart(message.position);
    } else if (message.kind === 'barrierCall' && node.role === 'leader') {
      if (this.barrier !== null || this.hasAnsweredBarrier) return;
      this.handleInput(this.nextCommand());
      this.barrier = { id: from, term, index: node.log.lastPosition.index };
    }
  }

  private onDecision(answers: Map<NodeId, Peer>): void {
    const { id, setup, atTermZero } = this;
    const state = { ...emptyState, id, config: clusterOf(setup.voters) };
    const peers = [...answers.values()];
    const { step } = decide(state, { peers, atTermZero, foreign: [], isPeerLoading: false }, 0);
    answers.clear();
    if (step.type === 'takePart') this.takePart(origin);
    else if (step.type === 'markLost') this.takePart(step.position);
    else if (step.type === 'askForBarrier') this.ask('barrierCall');
    else throw new Error(`the search does not model the step ${step.type}`);
  }

  private takePart(lostPosition: LogPosition): void {
    this.answers = null;
    this.atTermZero.clear();
    this.lostPosition = lostPosition;
    this.disk.currentTerm = lostPosition.term;
    this.disk.generation = lostPosition.index * generationsPerEntry;
    this.restart();
  }

  protected override restart(): void {
    this.barrier = null;
    super.restart({ lostPosition: this.lostPosition });
  }

  /** The leader commits an entry, then the demotion of the node, and then answers. */
  private continueBarrier(): void {
    const { id: from, node, barrier } = this;
    if (barrier === null) return;
    const { id, term, index } = barrier;
    if (node.role !== 'leader' || node.currentTerm !== term) this.barrier = null;
    else if (node.appliedIndex < index) return;
    else if (node.config.voters.includes(id)) {
      this.handleInput({ type: 'configProposed', proposal: 0, config: toDemoted(node.config, id) });
      barrier.index = node.log.lastPosition.index;
    } else {
      const position = { term, index: node.appliedIndex };
      this.send(id, { type: 'start', from, kind: 'barrier', position });
      this.barrier = null;
      this.hasAnsweredBarrier = true;
    }
  }
}

const emptyState: Omit<StartState, 'id' | 'config'> = {
  disk: 'empty',
  term: 0,
  last: origin,
  incarnation: 0,
  isCut: false,
  lastSilenceMs: 0,
};

/** For an empty disk, `decide` reads only the id, the term and the last position of a peer. */
const unknownPeer = {
  type: 'started',
  run: 0,
  generation: 0,
  address: '',
  knownAddress: null,
  isOutdated: false,
} as const;

const unknownStanding = {
  history: null,
  knownIncarnation: 0,
  ledTerm: 0,
  phase: 'running',
} as const;
