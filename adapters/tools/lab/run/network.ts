/** The network of the lab: each message takes 9 to 18 ms, and a cut link loses it. */
import type { Message, Snapshot } from '../../../../lib/index.js';
import type { VirtualTime } from '../../testing/simulation/node-time.js';
import type { MessageSummary } from '../../../node/views/internal.js';
import { summaryOf } from '../../../node/views/internal.js';
import type { SentMessage } from './history.js';
import type { LabInput, LabNode } from './node.js';
import { linkOf, writeOf } from './plan.js';

const latencyMs = { least: 9, jitter: 9 };
/** How much longer a snapshot takes. */
const snapshotFactor = 4;

interface Route {
  readonly link: string;
  /** When the last message arrives: links keep their order. */
  lastAt: number;
  readonly receiver: LabNode | undefined;
  readonly random: () => number;
  /** Of the last message. Heartbeats share one, which saves garbage collections. */
  summary: MessageSummary | null;
}

export class LabNetwork {
  readonly messages: SentMessage[] = [];
  readonly cut = new Set<string>();
  /** By sender and receiver. Building a key for each message would be the slowest part of a run. */
  private readonly routes = new Map<string, Map<string, Route>>();
  private readonly transfers = new Set<string>();

  constructor(
    private readonly nodes: ReadonlyMap<string, LabNode>,
    private readonly time: VirtualTime,
    /** The result returns a number from 0 to 1, for a message that is sent now. */
    private readonly random: (from: string, to: string) => () => number,
  ) {}

  send(from: string, to: string, message: Message<string>): void {
    this.transmit(from, to, message, 1, { type: 'received', message });
  }

  sendSnapshot(from: string, to: string, term: number, snapshot: Snapshot<string>): void {
    const transfer = `${from} ${to}`;
    if (this.transfers.has(transfer)) return;
    this.transfers.add(transfer);
    const input = { type: 'snapshotReceived', from, term, snapshot } as const;
    const delayMs = this.transmit(
      from,
      to,
      { type: 'snapshot', from, term },
      snapshotFactor,
      input,
    );
    this.time.after(delayMs, () => {
      this.transfers.delete(transfer);
      this.nodes.get(from)?.handle({ type: 'snapshotSent', to });
    });
  }

  private transmit(
    from: string,
    to: string,
    message: NonNullable<SentMessage['message']>,
    factor: number,
    input: LabInput,
  ): number {
    const { now } = this.time;
    const route = this.routes.get(from)?.get(to) ?? this.addRoute(from, to);
    const delayMs = factor * (latencyMs.least + latencyMs.jitter * route.random());
    const arrivesAt = Math.max(now + delayMs, route.lastAt);
    route.lastAt = arrivesAt;
    const { link, receiver } = route;
    const job = this.time.after(arrivesAt - now, () => {
      sent.isLost ||= this.cut.has(link) || receiver?.isUp !== true;
      if (!sent.isLost) receiver?.handle(input);
    });
    const isLost = this.cut.has(link);
    const summary = (route.summary = shared(route.summary, summaryOf(message)));
    const command =
      message.type === 'appendEntriesCall' ? message.entries.commands?.[0] : undefined;
    const value = command && writeOf(command).value;
    const sent = { from, to, sentAt: now, arrivesAt: job.at, isLost, summary, value };
    this.messages.push(sent);
    return arrivesAt - now;
  }

  private addRoute(from: string, to: string): Route {
    const [link, receiver] = [linkOf(from, to), this.nodes.get(to)];
    const route = { link, receiver, random: this.random(from, to), lastAt: 0, summary: null };
    this.routes.set(from, new Map(this.routes.get(from)).set(to, route));
    return route;
  }
}

function shared(last: MessageSummary | null, next: MessageSummary): MessageSummary {
  return last?.kind === next.kind && last.term === next.term && last.index === next.index
    ? last
    : next;
}
