/** Reads the lines of traces, and finds the messages in them. */
import type {
  AppendEntriesCall,
  ClusterConfig,
  LogEntry,
  LogPosition,
  Message,
  Role,
} from '../../../lib/index.js';
import { entriesOf } from '../../../lib/index.js';
import { summaryOf } from '../../node/views/internal.js';
import type { SentMessage } from './run/history.js';

export interface TracedEntries {
  readonly after: LogPosition;
  readonly list: readonly (readonly [term: number, content: string | ClusterConfig | null])[];
}

type TracedMessage =
  | Exclude<Message<string>, AppendEntriesCall<string>>
  | (Omit<AppendEntriesCall<string>, 'entries'> & { readonly entries: TracedEntries });

/** The fields that a run needs. `adapters/trace/trace.ts` describes the format. */
export interface TraceLine {
  readonly at: number;
  readonly node: string;
  readonly event: string;
  readonly role: Role;
  readonly term: number;
  readonly commit: number;
  readonly last: LogPosition;
  readonly config: ClusterConfig;
  readonly message?: TracedMessage;
  readonly to?: string | readonly string[];
  readonly from?: string;
  readonly leaderTerm?: number;
  readonly leader?: string | null;
  readonly entries?: TracedEntries | null;
  readonly snapshot?: { readonly position: LogPosition } | null;
  readonly sequence?: number;
  /** Only on the start of a node that has lost its disk. */
  readonly lost?: LogPosition;
}

/** How long a lost message is drawn. */
const lostMs = 20;

/** Returns an empty list for an incomplete line, as at the ends of a file that was cut. */
export function partsOf(line: string): TraceLine[] {
  try {
    const parsed = JSON.parse(line) as TraceLine;
    return typeof parsed.at === 'number' && 'node' in parsed && 'config' in parsed ? [parsed] : [];
  } catch {
    return [];
  }
}

/** Leaves out an earlier cluster, whose nodes wrote to the same files. */
export function ofLastCluster(lines: readonly TraceLine[]): readonly TraceLine[] {
  const begins = new Map<string, number>();
  lines.forEach(({ event, node, term, lost }, place) => {
    if (event === 'start' && term === 0 && lost === undefined) begins.set(node, place);
  });
  return lines.filter(({ node }, place) => place >= (begins.get(node) ?? 0));
}

/** Joins what one node has sent with what another has received. */
export function messagesOf(lines: readonly TraceLine[], recordedAt: number): SentMessage[] {
  const arrivals = new Map<string, number[]>();
  for (const line of lines) {
    if (!line.event.startsWith('receive')) continue;
    const key = `${line.node} ${keyOf(line)}`;
    const times = arrivals.get(key) ?? [];
    times.push(line.at - recordedAt);
    arrivals.set(key, times);
  }
  // Only a node whose trace has begun, and goes on, shows whether a message has reached it.
  const begun = new Set<string>();
  const ends = new Map(lines.map(({ node, at }) => [node, at]));
  const messages = lines.flatMap((line) => {
    begun.add(line.node);
    if (!line.event.startsWith('send') || line.at < recordedAt) return [];
    const [from, sentAt, key] = [line.node, line.at - recordedAt, keyOf(line)];
    const message = messageOf(line);
    const summary = summaryOf(message);
    const to = [line.to ?? []].flat().filter((id) => {
      return begun.has(id) && line.at + lostMs <= (ends.get(id) ?? 0);
    });
    return to.map((id): SentMessage => {
      const arrival = arrivals.get(`${id} ${key}`)?.shift();
      const arrivesAt = Math.max(sentAt + 0.1, arrival ?? sentAt + lostMs);
      return { from, to: id, sentAt, arrivesAt, isLost: arrival === undefined, message, summary };
    });
  });
  return withoutReplacedCalls(messages);
}

/**
 * A leader does not send a call that has only a commit index if the next call follows soon: see
 * `batchCommitNotifications`. The network has not lost such a call.
 */
function withoutReplacedCalls(messages: readonly SentMessage[]): SentMessage[] {
  const missingByLink = new Map<string, SentMessage>();
  const replaced = new Set<SentMessage>();
  for (const sent of messages) {
    if (sent.message?.type !== 'appendEntriesCall') continue;
    const link = `${sent.from} ${sent.to}`;
    const missing = missingByLink.get(link);
    if (missing !== undefined && sent.sentAt < missing.arrivesAt) replaced.add(missing);
    if (sent.isLost && sent.message.entries.length === 0) missingByLink.set(link, sent);
  }
  return messages.filter((sent) => !replaced.has(sent));
}

/** Equal for the sender and the receiver of a message. */
function keyOf({ node, from = node, leaderTerm, message }: TraceLine): string {
  return message === undefined ? `snapshot ${from} ${leaderTerm}` : JSON.stringify(message);
}

function messageOf({
  node,
  leaderTerm = 0,
  message,
}: TraceLine): NonNullable<SentMessage['message']> {
  if (message === undefined) return { type: 'snapshot', from: node, term: leaderTerm };
  if (message.type !== 'appendEntriesCall') return message;
  const { after, list } = message.entries;
  const entries = list.map(([term, content]): LogEntry<string> => {
    if (content === null) return { type: 'term', term };
    if (typeof content === 'string') return { type: 'command', command: content };
    return { type: 'config', config: content };
  });
  return { ...message, entries: entriesOf(after, entries) };
}
