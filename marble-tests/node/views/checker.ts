/**
 * Checks the frames that dashboards receive: each connection gets them complete and in order, all
 * connections to one process get the same, and together they never contradict Raft.
 */
import { createHash } from 'node:crypto';
import type {
  AnswerFrame,
  EventsFrame,
  DashboardEvent,
  DashboardFrame,
  StatusFrame,
} from '../../../adapters/node/server/dashboard/protocol.js';
import { frameOf } from './frame.js';
import { checkStatus } from './status-faults.js';
import { placeOf, ProcessFrames } from './process-frames.js';
import { Agreement } from './agreement.js';

/** Close codes that a node or the network may cause: RFC 6455 §7.4.1. */
const expectedCloseCodes = new Set([1000, 1001, 1005, 1006]);
const tooSlowCode = 1013;

export class DashboardChecker {
  private readonly violations = new Set<string>();
  private readonly agreement = new Agreement((text) => this.violations.add(text));
  private readonly processes = new Map<string, ProcessFrames>();
  private readonly connections: DashboardConnection[] = [];
  readonly counts = { frames: 0, answers: 0, different: 0, tooSlow: 0 };

  /** Adds a connection. `onNew` receives the frames that no other one has received before. */
  addConnection(
    user: string,
    onNew: (text: string) => void = () => undefined,
  ): DashboardConnection {
    const connection = new DashboardConnection(
      `${user} ${this.connections.length + 1}`,
      this,
      onNew,
    );
    this.connections.push(connection);
    return connection;
  }

  get connectionCount(): number {
    return this.connections.length;
  }

  reportViolation(text: string): void {
    this.violations.add(text);
  }

  /** Whether the frame is new. A frame for all dashboards must be the same for each. */
  addFrame(
    frame: StatusFrame | EventsFrame,
    name: string,
    isFirst: boolean,
    text: string,
  ): boolean {
    const digest = createHash('sha1').update(text).digest('base64');
    const frameName = `${frame.type} at ${frame.at} of ${name}`;
    const key = isFirst ? `${frameName}, ${digest}` : frameName;
    this.agreement.set(`the ${key}`, digest);
    const process = this.process(name);
    if (!process.isNew(key)) return false;
    this.counts.different += 1;
    process.add(frame);
    if (frame.type === 'status') this.agreement.onStatus(frame);
    return true;
  }

  onEvent(node: string, event: DashboardEvent): void {
    this.agreement.onEvent(node, event);
  }

  /** All violations. Call it when all connections have ended. */
  check(): readonly string[] {
    for (const { name, process, places } of this.connections) {
      if (process !== null) this.process(process).addConnection(name, places);
    }
    for (const process of this.processes.values()) {
      for (const fault of process.check()) this.reportViolation(fault);
    }
    return [...this.violations];
  }

  private process(name: string): ProcessFrames {
    const known = this.processes.get(name) ?? new ProcessFrames(name);
    this.processes.set(name, known);
    return known;
  }
}

/** The frames of one connection, in order. */
export class DashboardConnection {
  readonly places: number[] = [];
  process: string | null = null;
  private node = '';
  private last = -1;
  private eventsAt = 0;
  /** The role that the next status must have, by the last status and the events since. */
  private role: string | null = null;
  /** The ids of pending requests. */
  private readonly pending = new Set<number>();

  constructor(
    readonly name: string,
    private readonly checker: DashboardChecker,
    private readonly onNew: (text: string) => void,
  ) {}

  onRequest(id: number): void {
    this.pending.add(id);
  }

  onFrame(text: string): void {
    this.checker.counts.frames += 1;
    let frame: DashboardFrame;
    try {
      frame = frameOf(text);
    } catch (error) {
      return this.reportViolation(`invalid frame, ${String(error)}: ${text.slice(0, 200)}`);
    }
    if (frame.type === 'answer') return this.onAnswer(frame);
    const isFirst = this.process === null;
    if (isFirst && frame.type !== 'status')
      return this.reportViolation('events before the first status');
    if (frame.type === 'status') this.onProcess(frame);
    const place = placeOf(frame);
    if (place <= this.last) this.reportViolation(`a frame of ${frame.at} after a later one`);
    // The first status is only for this connection: events of the same time may follow it.
    this.last = isFirst ? place - 2 : place;
    if (!isFirst) this.places.push(place);
    const isNew = this.checker.addFrame(frame, this.process ?? '', isFirst, text);
    if (isNew) this.onNew(text);
    if (frame.type === 'events') this.onEvents(frame, isNew);
    else this.onStatus(frame, isNew);
  }

  /** The connection was closed with this code and reason. */
  onClose(code: number, reason: string): void {
    if (code === tooSlowCode && reason.includes('reads too slowly'))
      this.checker.counts.tooSlow += 1;
    else if (!expectedCloseCodes.has(code)) this.reportViolation(`closed with ${code} ${reason}`);
  }

  private onProcess({ node, cluster, pid }: StatusFrame): void {
    const name = `${node} (${cluster}, process ${pid})`;
    if (this.process !== null && this.process !== name)
      this.reportViolation(`${this.process} and ${name}`);
    this.process = name;
    this.node = node;
  }

  private onStatus(status: StatusFrame, isNew: boolean): void {
    const { role, term, leader } = status;
    const description = `${role} of term ${term}, led by ${leader}`;
    if (this.role !== null && this.role !== description)
      this.reportViolation(`${description}, after ${this.role}`);
    this.role = description;
    if (isNew)
      for (const each of checkStatus(status)) this.reportViolation(`${each}, at ${status.at}`);
  }

  private onEvents({ at, events, omitted }: EventsFrame, isNew: boolean): void {
    for (const event of events) {
      if (event.at < this.eventsAt || event.at > at) {
        this.reportViolation(
          `an event of ${event.at} in the frame of ${at}, after ${this.eventsAt}`,
        );
      }
      if (isNew) this.checker.onEvent(this.node, event);
      if (event.type !== 'role') continue;
      this.role = `${event.role} of term ${event.term}, led by ${event.leader}`;
    }
    if (omitted > 0) this.role = null;
    this.eventsAt = at;
  }

  private onAnswer({ id }: AnswerFrame): void {
    this.checker.counts.answers += 1;
    if (!this.pending.delete(id)) this.reportViolation(`an answer to ${id}, which is not pending`);
  }

  private reportViolation(text: string): void {
    this.checker.reportViolation(`${this.name} from ${this.process}: ${text}`);
  }
}
