/**
 * Checks that what a peer has sent still has the shape of its type, because a transport may change
 * it. The handlers can then read all fields, and check the values.
 */
import type { ClusterConfig } from './cluster-config.js';
import { validateConfig } from './cluster-config.js';
import type { LogEntries } from './entries.js';
import type { NetworkInput } from './input.js';
import type { Message } from './message.js';
import type { NodeId } from './position.js';

export function hasInputShape(input: NetworkInput): boolean {
  if (input.type === 'received') return hasMessageShape(input.message);
  if (input.type === 'snapshotSent') return true;
  const { from, snapshot } = input;
  return (
    isSender(from) && isObject(snapshot) && isObject(snapshot.position) && isConfig(snapshot.config)
  );
}

export function hasMessageShape(message: Message): boolean {
  if (!isObject(message) || !isSender(message.from)) return false;
  if (message.clusterId !== undefined && !isNatural(message.clusterId)) return false;
  switch (message.type) {
    case 'appendEntriesCall':
      return (
        hasEntriesShape(message.entries) &&
        (message.triedAfter === undefined || isNatural(message.triedAfter)) &&
        (message.initialDigest === undefined || isNatural(message.initialDigest))
      );
    case 'appendEntriesReply':
      return (
        isObject(message.lastPosition) &&
        isFlag(message.refused) &&
        typeof (message.generation ?? 0) === 'number' &&
        typeof (message.priority ?? 0) === 'number'
      );
    case 'preVoteCall':
      return isObject(message.lastPosition);
    case 'requestVoteCall':
      return isObject(message.lastPosition) && isFlag(message.isTransfer);
    case 'requestVoteReply':
      return isFlag(message.voteGranted) && isFlag(message.isCopy);
    case 'removalNotice':
      return isObject(message.position);
    case 'exclusionNotice':
      return (
        isObject(message.lastPosition) && isList(message.voters) && message.voters.every(isSender)
      );
    case 'preVoteReply':
      return isFlag(message.isCopy);
    case 'timeoutNow':
      return true;
    default:
      return false;
  }
}

/** The sender that a changed message names, or null. */
export function senderOf(message: { readonly from: NodeId }): NodeId | null {
  return isObject(message) && isSender(message.from) ? message.from : null;
}

function hasEntriesShape(entries: LogEntries): boolean {
  if (!isObject(entries)) return false;
  const { prevPosition, length, terms, configs, commands } = entries;
  if (!isObject(prevPosition) || typeof length !== 'number') return false;
  if (!isList(terms) || !isList(configs) || (commands !== null && !isList(commands))) return false;
  if (terms.length === 0 && configs.length === 0) return true;
  return (
    [prevPosition, ...terms, ...configs].every((each) => typeof each?.index === 'number') &&
    configs.every(({ config }) => isConfig(config)) &&
    [...terms, ...configs].every(({ index }) => !commands?.[index - prevPosition.index - 1])
  );
}

function isConfig(config: ClusterConfig): boolean {
  return (
    isObject(config) &&
    [config.voters, config.newVoters, config.nonVoters].every(isList) &&
    validateConfig(config) === null
  );
}

function isNatural(value: unknown): boolean {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

function isSender(value: unknown): boolean {
  return typeof value === 'string' && value.length >= 1 && value.length <= 64;
}

/** Some encodings leave out `false`. */
function isFlag(value: unknown): boolean {
  return typeof (value ?? false) === 'boolean';
}

function isList(value: unknown): boolean {
  return Array.isArray(value);
}

function isObject(value: unknown): boolean {
  return typeof value === 'object' && value !== null;
}
