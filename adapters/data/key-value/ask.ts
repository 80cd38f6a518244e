/** Sends requests of the store through a client of the node protocol. */
import { firstValueFrom, timer } from 'rxjs';
import { currentScheduler } from '../../clock/internal.js';
import type { Receiver } from '../../clock/internal.js';
import { errorMessage } from '../../errors.js';
import type { AskOptions, NodeAnswer, NodeRequest, Purpose } from '../../node/replica/internal.js';
import type { Failure } from '../../node/rpc/internal.js';
import { failureError, isFailure } from '../../node/rpc/internal.js';
import type { Answer, Request, StoreAnswer } from './protocol.js';
import { toNodeRequest, toStoreAnswer, validateRequest } from './protocol.js';

export interface NodeClient {
  ask(request: NodeRequest, options?: AskOptions): Promise<NodeAnswer | Failure>;
  /** True: the store is known to be upgraded. Default: its status says so. */
  readonly hasTransactions?: boolean;
}

/** A new cluster is upgraded right after its first election. */
const upgradeWait = { rounds: 20, roundsIfBehind: 100, delayMs: 50 };

/** The check of each client that is under way, or has passed: an upgrade is final. */
const checks = new WeakMap<NodeClient, Promise<Failure | null> | null>();

/** Never rejects. */
export async function askStore(client: NodeClient, request: Request): Promise<Answer> {
  const text = validateRequest(request);
  if (text !== null) return { type: 'refused', reason: 'tooLarge', text };
  try {
    const asked = toNodeRequest(request);
    const purpose = purposeOf(request);
    const check = upgradeCheck(client, request);
    if (check === null) return toStoreAnswer(await client.ask(asked, { purpose }));
    const scheduler = currentScheduler();
    const since = scheduler.now();
    const failure = await check;
    const waitedMs = scheduler.now() - since;
    return failure ?? toStoreAnswer(await client.ask(asked, { purpose, waitedMs }));
  } catch (error) {
    return { type: 'unknown', text: `the node breaks the protocol: ${errorMessage(error)}` };
  }
}

export function settleWith(answer: Promise<Answer>, receiver: Receiver<StoreAnswer>): void {
  void answer.then((known) => {
    if (isFailure(known)) receiver.reject(failureError(known, null));
    else receiver.resolve(known);
  });
}

export function purposeOf(request: Request): Purpose | undefined {
  const type = request.type === 'transaction' ? request.transaction.operations[0]?.type : null;
  if (type === 'renew') return 'renewal';
  return type === 'revoke' ? 'release' : undefined;
}

/**
 * What a request must wait for, or null. A transaction needs an upgraded store. A plain write does
 * not, but must not overtake the transactions that wait.
 */
export function upgradeCheck(
  client: NodeClient,
  { type }: Request,
): Promise<Failure | null> | null {
  if (type !== 'transaction' && type !== 'command') return null;
  const check =
    type === 'transaction' && !client.hasTransactions ? checkOnce(client) : checks.get(client);
  return check?.then((failure) => (type === 'transaction' ? failure : null)) ?? null;
}

function checkOnce(client: NodeClient): Promise<Failure | null> | null {
  if (!checks.has(client)) {
    const check = checkUpgrade(client).then((failure) => {
      if (failure === null) checks.set(client, null);
      else checks.delete(client);
      return failure;
    });
    checks.set(client, check);
  }
  return checks.get(client) ?? null;
}

/** Each store begins without transactions, and logs its upgrade after an election. */
async function checkUpgrade(client: NodeClient): Promise<Failure | null> {
  let readIndex = 0;
  for (let round = 0; ; round += 1) {
    const answer = await client.ask({ type: 'status' });
    if (answer.type !== 'status') return isFailure(answer) ? answer : null;
    const { id, upgradeAwaits, keys, applied } = answer.status;
    if (keys === undefined) return refusal(`${id} is a replica(), and has no keys`);
    if (upgradeAwaits === undefined) return null;
    if (round === 0) {
      const read = await client.ask({ type: 'readIndex' });
      if (isFailure(read)) return read;
      if (read.type === 'readIndex') readIndex = read.index;
      continue;
    }
    // The upgrade may be among the entries that this node has yet to apply.
    if (round >= upgradeWait.rounds && applied >= readIndex) return notUpgraded(upgradeAwaits);
    if (round >= upgradeWait.roundsIfBehind) {
      return { type: 'refused', reason: 'noLeader', text: `${id} is catching up: try later` };
    }
    await firstValueFrom(timer(upgradeWait.delayMs, currentScheduler()));
  }
}

function notUpgraded(awaited: readonly string[]): Failure {
  const nodes = awaited.length === 0 ? 'those that have not' : awaited.join(', ');
  return refusal(
    'lists, revisions, transactions and expiry begin when all members have confirmed that they ' +
      `support them: upgrade, start or remove ${nodes}`,
  );
}

function refusal(text: string): Failure {
  return { type: 'refused', reason: 'forbidden', text };
}
