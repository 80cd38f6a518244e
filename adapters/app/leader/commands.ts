/**
 * Answers the calls of commands on the leader. The transaction of a call also stores its outcome
 * under its request id, so a repetition gets that instead of a second run (thesis §6.3).
 */
import type { Receiver } from '../../clock/virtual-time.js';
import { converting } from '../../clock/virtual-time.js';
import { textCodec } from '../../codec/values.js';
import { withPrefix } from '../../key-value/engine/keys.js';
import { digestOf } from '../../replica/state/sessions.js';
import { decodeRecord } from '../data/app-state.js';
import { keyOfText, ownKeys } from '../data/layout.js';
import { AppError, codes, isUnavailable, publicError } from '../errors.js';
import type { Runtime } from '../runtime.js';
import { isFault } from '../runtime.js';
import { valueField } from '../schema.js';
import { limitError, plainValues, reachable } from '../users.js';
import type { Call } from './calls.js';
import { decodeCall, disconnectCall, encodeList, encodeOutcome, errorFields } from './calls.js';
import type { Chain } from './chain.js';
import { runCommand } from './context.js';
import type { Draft } from './draft.js';
import { storeIsFull } from './draft.js';

const hourMs = 3_600_000;
const lengthPerId = 512;
const maxResultLength = 64 << 10;
/** Outcomes may exceed the budget by this part of it, so that a full store still overwrites. */
const reserve = 1 / 8;
const shortOutcomeLength = 256;

type Stored = readonly [sequence: number, name: string, digest: number, fields: string];

interface Ran {
  readonly fields: string;
  readonly error?: unknown;
}

export function answerCall(
  runtime: Runtime,
  chain: Chain,
  bytes: Uint8Array,
  receiver: Receiver<Uint8Array>,
): void {
  const call = decodeCall(bytes);
  const committed = (ran: Ran): Uint8Array => {
    if ('error' in ran && isFault(ran.error)) runtime.report(ran.error, `command ${call.name}`);
    return encodeOutcome({ fields: ran.fields, revision: runtime.state.revision });
  };
  chain.run((draft) => runOnce(runtime, draft, call), converting(receiver, committed));
}

function runOnce(runtime: Runtime, draft: Draft, call: Call): Ran {
  const { name, owner, sequence } = call;
  // JSON has no line break.
  const prefix = `${ownKeys.requests}${keyOfText(owner)}\n`;
  const key = prefix + keyOfText(call.requestId);
  const digest = digestOf(call.input);
  const stored = decodeRecord(draft.get(key)) as Stored | undefined;
  if (stored !== undefined && stored[0] >= sequence) return repeated(stored, call, digest);
  const { limits } = runtime;
  const isOverLimit = (weight: number): boolean =>
    owner !== '' && weight > 0 && weight * draft.count(withPrefix(prefix)) >= limits.requestIds;
  const refusal = (): Ran => ({ fields: errorFields(limitError(limits, 'requestIds')) });
  if (stored === undefined && isOverLimit(1)) return refusal();
  let ran = attempt(runtime, draft, call);
  // The longer an outcome, the fewer ids its user may have. That limits their bytes.
  if (isOverLimit(Math.floor(ran.fields.length / lengthPerId))) {
    draft.undo();
    ran = refusal();
  }
  const needsRoom =
    stored === undefined || ran.fields.length > Math.max(stored[3].length, shortOutcomeLength);
  if (needsRoom && draft.freeBytes <= 0 && name !== disconnectCall) {
    // Calls without an effect must not fill a full store further.
    if (draft.writes.length === 0) return ran;
    if (-draft.freeBytes > reserve * runtime.state.maxBytes && draft.growth() >= 0) {
      draft.undo();
      return { fields: errorFields(new AppError(codes.full, storeIsFull)) };
    }
  }
  // With whole hours, most commands leave the deadline as it is.
  const expiry = (Math.floor(draft.now / hourMs) + 2) * hourMs;
  draft.put(key, encodeList([sequence, name, digest, ran.fields] satisfies Stored), expiry);
  return ran;
}

function repeated([sequence, name, digest, fields]: Stored, call: Call, ownDigest: number): Ran {
  if (sequence === call.sequence && name === call.name && digest === ownDigest) return { fields };
  const outcome = sequence === call.sequence ? 'notApplied' : 'unknown';
  const text = 'the requestId belongs to another command: give each command its own';
  return { fields: errorFields(new AppError(codes.invalid, text, outcome)) };
}

/** Throws if the node should try again. */
function attempt({ app, limits }: Runtime, draft: Draft, call: Call): Ran {
  const { name, isTrusted } = call;
  const [user, input] = [plainValues.decode(call.user), plainValues.decode(call.input)];
  if (name === disconnectCall && isTrusted) {
    draft.put(ownKeys.disconnect, textCodec.encode(input as string));
    return { fields: '"type":"result",' };
  }
  try {
    return draft.run('a command', limits.recordsRead, () => {
      const command = reachable(app, 'command', name, { user, isTrusted });
      const value = valueField(runCommand(app, draft, command, { user, input }));
      if (value.length <= maxResultLength) return { fields: `"type":"result",${value}` };
      const rule = `the result of a command has at most ${maxResultLength} characters`;
      throw new AppError(codes.limit, `${rule}: use a query`);
    });
  } catch (error) {
    if (isUnavailable(error)) throw error;
    return { fields: errorFields(publicError(error)), error };
  }
}
