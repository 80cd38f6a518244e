/**
 * Ends one of two runs that have the same id on a shared channel. A run asks for such a twin when
 * it gets the channel, and when it sees another frame with its id. Both then exchange their ranks,
 * and the lower one ends.
 *
 *     newer   -q---#      q: question; #: ConfigError
 *     older   ---a------  a: answer, with its rank
 *
 * Only an answer to the run itself ends it. So an echo and the frames of an ended run have no
 * effect. Questions and answers are messages to the own id, which all other nodes ignore.
 */
import * as v from 'valibot';
import { lastPosition } from '../../../lib/entries.js';
import type { Message } from '../../../lib/message.js';
import type { LogPosition } from '../../../lib/position.js';
import { comparePositions, origin } from '../../../lib/position.js';
import { pack, unpackList } from '../../codec/message-pack.js';
import { newRunId, runsTwice } from '../runs.js';
import type { Frame } from './frames.js';
import { natural } from './frames.js';
import type { Channel, ChannelSettings } from './options.js';
import type { ChannelSender } from './outgoing.js';

/**
 * The run with the more up-to-date log goes on, because a leader may have counted its entries.
 * With equal logs, the older one does. Ages need no common clock.
 */
type Rank = readonly [term: number, index: number, ageMs: number];

/** A question has the sender's run. An answer adds the receiver's run and the sender's rank. */
const noteSchema = v.union([
  v.strictTuple([natural]),
  v.strictTuple([natural, natural, v.strictTuple([natural, natural, natural])]),
]);
type Note = v.InferOutput<typeof noteSchema>;

/** Each restart of a twin is another run. Beyond this number, the first is dropped. */
const maxTwins = 64;

export class TwinCheck {
  private readonly run = newRunId();
  private readonly startedAt: number;
  /** The end of the log, as far as this run's messages have shown it. */
  private position: LogPosition = origin;
  private question: { readonly at: number; readonly rank: Rank } | null = null;
  /** The rank of this run towards each twin. It is fixed, so that both compare the same two. */
  private readonly ranks = new Map<number, Rank>();

  constructor(
    private readonly sender: Pick<ChannelSender, 'post'>,
    private readonly settings: ChannelSettings<unknown, unknown>,
  ) {
    this.startedAt = settings.scheduler.now();
  }

  onSent(message: Message): void {
    const shown = shownPosition(message);
    if (comparePositions(shown, this.position) > 0) this.position = shown;
  }

  ask(channel: Channel): void {
    this.question = { at: this.settings.scheduler.now(), rank: this.rank };
    this.post(channel, [this.run]);
  }

  /** Handles a frame with this node's id. Returns the error if this run must end. */
  onFrame(channel: Channel, frame: Frame): Error | null {
    const { id, probeMs, handshakeTimeoutMs } = this.settings;
    const note = noteOf(frame);
    if (note === null) {
      if (this.questionWithin(probeMs.minimum) === null) this.ask(channel);
      return null;
    }
    const [twin, receiver = this.run, theirs] = note;
    if (twin === this.run || receiver !== this.run) return null;
    // Entries that arrived while the question was under way must not outrank the running node.
    const asked = theirs && this.questionWithin(handshakeTimeoutMs);
    const ours = this.rankTowards(twin, asked ?? this.rank);
    if (theirs && isLower([...ours, this.run], [...theirs, twin])) return runsTwice(id);
    this.post(channel, [this.run, twin, [...ours]]);
    return null;
  }

  private get rank(): Rank {
    const ageMs = Math.max(0, Math.floor(this.settings.scheduler.now() - this.startedAt));
    return [this.position.term, this.position.index, ageMs];
  }

  /** The rank at the last question, if that is not older than `ms`. */
  private questionWithin(ms: number): Rank | null {
    const { question, settings } = this;
    return question && Math.abs(settings.scheduler.now() - question.at) < ms ? question.rank : null;
  }

  private rankTowards(twin: number, first: Rank): Rank {
    const { ranks } = this;
    const rank = ranks.get(twin) ?? first;
    const [oldest = twin] = ranks.set(twin, rank).keys();
    if (ranks.size > maxTwins) ranks.delete(oldest);
    return rank;
  }

  private post(channel: Channel, note: Note): void {
    const bytes = pack(note);
    this.sender.post(channel, [this.settings.id], { type: 'message', bytes, ask: null });
  }
}

function shownPosition(message: Message): LogPosition {
  if (message.type === 'appendEntriesCall') return lastPosition(message.entries);
  if (message.type === 'appendEntriesReply' && message.refused) return origin;
  return 'lastPosition' in message ? message.lastPosition : origin;
}

function noteOf(frame: Frame): Note | null {
  if (frame.type !== 'message' || !frame.to.includes(frame.from)) return null;
  try {
    return v.parse(noteSchema, unpackList(frame.bytes));
  } catch {
    return null;
  }
}

function isLower(ours: readonly number[], theirs: readonly number[]): boolean {
  const differences = ours.map((each, at) => each - (theirs[at] ?? 0));
  return (differences.find((difference) => difference !== 0) ?? 0) < 0;
}
