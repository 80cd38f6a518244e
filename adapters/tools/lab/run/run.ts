/**
 * A run is a pure function of its plan: the unchanged core of `lib/` on several nodes, in virtual
 * time. Nothing in it depends on the clock or the machine, so a link or a test repeats it exactly.
 */
import type { ClusterConfig, NodeId } from '../../../../lib/index.js';
import { isVoter } from '../../../../lib/index.js';
import { noCluster } from '../../../../lib/internal.js';
import { Random } from '../../testing/simulation/faults.js';
import { VirtualTime } from '../../testing/simulation/node-time.js';
import { sentBetween } from '../../../node/views/internal.js';
import { withCauses } from './causes.js';
import { Checks } from './checks.js';
import { Clients } from './clients.js';
import type { RunEvent } from '../../../node/views/internal.js';
import type { Run } from './history.js';
import { changeMembers, leaderOf } from './members.js';
import { LabNetwork } from './network.js';
import type { LabAction } from './node.js';
import { LabNode } from './node.js';
import type { Plan, Step, StepType } from './plan.js';
import { commandOf, cutOrHeal, nodesOf } from './plan.js';
import type { Sentence } from './sentences.js';
import { sentences } from './sentences.js';
import type { KeyReducer } from './state-machine.js';
import { LabStateMachine, lastValue } from './state-machine.js';
import { describeStep } from './step-sentences.js';
import type { World } from './world.js';

type RoleChange = Extract<LabAction, { type: 'roleChanged' }>;

const streams = { message: 1, timeout: 2, disk: 3 } as const;

/** Changes of the members have the number 0, and clients those above. */
const transferProposal = -1;

export function run(plan: Plan, reducer?: KeyReducer): Run {
  return withCauses(new Cluster(plan, reducer).run());
}

class Cluster implements World {
  readonly time = new VirtualTime();
  readonly nodes = new Map<NodeId, LabNode>();
  readonly checks: Checks;
  private readonly events: RunEvent[] = [];
  private readonly violations: string[] = [];
  private readonly network: LabNetwork;
  private readonly clients: Clients;
  private isOver = false;

  constructor(
    private readonly plan: Plan,
    private readonly reducer?: KeyReducer,
  ) {
    const { seed, broken } = plan;
    const ids = nodesOf(plan);
    const initialVoters = ids.slice(0, plan.nodes);
    this.checks = new Checks((id, text) => this.fail(id, text));
    this.clients = new Clients(this);
    ids.forEach((id, number) => {
      const node = new LabNode({
        id,
        broken,
        stateMachine: new LabStateMachine(reducer ?? lastValue),
        time: this.time,
        initialVoters: initialVoters.includes(id) ? initialVoters : null,
        random: (purpose, count) => Random.of(seed, streams[purpose], number, count).next(),
        onAction: (from, action) => this.onAction(from, action),
        onApply: (from, index, cell, change) => {
          this.checks.onApply(from.id, index, cell);
          if (change !== undefined) this.clients.onApply(from, index, cell.term, change);
        },
        onReplaced: (from, command, index) => {
          const leader = from.core?.leaderId ?? 'the leader';
          const wasCommitted = this.checks.wasApplied(command, index);
          this.tell(from, sentences.replaced(from.id, command.text, leader, wasCommitted));
        },
        onError: (from, error) => {
          this.fail(from.id, `${from.id} finds a contradiction and stops: ${error.message}.`);
          this.kill(from);
        },
      });
      this.nodes.set(id, node);
    });
    this.network = new LabNetwork(this.nodes, this.time, (from, to) => {
      // By the time, not by a count: a change of the plan then leaves other messages as they were.
      const link = ids.indexOf(from) * 16 + ids.indexOf(to);
      return () => Random.of(seed, streams.message, link, Math.round(this.time.now)).next();
    });
    this.schedule();
  }

  private schedule(): void {
    const { plan, time, nodes } = this;
    for (const id of nodesOf({ ...plan, steps: [] })) time.after(0, () => nodes.get(id)?.start());
    for (const step of plan.steps) time.after(step.at, () => this.carryOut(step));
    time.after(plan.until, () => (this.isOver = true));
  }

  run(): Run {
    const { plan, nodes } = this;
    while (!this.isOver) this.time.step();
    const { requests } = this.clients;
    return {
      recordedAt: null,
      plan,
      requests,
      initialState: this.reducer?.initialState ?? null,
      nodes: [...nodes.keys()],
      messages: this.network.messages,
      views: new Map([...nodes].map(([id, { views }]) => [id, views])),
      timers: new Map([...nodes].map(([id, { timers }]) => [id, timers])),
      events: this.events,
      violations: this.violations,
      confirmed: requests
        .filter(({ type, outcome }) => type === 'write' && outcome === 'done')
        .map(commandOf),
    };
  }

  private carryOut(step: Step): void {
    const node = this.nodes.get(step.on);
    const situation = { node, leader: leaderOf(this), cut: this.network.cut };
    this.tell(node ?? null, describeStep(step, situation));
    if (node !== undefined) this.effects[step.type]?.(node, step);
    cutOrHeal(this.network.cut, step);
  }

  private readonly effects: {
    readonly [T in StepType]?: (node: LabNode, step: Step) => void;
  } = {
    write: (_, step) => this.clients.begin('write', step),
    read: (_, step) => this.clients.begin('read', step),
    kill: (node) => this.kill(node),
    start: (node) => node.start(),
    pause: (node) => node.pause(),
    resume: (node) => node.resume(),
    slowDisk: (node, { value }) => (node.diskMs = Number(value)),
    timeOut: (node) => node.timeOut(),
    snapshot: (node) => node.takeSnapshot(),
    transfer: (node) => {
      const leader = leaderOf(this);
      if (leader === node) return;
      leader?.handle({ type: 'transferLeadership', proposal: transferProposal, target: node.id });
    },
    remove: (node) => changeMembers(this, node.id, false),
    add: (node) => {
      node.start();
      changeMembers(this, node.id, true);
    },
  };

  private kill(node: LabNode): void {
    node.kill();
    this.clients.onLost(node);
  }

  tell(node: LabNode | null, sentence: Sentence): void {
    const term = node?.core?.currentTerm ?? node?.views.at(-1)?.term ?? 0;
    this.events.push({ at: this.time.now, node: node?.id ?? null, term, ...sentence });
  }

  private fail(id: string, text: string): void {
    if (this.violations.includes(text)) return;
    this.violations.push(text);
    this.tell(this.nodes.get(id) ?? null, sentences.violation(text));
  }

  private onAction(node: LabNode, action: LabAction): void {
    const { clients, network } = this;
    switch (action.type) {
      case 'sendMessage':
        network.send(node.id, action.to, action.message);
        return;
      case 'broadcastMessage':
        for (const to of action.to) network.send(node.id, to, action.message);
        return;
      case 'installSnapshot':
        network.sendSnapshot(node.id, action.to, action.term, action.snapshot);
        return;
      case 'roleChanged':
        this.onRole(node, action);
        return;
      case 'accepted':
        clients.onAccepted(action.proposal, action.firstPosition);
        return;
      case 'rejected':
        if (action.proposal === transferProposal) {
          this.tell(node, sentences.notTransferred(node.id, action.reason));
        } else clients.onRefused(node, action.proposal, action.leaderId);
        return;
      case 'readReady':
        clients.onRead(node, action.reads, action.index);
        return;
      case 'readRefused':
        for (const id of action.reads) clients.onRefused(node, id, action.leaderId);
        return;
      case 'configChanged':
        if (node.core?.role === 'leader') this.onMembers(node, action.config);
        return;
      case 'restore':
        this.tell(node, sentences.restored(node.id, action.snapshot.position.index));
        return;
      default:
    }
  }

  private onRole(node: LabNode, { role, currentTerm }: RoleChange): void {
    const { id } = node;
    const before = node.views.at(-1);
    if (role === 'candidate') {
      const isTold = sentBetween(this.network, this.time.now - 1000, Infinity).some(
        ({ to, arrivesAt, summary }) =>
          arrivesAt === this.time.now && to === id && summary.kind === 'timeoutNow',
      );
      this.tell(node, sentences[isTold ? 'takesOver' : 'candidate'](id, currentTerm));
    }
    if (role === 'leader') {
      const config = node.core?.config ?? noCluster;
      this.tell(node, sentences.leader(id, currentTerm, this.votersFor(id, currentTerm), config));
      this.checks.onLeader(id, currentTerm, (index) => node.termAt(index));
    } else if (before?.role === 'leader' && before.state !== 'down') {
      const isNewer = currentTerm > before.term;
      const isMember = node.core !== null && isVoter(node.core.config, id);
      if (isNewer) this.tell(node, sentences.newerTerm(id, currentTerm));
      else this.tell(node, isMember ? sentences.lostMajority(id) : sentences.removed(id));
      this.clients.onLost(node);
    }
  }

  /** The nodes whose votes have reached a candidate. */
  private votersFor(id: string, term: number): string[] {
    const since = this.nodes.get(id)?.views.find((view) => view.term === term)?.at ?? 0;
    const votes = sentBetween(this.network, since, Infinity).filter(
      ({ to, isLost, arrivesAt, summary }) =>
        to === id &&
        summary.kind === 'voteGranted' &&
        summary.term === term &&
        !isLost &&
        arrivesAt <= this.time.now,
    );
    return [...new Set([id, ...votes.map(({ from }) => from)])];
  }

  private onMembers(node: LabNode, { voters, newVoters, nonVoters }: ClusterConfig): void {
    const joining = newVoters.filter((id) => !voters.includes(id));
    const leaving = newVoters.length === 0 ? [] : voters.filter((id) => !newVoters.includes(id));
    if (newVoters.length > 0) this.tell(node, sentences.joint(node.id, joining, leaving));
    else if (nonVoters.length > 0) this.tell(node, sentences.learner(node.id, nonVoters));
    else this.tell(node, sentences.members(node.id, voters));
  }
}
