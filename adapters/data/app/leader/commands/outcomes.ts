/**
 * Runs a call once. Its transaction also stores its outcome under its request id, so a repetition
 * gets that instead of a second run (thesis §6.3).
 */
import { digestOf } from '../../../../node/replica/internal.js';
import type { Key } from '../../../store/internal.js';
import { revisionOf, valueOf, withPrefix } from '../../../store/internal.js';
import type { Answer } from '../../wire/answer.js';
import { decodeAnswer, encodeAnswer, failure } from '../../wire/answer.js';
import type { AppState } from '../../data/app-state.js';
import { keyOfText, ownKeys } from '../../data/layout.js';
import { AppError, codes } from '../../wire/errors.js';
import { cancelCall } from '../../wire/frames.js';
import type { UserLimits } from '../../model/users.js';
import { limitError } from '../../model/users.js';
import type { Call } from './calls.js';
import { decodeList, disconnectCall, encodeList, maxCalls } from './calls.js';
import type { Draft } from '../draft.js';
import { storeIsFull } from '../draft.js';

const lengthPerId = 512;
const shortOutcomeLength = 256;

/** The parts of the budget by which outcomes may exceed it, so that a full store still answers. */
const reserves = { withoutWrites: 1 / 16, overwrite: 1 / 8, cancel: 1 / 4 };

type Stored = readonly [
  sequence: number,
  name: string,
  digest: number,
  answer: string,
  fields?: string,
];

const otherUser = failure(
  new AppError(
    codes.invalid,
    'the requestId may belong to another user with the same id, whose other fields differ: ' +
      'give defineApp the option userId, which says what identifies a user',
    'unknown',
  ),
);

export interface Outcome {
  readonly answer: Answer;
  /** False: there was no room, and another sending of the call may still run. */
  readonly isStored: boolean;
}

/** `fields`: what `digestOfFields` returns for the user of the call. */
export function runOnce(
  draft: Draft,
  limits: UserLimits,
  call: Call,
  fields: string | undefined,
  run: () => Answer,
): Outcome {
  const { name, owner, sequence } = call;
  const prefix = prefixOf(call);
  const key = prefix + keyOfText(call.requestId);
  const digest = digestOf(call.input);
  const stored = storedAt(draft, key);
  if (stored !== null && stored[0] >= sequence) {
    const answer = mayBeOfOther(stored, fields) ? otherUser : repeated(stored, call, digest);
    return { answer, isStored: true };
  }
  const { length: kept } = draft.writes;
  const { room } = draft;
  const refuse = (error: AppError): Outcome => {
    draft.undo(kept);
    return { answer: failure(error), isStored: false };
  };
  const maxIds = limits.requestIds + (name === cancelCall ? maxCalls : 0);
  const isOverLimit = (weight: number): boolean =>
    owner !== '' && weight > 0 && weight * draft.count(withPrefix(prefix)) >= maxIds;
  if (stored === null && isOverLimit(1)) return refuse(limitError(limits, 'requestIds'));
  let answer = run();
  let text = encodeAnswer(answer);
  // The longer an outcome, the fewer ids its user may have. That limits their bytes.
  if (isOverLimit(Math.floor(text.length / lengthPerId))) {
    answer = refuse(limitError(limits, 'requestIds')).answer;
    text = encodeAnswer(answer);
  }
  const grows = stored === null || text.length > Math.max(stored[3].length, shortOutcomeLength);
  if (grows && room <= 0 && name !== disconnectCall) {
    const excess = (text.length - room) / draft.state.store.maxBytes;
    if (draft.writes.length === kept) {
      const reserve = name === cancelCall ? reserves.cancel : reserves.withoutWrites;
      if (excess > reserve) return { answer, isStored: false };
    } else if (
      excess > reserves.overwrite &&
      draft.growth(kept) >= 0 &&
      !draft.fitsLoginReserve(kept, room - text.length)
    ) {
      return refuse(new AppError(codes.full, storeIsFull(draft.state)));
    }
  }
  const own = [sequence, name, digest, text] as const;
  draft.put(key, encodeList((fields ? [...own, fields] : own) satisfies Stored));
  return { answer, isStored: true };
}

export function hasOutcome(draft: Draft, call: Call): boolean {
  return (storedAt(draft, prefixOf(call) + keyOfText(call.requestId))?.[0] ?? -1) >= call.sequence;
}

/** The revision at which this node has applied the call. Infinity: it has not. */
export function outcomeRevision(
  state: AppState,
  call: Pick<Call, 'owner' | 'requestId' | 'sequence'>,
): number {
  const record = state.tryRead((keys) => keys.get(prefixOf(call) + keyOfText(call.requestId)));
  const isStored = record && (decodeList(valueOf(record)) as Stored)[0] >= call.sequence;
  return isStored ? revisionOf(record) : Infinity;
}

/** The owner is JSON, which has no line break. */
function prefixOf({ owner }: Pick<Call, 'owner'>): Key {
  return `${ownKeys.requests}${keyOfText(owner)}\n`;
}

function storedAt(draft: Draft, key: Key): Stored | null {
  const record = draft.get(key);
  return record && (decodeList(valueOf(record)) as Stored);
}

/**
 * An outcome of 0.8 has no digest of its user. If it has a sequence, its request id is a random one
 * of `connect`, which no other page knows.
 */
function mayBeOfOther([sequence, , , , stored]: Stored, fields: string | undefined): boolean {
  if (fields === undefined || (stored === undefined && sequence > 0)) return false;
  return (stored ?? '') !== fields;
}

function repeated([sequence, name, digest, text]: Stored, call: Call, ownDigest: number): Answer {
  const isSame = sequence === call.sequence && name === call.name && digest === ownDigest;
  if (isSame) return decodeAnswer(text);
  const outcome = sequence === call.sequence ? 'notApplied' : 'unknown';
  const reason = 'the requestId belongs to another command: give each command its own';
  return failure(new AppError(codes.invalid, reason, outcome));
}
