/**
 * The replicated state: keys and values, the addresses of nodes, and a digest over all commands. If
 * two nodes have different digests for a version, they have applied different commands.
 *
 * All commands have a request id. `version` counts them, and `bytes` the size of their results. A
 * command has no effect if it comes so late that the id of its first try may have been removed.
 *
 * Each version of the reducer makes other digests.
 */
import { createHash } from 'node:crypto';
import { mayBeRemoved } from './request-id-limits.mjs';

export const initialState = { version: 0, digest: '', bytes: 0, keys: {}, nodes: {} };

/** So many positions are kept, more than a repeated request can be behind. */
const remembered = 300_000;

/** Returns a function that gets each applied command, and reports one that has a second position. */
export function onceChecker(alarm) {
  const places = new Map();
  return ({ id, since }, at, isLate) => {
    if (since === undefined || isLate) return;
    const place = `${at.index}.${at.offset}`;
    const before = places.get(id) ?? place;
    places.set(id, place);
    if (before !== place) alarm(`${id} was applied at ${before}, and again at ${place}`);
    if (places.size > remembered) places.delete(places.keys().next().value);
  };
}

/** Only an observer can check in `onRun`: a leader also tries a command before it has its place. */
export function reducerWith(reducerVersion, onRun) {
  return (state, command, at) => {
    const { type, key, expected, since, size = 0 } = command;
    const isLate = since !== undefined && mayBeRemoved(since, state);
    onRun?.(command, at, isLate);
    if (type === 'refuse') throw new RangeError('refused, as it was asked for');
    const found = state.keys[key] ?? null;
    const isMet = !isLate && (type !== 'cas' || found === expected);
    const version = state.version + 1;
    const digest = digestOf([
      reducerVersion,
      state.digest,
      command,
      at.term,
      at.index,
      at.offset,
      found,
    ]);
    const seen = { version, digest, bytes: state.bytes + size };
    const next = { ...state, ...(isMet && changes(state, command)), ...seen };
    const filling = 'x'.repeat(size);
    return { state: next, result: { ...seen, found, isMet, isLate, filling } };
  };
}

function digestOf(parts) {
  return createHash('sha256').update(JSON.stringify(parts)).digest('hex').slice(0, 16);
}

function changes({ keys, nodes }, { type, key, value, node, address }) {
  if (type === 'fill') return {};
  if (type === 'node') return { nodes: { ...nodes, [node]: address } };
  if (type === 'delete') {
    const rest = Object.entries(keys).filter(([each]) => each !== key);
    return { keys: Object.fromEntries(rest) };
  }
  return { keys: { ...keys, [key]: value } };
}
