/**
 * Log entries and snapshots as bytes. They carry no version and no checksum: the frame or the
 * record around them does.
 */
import type { ClusterConfig } from '../../lib/cluster-config.js';
import { validateConfig } from '../../lib/cluster-config.js';
import type { LogEntries } from '../../lib/entries.js';
import type { LogPosition } from '../../lib/position.js';
import type { Snapshot } from '../../lib/snapshot.js';
import { decodeApart, encodeApart } from './isolation.js';
import { DecodeError, pack, unpackList } from './message-pack.js';
import { encodeBatch } from './round-trip.js';
import type { Codec } from './values.js';

export function packEntries<C>(entries: LogEntries<C>, commands: Codec<C>): Uint8Array {
  return pack(fieldsOfEntries(entries, commands));
}

/** What `packEntries` packs. Throws a RangeError for invalid entries. */
export function fieldsOfEntries<C>(entries: LogEntries<C>, commands: Codec<C>): readonly unknown[] {
  const fault = validateEntries(entries);
  if (fault !== null) throw new RangeError(`the entries can't be packed: ${fault}`);
  const { prevPosition, length, terms, configs } = entries;
  const column = entries.commands?.map((command) =>
    command === undefined ? null : encodeBatch(commands, command),
  );
  return [
    prevPosition.term,
    prevPosition.index,
    length,
    terms.flatMap((run) => [run.index, run.term]),
    configs.flatMap(({ index, config }) => [index, ...listsOf(config)]),
    column ?? null,
  ];
}

/** Throws a DecodeError if the bytes are not a valid range of a log. */
export function unpackEntries<C>(bytes: Uint8Array, commands: Codec<C>): LogEntries<C> {
  return entriesOfFields(unpackList(bytes), commands);
}

/** The inverse of `fieldsOfEntries`. Throws as `unpackEntries` does. */
export function entriesOfFields<C>(fields: readonly unknown[], commands: Codec<C>): LogEntries<C> {
  const [term, index, length, runs, configs, column] = fieldsOf(fields, 6);
  const slots = column === null ? null : listOf(column).map((slot) => commandOf(slot, commands));
  const entries: LogEntries<C> = {
    prevPosition: positionOf(term, index),
    length: naturalOf(length),
    terms: chunksOf(runs, 2).map(([first, term]) => positionOf(term, first)),
    configs: chunksOf(configs, 4).map(([at, ...lists]) => ({
      index: naturalOf(at),
      config: configOf(lists),
    })),
    commands: slots?.some((command) => command !== undefined) ? slots : null,
  };
  const isShort = slots !== null && slots.length !== entries.length;
  const fault = isShort ? wrongColumn : validateEntries(entries);
  if (fault !== null) throw new DecodeError(`invalid entries: ${fault}`);
  return entries;
}

export function packSnapshot<S>(snapshot: Snapshot<S>, data: Codec<S>): Uint8Array {
  const { position, config } = snapshot;
  const fault = validateConfig(config);
  if (fault !== null) throw new RangeError(`the snapshot can't be packed: ${fault}`);
  const bytes = encodeApart(data, snapshot.data);
  return pack([position.term, position.index, ...listsOf(config), bytes]);
}

/** Throws a DecodeError if the bytes are not a valid snapshot. */
export function unpackSnapshot<S>(bytes: Uint8Array, data: Codec<S>): Snapshot<S> {
  const [term, index, voters, newVoters, nonVoters, encoded] = fieldsOf(unpackList(bytes), 6);
  const config = configOf([voters, newVoters, nonVoters]);
  const fault = validateConfig(config);
  if (fault !== null) throw new DecodeError(`invalid snapshot: ${fault}`);
  return { position: positionOf(term, index), config, data: decodeWith(data, encoded) };
}

const wrongColumn = 'the number of commands differs from the number of entries';

/** Returns what is wrong, or null. Takes time for terms and configurations, not for commands. */
function validateEntries(entries: LogEntries): string | null {
  const { prevPosition, length, terms, configs, commands } = entries;
  const last = prevPosition.index + length;
  const isCommand = (at: number): boolean => commands?.[at - prevPosition.index - 1] !== undefined;
  if (!Number.isSafeInteger(last)) return 'the last index is not a safe integer';
  let { index, term } = prevPosition;
  if (index === 0 && term !== 0) return 'a term before the first entry';
  for (const run of terms) {
    if (run.index <= index || run.index > last || run.term <= term) return 'terms out of order';
    ({ index, term } = run);
    if (isCommand(index)) return 'a command at the first index of a term';
  }
  index = prevPosition.index;
  for (const { index: at, config } of configs) {
    if (at <= index || at > last) return 'configurations out of order';
    const fault = validateConfig(config);
    if (fault !== null) return fault;
    index = at;
    if (isCommand(index)) return 'a command and a configuration at the same index';
  }
  return commands && commands.length !== length ? wrongColumn : null;
}

function listsOf(config: ClusterConfig): (readonly string[])[] {
  return [config.voters, config.newVoters, config.nonVoters];
}

function configOf(lists: readonly unknown[]): ClusterConfig {
  const [voters = [], newVoters = [], nonVoters = []] = lists.map((ids) => listOf(ids).map(textOf));
  return { voters, newVoters, nonVoters };
}

function commandOf<C>(slot: unknown, commands: Codec<C>): C | undefined {
  return slot === null ? undefined : decodeWith(commands, slot);
}

function decodeWith<T>(codec: Codec<T>, bytes: unknown): T {
  if (!(bytes instanceof Uint8Array)) throw new DecodeError('expected bytes');
  try {
    return decodeApart(codec, bytes);
  } catch (cause) {
    throw new DecodeError("a command or a snapshot's data can't be decoded", { cause });
  }
}

export function positionOf(term: unknown, index: unknown): LogPosition {
  return { term: naturalOf(term), index: naturalOf(index) };
}

/** A safe integer from 0. */
export function naturalOf(value: unknown): number {
  if (Number.isSafeInteger(value) && (value as number) >= 0 && !Object.is(value, -0)) {
    return value as number;
  }
  throw new DecodeError('expected an integer from 0');
}

export function fieldsOf(list: readonly unknown[], length: number): readonly unknown[] {
  if (list.length === length) return list;
  throw new DecodeError(`expected ${length} fields, got ${list.length}`);
}

function textOf(value: unknown): string {
  if (typeof value === 'string') return value;
  throw new DecodeError('expected a string');
}

function listOf(value: unknown): readonly unknown[] {
  if (Array.isArray(value)) return value;
  throw new DecodeError('expected a list');
}

function chunksOf(value: unknown, size: number): readonly unknown[][] {
  const list = listOf(value);
  if (list.length % size !== 0) throw new DecodeError(`expected groups of ${size} fields`);
  const chunks: unknown[][] = [];
  for (let at = 0; at < list.length; at += size) chunks.push(list.slice(at, at + size));
  return chunks;
}
