/**
 * Produces the frames for the dashboard: the status of a node at a steady rate, and its messages.
 *
 *     actions, inputs     -m-m--mm--r-------m-
 *     frames              s----e----(se)-s----      s: status, e: events
 *
 * Without a subscriber it does nothing.
 */
import { defer, finalize, interval, map, mergeMap, share, startWith } from 'rxjs';
import type { Observable } from 'rxjs';
import type { Action, Input, LogIndex, Message, NodeId } from '../../../../lib/index.js';
import { summaryOf } from '../../views/message-kinds.js';
import type { Batch } from '../../replica/operators/unloading.js';
import { LoadMeter, noLoad, MessageGroups } from './summaries.js';
import type { EventsFrame, DashboardEvent, Load, StatusFrame } from './protocol.js';
import { origin } from '../../../../lib/index.js';
import type { ProcedureFigures } from '../../replica/procedure-figures.js';
import type { StatusReport } from '../../replica/status-report.js';

export interface DashboardFeedOptions {
  readonly report: () => StatusReport;
  /** Default false. */
  readonly isApp?: boolean;
  /** What an app has measured of its code. */
  readonly procedures?: (() => readonly ProcedureFigures[]) | undefined;
  /** Interval of the event frames. Every second one is followed by a status. Default 150. */
  readonly periodMs?: number;
  /** A monotonic clock in milliseconds. Default: `performance`, since 1970. */
  readonly now?: () => number;
}

/** Maximum number of role changes per frame; more are only counted. */
const maxRoles = 32;

/** Keeps a status far below the unread bytes that a page may have. */
const maxProcedures = 500;

const emptyLog = { last: origin, snapshot: 0, entries: [] };

/** A page of 0.8 sends its requests only to nodes that report these. */
const abilities = { canList: true };
const appAbilities = { canBrowse: true, keepsErrors: true, canHold: true };

export class DashboardFeed {
  private subscribers = 0;
  private readonly load = new LoadMeter();
  private readonly messages = new MessageGroups();
  private roles: DashboardEvent[] = [];
  private omittedRoles = 0;
  private commit: { readonly at: number; readonly index: LogIndex } | null = null;
  private readonly shared$: Observable<string>;
  private readonly now: () => number;

  constructor(private readonly options: DashboardFeedOptions) {
    const { periodMs = 150, now = clockMs } = options;
    this.now = now;
    this.shared$ = interval(periodMs).pipe(
      mergeMap((at) => [
        ...this.events(),
        ...(at % 2 === 1 ? [this.statusFrame(this.load.take(), at % 6 === 5)] : []),
      ]),
      map((frame) => JSON.stringify(frame)),
      share(),
    );
  }

  /** Starts with a status, then all subscribers get the same frames. Never completes. */
  readonly frame$: Observable<string> = defer(() => {
    this.subscribers += 1;
    if (this.subscribers === 1) this.load.take();
    return this.shared$.pipe(
      startWith(JSON.stringify(this.statusFrame(noLoad, true))),
      finalize(() => {
        this.subscribers -= 1;
        if (this.subscribers === 0) this.reset();
      }),
    );
  });

  onAction(action: Action<Batch>): void {
    if (this.subscribers === 0) return;
    switch (action.type) {
      case 'sendMessage':
        return this.onSend([action.to], action.message);
      case 'broadcastMessage':
        return this.onSend(action.to, action.message);
      case 'installSnapshot': {
        const { term, snapshot } = action;
        const { index } = snapshot.position;
        const summary = { kind: 'snapshot', term, round: 0, entries: 0, index } as const;
        return this.messages.add('sent', this.now(), [action.to], summary);
      }
      case 'roleChanged': {
        const { role, currentTerm: term, leaderId: leader } = action;
        if (this.roles.length === maxRoles) this.omittedRoles += 1;
        else this.roles.push({ type: 'role', at: this.now(), role, term, leader });
        return;
      }
      case 'committed':
        this.commit = { at: this.now(), index: action.commitIndex };
        return;
      default:
        return;
    }
  }

  onInput(input: Input<Batch>): void {
    if (this.subscribers === 0) return;
    if (input.type === 'received') {
      const { message } = input;
      this.messages.add('received', this.now(), [message.from], summaryOf(message));
    } else if (input.type === 'snapshotReceived') {
      const { from, term, snapshot } = input;
      const { index } = snapshot.position;
      const summary = { kind: 'snapshot', term, round: 0, entries: 0, index } as const;
      this.messages.add('received', this.now(), [from], summary);
    }
  }

  /** A client had an answer after this time. */
  onAnswered(elapsedMs: number, isFailed: boolean): void {
    if (this.subscribers > 0) this.load.add(elapsedMs, isFailed);
  }

  private onSend(to: readonly NodeId[], message: Message<Batch>): void {
    this.messages.add('sent', this.now(), to, summaryOf(message));
  }

  private statusFrame(load: Load, hasFigures: boolean): StatusFrame {
    const { isApp } = this.options;
    const procedures = hasFigures ? this.options.procedures?.() : undefined;
    const { status, config, log, peers } = this.options.report();
    const { id: node, cluster, pid, role, term, leader, ...rest } = status;
    const { commit, applied, keys, members, paused, writeMs, notice, health, history } = rest;
    return {
      type: 'status',
      ...abilities,
      at: this.now(),
      node,
      cluster,
      pid,
      role,
      term,
      leader,
      ...(isApp && { isApp, isHeld: status.isHeld === true, ...appAbilities }),
      ...(procedures && { procedures: busiest(procedures) }),
      ...(status.triggers && { triggers: status.triggers }),
      ...(keys !== undefined && { keys }),
      commit,
      applied,
      members,
      config,
      log: log ?? emptyLog,
      paused,
      writeMs,
      activePeers: status.activePeers,
      timesDeposed: status.timesDeposed,
      peers,
      load,
      notice,
      health,
      history,
    };
  }

  private *events(): Iterable<EventsFrame> {
    const { events, omitted } = this.messages.take();
    const { commit, roles, omittedRoles } = this;
    const commits: DashboardEvent[] = commit === null ? [] : [{ type: 'commit', ...commit }];
    this.commit = null;
    this.roles = [];
    this.omittedRoles = 0;
    const all = [...roles, ...commits, ...events];
    if (all.length === 0) return;
    yield { type: 'events', at: this.now(), events: all, omitted: omitted + omittedRoles };
  }

  private reset(): void {
    this.messages.take();
    this.commit = null;
    this.roles = [];
    this.omittedRoles = 0;
  }
}

function busiest(procedures: readonly ProcedureFigures[]): ProcedureFigures[] {
  return procedures
    .filter(({ total, subscribers }) => total.calls + (subscribers ?? 0) > 0)
    .sort((a, b) => b.total.totalMs - a.total.totalMs)
    .slice(0, maxProcedures);
}

/** Monotonic. Its start is the time of the system clock when the process started. */
function clockMs(): number {
  return Math.round((performance.timeOrigin + performance.now()) * 10) / 10;
}
