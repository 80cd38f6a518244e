/** Checks that a user's codec gives back what it got. */
import { ConfigError } from '../../lib/config.js';
import type { Rules } from './difference.js';
import { differenceOf } from './difference.js';
import { decodeApart, isTrustedCodec } from './isolation.js';
import { addsMethods, classOf, kindOf } from './plain-command.js';
import type { Codec } from './values.js';
import { encodeBriefly } from './values.js';

/**
 * For a command that all nodes decode, the leader too. It may gain fields or a class, and lose
 * undefined fields, the sign of a zero, and a class without methods.
 */
export const nothingLost: Rules = {
  keys: 'mayBeAdded',
  judge: (one, other) => {
    if (one === other) return true;
    if (!isObject(one) || !isObject(other) || one.constructor === other.constructor) return;
    const isKept = classOf(one) === classOf(other) || isInstance(other, one);
    return isKept || !addsMethods(one) ? undefined : false;
  },
};

/** For a command that some nodes get as it is, and others decoded. */
export const sameKinds: Rules = {
  judge: (one, other) => {
    if (!isObject(one) || !isObject(other)) return;
    if (Object.getPrototypeOf(one) === Object.getPrototypeOf(other)) return;
    return kindOf(one) === kindOf(other) ? undefined : false;
  },
};

const exactly: Rules = { ...sameKinds, keys: 'inOrder' };

/** Returns the path and the kind of a value that has changed, or null. */
export function changeOfCommand(command: unknown, decoded: unknown, rules: Rules): string | null {
  const difference = differenceOf(command, decoded, rules);
  if (difference === null) return null;
  const [path, one, other] = [difference.path, kindOf(difference.one), kindOf(difference.other)];
  if (one !== other) return `command${path} is ${one}, but comes back as ${other}`;
  if (one === 'undefined') return `command${path} is undefined, and only one side has that field`;
  const how = one === 'an object' ? 'reordered' : 'changed';
  return `command${path} is ${one} that comes back ${how}`;
}

/** The same for the commands of a batch. `spare`: how many more may come back. */
export function changeOfCommands(
  commands: readonly unknown[],
  decoded: readonly unknown[],
  rules: Rules,
  spare = 0,
): string | null {
  if (decoded.length < commands.length || decoded.length > commands.length + spare) {
    return `a batch of length ${commands.length} comes back with length ${decoded.length}`;
  }
  for (let at = 0; at < commands.length; at += 1) {
    const change = changeOfCommand(commands[at], decoded[at], rules);
    if (change !== null) return change;
  }
  return null;
}

type Unpack<Batch> = (batch: Batch) => readonly unknown[];

/** The same for a batch that some nodes unpack as it is, and others decoded. */
export function changeOfBatch<Batch>(
  batch: Batch,
  decoded: Batch,
  unpack: Unpack<Batch>,
): string | null {
  if (differenceOf(batch, decoded, exactly) === null) return null;
  return changeOfCommands(unpack(batch), unpack(decoded), exactly);
}

/** A batch that a state machine of this process has packed. */
export interface NewBatch {
  readonly unpack: Unpack<never>;
  /** The codecs of rxraft give it back as it is. */
  readonly isPlain: boolean;
  /** The codecs that are known to give it back. */
  readonly checkedBy: readonly object[];
  /** `requireSameBatch`. Only the bundle of a `stateMachine` needs it. */
  readonly verify: typeof requireSameBatch;
}

/** As a base class, it lets the subclass add its private fields to an existing object. */
const Existing = function (target: object): object {
  return target;
} as unknown as new (target: object) => object;

/** Keeps the note in a private field of the batch. A WeakMap costs a microsecond more for each. */
class NotedBatch extends Existing {
  #note: NewBatch | undefined;

  static set(batch: object, note: NewBatch): void {
    if (#note in batch) batch.#note = note;
    else if (Object.isExtensible(batch)) new NotedBatch(batch).#note = note;
    else frozenBatches.set(batch, note);
  }

  static get(batch: object): NewBatch | undefined {
    return #note in batch ? batch.#note : frozenBatches.get(batch);
  }
}

const frozenBatches = /* @__PURE__ */ new WeakMap<object, NewBatch>();

/** A text has no identity, so the latest ones are kept, in two generations. */
let [newTexts, olderTexts] = [new Map<unknown, NewBatch>(), new Map<unknown, NewBatch>()];
let newTextBytes = 0;
const maxTextBytes = 4 << 20;

/** From now on, `encodeBatch` checks this batch. It checks no other, such as a peer's. */
export function noteNewBatch(batch: unknown, note: NewBatch): void {
  if (isObject(batch)) return NotedBatch.set(batch, note);
  if (newTextBytes > maxTextBytes) {
    olderTexts = newTexts;
    newTexts = new Map();
    newTextBytes = 0;
  }
  newTexts.set(batch, note);
  newTextBytes += 64 + (typeof batch === 'string' ? batch.length : 0);
}

/**
 * Encodes the data of an entry. Throws a ConfigError if it is a new batch, from which another node
 * would get other commands than the leader.
 */
export function encodeBatch<C>(codec: Codec<C>, batch: C): Uint8Array {
  const bytes = encodeBriefly(codec, batch);
  const note = uncheckedNote(codec, batch);
  note?.verify(codec, batch, bytes, note);
  return bytes;
}

/** Throws the ConfigError of `encodeBatch`. */
export function requireSameBatch<C>(
  codec: Codec<C>,
  batch: C,
  bytes: Uint8Array,
  note: NewBatch,
): void {
  let change: string | null;
  try {
    change = changeOfBatch(batch, decodeApart(codec, bytes), note.unpack as Unpack<C>);
  } catch (error) {
    change = `it can't decode what it has encoded (${String(error)})`;
  }
  if (change !== null) {
    const text =
      `this codec would give other nodes another command than the leader has: ${change}. Use ` +
      'valueCodec(), or give the codec to stateMachine as pack and unpack, and use byteCodec here';
    throw new ConfigError('commands', text);
  }
  noteNewBatch(batch, { ...note, checkedBy: [...note.checkedBy, codec] });
}

/** Null: the batch needs no check with this codec, so any encoder will do. */
export function uncheckedNote<C>(codec: Codec<C>, batch: C): NewBatch | null {
  const note = isObject(batch)
    ? NotedBatch.get(batch)
    : (newTexts.get(batch) ?? olderTexts.get(batch));
  if (!note || (note.isPlain && isTrustedCodec(codec))) return null;
  return note.checkedBy.includes(codec) ? null : note;
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}

/** Whether `value` is of the class of `example`, or of a subclass. */
function isInstance(value: object, example: object): boolean {
  const prototype = Object.getPrototypeOf(example) as object | null;
  return prototype !== null && Object.prototype.isPrototypeOf.call(prototype, value);
}
