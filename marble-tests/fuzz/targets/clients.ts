/** Requests of clients, answers of nodes, and the batches of commands in the log. */
import { DecodeError } from '../../../adapters/codec/values.js';
import { keyValueMachine } from '../../../adapters/data/key-value/machine.js';
import { Store as Keys } from '../../../adapters/data/store/store.js';
import { encodeCommand } from '../../../adapters/data/store/commands.js';
import { toStoreAnswer } from '../../../adapters/data/key-value/protocol.js';
import { packBatch, unpackBatch } from '../../../adapters/node/replica/requests/command-log.js';
import { nodeProtocol } from '../../../adapters/node/replica/protocol.js';
import { ReplicatedState } from '../../../adapters/node/replica/state/replicated-state.js';
import {
  decodeAnswer,
  decodeAnswers,
  decodeRequests,
} from '../../../adapters/node/rpc/protocol.js';
import type { FuzzTarget } from '../target.js';
import { outcomeOf, forBytes, Violation } from '../target.js';
import { pack, packMutated } from '../packed.js';
import { transactions, upgradedStore } from '../samples.js';

const key = Uint8Array.from([107]);
const value = Uint8Array.from([118, 118]);
const put = encodeCommand({ type: 'put', key, value, condition: value });
const remove = encodeCommand({ type: 'delete', key, condition: 'absent' });
const requests: readonly unknown[] = [
  [1, false, 1, 'request 1', put],
  [2, true, 1, null, remove],
  [3, true, 2],
  [4, false, 3, null],
  [5, false, 3, 7],
  [6, true, 4, 'a', 'b', 'c'],
  [7, false, 5, key, true],
  [8, false, 6, pack([key, true, null])],
  [9, false, 7],
  [10, false, 9, 'n4', 'h:1'],
  [11, false, 12],
  [12, false, 20, 'n4', 5, 1, 0, 0, 'h:1'],
  [13, false, 21, 'n4'],
  [14, false, 1, null, transactions.write],
  [15, false, 1, null, transactions.remove],
  [16, false, 5, transactions.read, false, true],
];
const frames: readonly unknown[] = [
  ...requests,
  requests.map((each) => pack(each)),
  [pack(requests[0]), value],
];
const status = {
  id: 'a',
  cluster: 'x',
  address: 'h:1',
  pid: 1,
  role: 'leader',
  term: 1,
  leader: 'a',
  commit: 1,
  applied: 1,
  members: { a: 'h:1' },
  voters: ['a'],
  nonVoters: [],
};
const upgraded = upgradedStore();
const answers: readonly unknown[] = [
  [1, 0, 1, Uint8Array.of(0)],
  [2, 0, 2, 9],
  [3, 0, 3, 9, value],
  [4, 0, 4, 9, 8, 2, [put, null], 9, 2, [remove]],
  [5, 0, 6, 3, 'why'],
  [6, 0, 7, Uint8Array.of(1, 118)],
  [7, 0, 7, pack([2, 8, key, null])],
  [8, 0, 8, JSON.stringify(status)],
  [9, 1, 3, 'why'],
  [10, 2, 'why'],
  [11, 0, 20, false, null, 'a', 5, 1, 0, 0, 'h:1'],
  [12, 0, 21, 9, 2, true],
  [13, 0, 7, upgraded.read(transactions.read, 1)],
];
const batches: readonly unknown[] = [
  [1, 'request 1', put, null, remove],
  [2, 'n4', 'h:1', null, put],
  [5, null, false, null, transactions.write, null, transactions.remove],
];

const isIndex = (index: number): boolean => Number.isSafeInteger(index) && index >= 0;

/** Applies batches. */
class Store {
  private state = new ReplicatedState(keyValueMachine(new Keys()));
  private changes = 0;

  apply(batch: Uint8Array): void {
    for (const item of unpackBatch(batch)) {
      this.changes += 1;
      outcomeOf(() => this.state.apply(item, { term: 1, index: this.changes, offset: 0 }), Error);
    }
    if (this.changes % 100 === 0)
      this.state = new ReplicatedState(keyValueMachine(upgradedStore()));
  }
}

const store = new Store();
const protocol = nodeProtocol((command) => keyValueMachine(new Keys()).validate(command));

export const requestsTarget: FuzzTarget<Uint8Array> = {
  ...forBytes,
  name: 'requests of clients',
  weight: 18,
  generate: (random) => packMutated(random, frames),
  run: (frame) =>
    outcomeOf(() => {
      for (const { asked } of decodeRequests(protocol, frame)) {
        const { id, request } = asked;
        if (!isIndex(id)) throw new Violation('a request has an invalid id');
        if (request.type === 'watch' && !isIndex(request.after ?? 0)) {
          throw new Violation('a watch has an invalid index');
        }
        if ('isStructured' in request) upgraded.read(request.query, 1);
        if (protocol.validate(request) !== null || request.type !== 'dispatch') continue;
        store.apply(packBatch([request]));
      }
    }, DecodeError),
};

export const answersTarget: FuzzTarget<Uint8Array> = {
  ...forBytes,
  name: 'answers of nodes',
  weight: 12,
  generate: (random) => packMutated(random, answers),
  run: (frame) =>
    outcomeOf(() => {
      for (const { answer } of decodeAnswers(protocol, frame)) {
        outcomeOf(() => toStoreAnswer(answer), DecodeError);
      }
      const { answer } = decodeAnswer(protocol, frame);
      if (answer.type !== 'entries') return;
      if (!answer.batches.every(({ index, term }) => isIndex(index) && isIndex(term))) {
        throw new Violation('a batch has an invalid position');
      }
    }, DecodeError),
};

export const batchesTarget: FuzzTarget<Uint8Array> = {
  ...forBytes,
  name: 'batches in the log',
  weight: 10,
  generate: (random) => packMutated(random, batches),
  run: (batch) => outcomeOf(() => store.apply(batch), DecodeError),
};
