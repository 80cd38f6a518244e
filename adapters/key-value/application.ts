/**
 * The key-value store as a replicated application (§2): keys and values are bytes.
 *
 * The map is changed in place, because a copy for each command would cost in proportion to the
 * store. So all bytes that enter or leave it are copied.
 */
import type { Receiver } from '../clock/virtual-time.js';
import { NotApplied } from '../errors.js';
import type { Application, Applied, NodeView, Pieces } from '../replica/application.js';
import { budgetNotice, fits, fullError } from '../replica/state/budget.js';
import type { Command } from './commands.js';
import { decodeCommand, validateEncoded } from './commands.js';
import type { Result } from './protocol.js';
import { SnapshotMap } from './snapshot-map.js';
import { sumOfChecksums, readSnapshot, snapshotPieces } from './snapshot-pieces.js';
import { decodeWatch, encodeValue, encodeWatchAnswer, results } from './protocol.js';
import { watchKeys } from './watch.js';

/** The memory that a key takes in addition to its bytes and those of its value. */
const bytesPerKey = 32;

const applied = Object.fromEntries(
  results.map((result, code) => [
    result,
    { result: Uint8Array.of(code), isChanged: result === 'done' },
  ]),
) as Record<Result, Applied>;

export class KeyValueApplication implements Application {
  /** Null while a snapshot is being loaded. */
  private map: SnapshotMap | null = new SnapshotMap();
  /** The quota and the status use these numbers while a snapshot is being loaded. */
  private dropped = { size: 0, bytes: 0 };

  /** `maxBytes`: the limit of the state. */
  constructor(
    readonly maxBytes = Infinity,
    readonly warn: (text: string) => void = () => undefined,
  ) {}

  /** Throws a NotApplied while a snapshot is being loaded. */
  get values(): SnapshotMap {
    if (this.map === null) throw new NotApplied('this node is loading a snapshot');
    return this.map;
  }

  get keys(): number {
    return (this.map ?? this.dropped).size;
  }

  /** An estimate of the memory that the keys and values take. */
  get bytes(): number {
    return (this.map ?? this.dropped).bytes + this.keys * bytesPerKey;
  }

  get notice(): string | undefined {
    return budgetNotice(this, 'delete keys, or raise --max-state');
  }

  admit<T>(bytes: Uint8Array, receiver: Receiver<T>): Receiver<T> | null {
    // The length of the command is an upper bound for that of its key and value.
    if (fits(this, bytes.length + bytesPerKey)) return receiver;
    if (decodeCommand(bytes).type === 'delete') return receiver;
    const advice = 'Delete keys, or start the nodes with a higher --max-state';
    receiver.reject(fullError(this, 'the store', advice));
    return null;
  }

  apply(bytes: Uint8Array): Applied {
    return applied[this.change(decodeCommand(bytes))];
  }

  change(command: Command): Result {
    const { key, condition } = command;
    if (condition !== null && !holds(condition, this.get(key))) return 'conflict';
    if (command.type === 'delete') return this.values.delete(key) ? 'done' : 'missing';
    this.values.set(key, command.value);
    return 'done';
  }

  /** The value is valid until the next change. */
  get(key: Uint8Array): Uint8Array | undefined {
    return this.values.get(key);
  }

  /** The value of a key. */
  query(key: Uint8Array): Uint8Array {
    return encodeValue(this.get(key));
  }

  /** The changes of keys, as `watchKeys` answers. */
  async *subscribe(
    query: Uint8Array,
    node: NodeView,
    signal: AbortSignal,
  ): AsyncGenerator<Uint8Array> {
    const answers = watchKeys(decodeWatch(query), () => this.map, node, signal);
    for await (const answer of answers) yield encodeWatchAnswer(answer);
  }

  describe(bytes: Uint8Array): string {
    const command = decodeCommand(bytes);
    const parts = command.type === 'put' ? [command.key, command.value] : [command.key];
    const texts = parts.map((part) => JSON.stringify(Buffer.from(part).toString()));
    return [command.type, ...texts].join(' ');
  }

  validate(bytes: Uint8Array): string | null {
    return validateEncoded(bytes);
  }

  snapshot(reuseBuffer = false): Iterable<Uint8Array> {
    return snapshotPieces(this.values, reuseBuffer);
  }

  checksums(): Iterable<number> {
    return sumOfChecksums(this.values);
  }

  /** Drops the old keys first, to save memory. A running watch or backup may still hold them. */
  async restore(pieces: Pieces): Promise<() => void> {
    const { size, bytes } = this.map ?? this.dropped;
    this.dropped = { size, bytes };
    this.map = null;
    const values = await readSnapshot(pieces);
    return () => (this.map = values);
  }
}

/** Without a condition, deleting an absent key is `missing`; with one it is a conflict. */
function holds(condition: 'absent' | Uint8Array, current: Uint8Array | undefined): boolean {
  if (condition === 'absent') return current === undefined;
  return current !== undefined && Buffer.compare(current, condition) === 0;
}
