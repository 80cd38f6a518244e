/** The configuration of a node. */
import { describe, expect, it } from 'vitest';
import { defaultLimits, initialConfigOf, limitsOf, recoveredOf } from '../../lib/config.js';
import type { LogEntries, RaftConfig } from '../../lib/index.js';
import { clusterOf, ConfigError, emptyEntries, Node, raft } from '../../lib/index.js';
import { abc, at, commandsAfter, logOf, snapshotAt } from './alphabet.js';

const snapshot = snapshotAt(at(1, 2));

/** A log of term 1 with two entries, except for some fields. */
const broken = (fields: object): object => ({
  currentTerm: 3,
  entries: { ...logOf(1, 1), ...fields } as LogEntries<string>,
});

describe('a ConfigError has the invalid field and the reason', () => {
  const noId = 'is not a node id: use 1 to 64 characters';
  const notStart = 'entries: the log must begin where the snapshot ends';
  const unsound = 'entries: indexes, terms and lengths do not match';
  const later = 'currentTerm: must not be lower than the last term of the log';
  const configs = [{ index: 2, config: abc }];

  it.each<[string, object]>([
    [`id: undefined ${noId}`, { id: undefined }],
    [`id: "" ${noId}`, { id: '' }],
    [`id: 7 ${noId}`, { id: 7 }],
    ['initialVoters: a cluster needs at least one voter', { initialVoters: [] }],
    ['initialVoters: a node id is listed twice', { initialVoters: ['a', 'b', 'b'] }],
    [`initialVoters: "" ${noId}`, { initialVoters: ['a', ''] }],
    ['initialVoters: "a" itself is missing', { initialVoters: ['b', 'c'] }],
    ['generation: must be an integer, at least 0, but is 1.5', { generation: 1.5 }],
    ['currentTerm: must be an integer, at least 0, but is -1', { currentTerm: -1 }],
    ['currentTerm: must be an integer, at least 0, but is NaN', { currentTerm: NaN }],
    [
      'currentTerm: must be an integer, at least 0, but is 9007199254740992',
      { currentTerm: 2 ** 53 },
    ],
    ['currentTerm: must be an integer, at least 0, but is 1', { currentTerm: '1' }],
    [`votedFor: "" ${noId}`, { votedFor: '' }],
    [later, { entries: logOf(1) }],
    [later, { currentTerm: 1, entries: logOf(1, 2) }],
    [later, { currentTerm: 0, snapshot }],
    [unsound, broken({ terms: [3, 1].map((term, slot) => ({ index: slot + 1, term })) })],
    [unsound, broken({ commands: ['x'] })],
    [unsound, broken({ configs: [{ index: 3, config: abc }] })],
    [unsound, broken({ configs: [...configs, ...configs] })],
    [unsound, broken({ length: -1 })],
    [
      'snapshot: a cluster needs at least one voter',
      { currentTerm: 1, snapshot: snapshotAt(at(1, 2), clusterOf([])) },
    ],
    [notStart, { currentTerm: 1, snapshot, entries: commandsAfter(at(1, 3), ['x']) }],
    [notStart, { currentTerm: 1, entries: commandsAfter(at(1, 3), ['x']) }],
    [notStart, { currentTerm: 1, snapshot, entries: logOf(1, 1, 1) }],
    [notStart, { currentTerm: 2, snapshot, entries: commandsAfter(at(2, 2), ['x']) }],
    ['lostPosition: must be a position up to the current term', { lostPosition: at(1, 1) }],
    ["priority: must be 'never' or an integer from 0, but is -1", { priority: -1 }],
    ["priority: must be 'never' or an integer from 0, but is 0.5", { priority: 0.5 }],
    [
      'limits.entriesPerMessage: must be at most 1048576',
      { limits: { entriesPerMessage: 1 << 21 } },
    ],
  ])('%s', (message, fields) => {
    const config = { id: 'a', ...fields } as RaftConfig;
    const error = new ConfigError(message.split(': ')[0] ?? '', message.replace(/^[\w.]+: /, ''));
    expect(() => new Node(config)).toThrow(error);
    // Before anyone subscribes.
    expect(() => raft(config)).toThrow(error);
  });

  it.each(Object.keys(defaultLimits))('limits.%s: must be an integer in its range', (field) => {
    const least = /promotionLag|trailing/.test(field) ? 0 : 1;
    for (const wrong of [least - 1, 0.5, NaN, Infinity, '7', null, 2 ** 53]) {
      expect(() => limitsOf({ [field]: wrong })).toThrow(
        `limits.${field}: must be an integer, at least ${least}`,
      );
    }
    expect(limitsOf({ [field]: least })).toEqual({ ...defaultLimits, [field]: least });
  });

  it.each(['entriesPerMesage', 'toString'])('an unknown limit: %s', (field) => {
    const limits = JSON.parse(`{"${field}": 7}`) as object;
    expect(() => limitsOf(limits)).toThrow(`limits.${field}: unknown limit`);
  });
});

describe('defaults', () => {
  it('of limits, also if they are undefined', () => {
    expect(limitsOf({ waitingReads: undefined } as object)).toEqual(defaultLimits);
    expect(Object.isFrozen(defaultLimits)).toBe(true);
    expect(defaultLimits).toEqual({
      entriesPerMessage: 4096,
      bytesPerMessage: 1_048_576,
      entriesInFlight: 65_536,
      bytesInFlight: 16_777_216,
      uncommittedEntries: 131_072,
      uncommittedBytes: 67_108_864,
      waitingReads: 65_536,
      maxHeartbeatsWithoutQuorum: 10,
      promotionLag: 1024,
      trailingEntries: 8192,
      trailingBytes: 16_777_216,
    });
  });

  it('of the recovered state: a new node', () => {
    const entries = emptyEntries();
    const state = { generation: 0, currentTerm: 0, votedFor: null, snapshot: null, entries };
    expect(recoveredOf({ id: 'a' })).toEqual({ ...state, commitIndex: 0 });
    const compacted = recoveredOf({ id: 'a', currentTerm: 1, snapshot });
    expect(compacted.entries).toEqual(emptyEntries(at(1, 2)));
  });
});

describe('initialVoters', () => {
  it('are sorted, so that all nodes have the same log', () => {
    expect(initialConfigOf({ id: 'a', initialVoters: ['c', 'a', 'b'] })).toEqual(abc);
  });

  it.each<[string, object, readonly string[]]>([
    ['a log', { currentTerm: 1, entries: logOf(1, 1) }, abc.voters],
    ['a snapshot', { currentTerm: 1, snapshot }, abc.voters],
    ['a vote', { currentTerm: 1, votedFor: 'b' }, []],
  ])('D19: are ignored by a node with %s', (_, history, voters) => {
    const node = new Node({ id: 'a', initialVoters: ['a', 'x', 'y'], ...history });
    expect(node.config.voters).toEqual(voters);
  });
});
