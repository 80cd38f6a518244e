/** The key-value store as a machine: clients write its keys directly. */
import { noop } from 'rxjs';
import {
  appDataError,
  areKeysOfApp,
  decodeTransaction,
  encodeTransaction,
  expireKeys,
  isCommandOfApp,
  isReadOnly,
  isTransaction,
  isWriteOfApp,
  OverdueGate,
  Slices,
  stateOf,
  validateEncoded,
  validateTransaction,
} from '../store/internal.js';
import type { LogItem, Machine, NodeView, Service } from '../../node/replica/internal.js';
import { holdWrites, plainService } from '../../node/replica/internal.js';
import type { Store, Transaction } from '../store/internal.js';
import { StoreAdmission } from './admission.js';
import { describeWrite, keyQueries, storeStatus } from './reads.js';

const empty: Transaction = { checks: [], operations: [] };

export function keyValueMachine(store: Store, warn: Machine['warn'] = noop): Machine {
  return {
    ...stateOf(store),
    // Both end the node at the data of an app.
    apply: (command, at) => {
      if (!store.hasTransactions && isCommandOfApp(command)) throw appDataError();
      return store.apply(command, at, refuseWriteOfApp);
    },
    restore: (pieces) =>
      store.restore(pieces, (keys) => {
        if (areKeysOfApp(keys)) throw appDataError();
      }),
    validate,
    // A plain write has no time, so an empty transaction records it for the archive. Before the
    // upgrade, every release refuses that transaction, which has no effect either.
    trailer: (items) => (items.some(isPlainWrite) ? encodeTransaction(empty, store.now()) : null),
    queries: keyQueries(store),
    start: (node) => serve(store, node),
    status: () => storeStatus(store),
    describe: describeWrite,
    warn,
  };
}

function isPlainWrite(item: LogItem): boolean {
  return 'command' in item && !isTransaction(item.command);
}

function refuseWriteOfApp(transaction: Transaction): void {
  if (isWriteOfApp(transaction)) throw appDataError();
}

function validate(bytes: Uint8Array): string | null {
  if (!isTransaction(bytes)) return validateEncoded(bytes);
  const transaction = decodeTransaction(bytes);
  if (isReadOnly(transaction)) return 'a transaction that only reads must be sent as a query';
  return validateTransaction(transaction);
}

/** A write waits for the entries of earlier leaders, then for overdue keys, and then needs room. */
function serve(store: Store, node: NodeView): Service {
  const plain = plainService(node);
  const gate = new OverdueGate(store, node);
  const admission = new StoreAdmission(store);
  const slices = new Slices(node.scheduler);
  const isBehind = (): boolean =>
    store.maxBytes < Infinity ? node.inherited() !== 'nothing' : node.inherited() === 'commands';
  const write: Service['write'] = (request, receiver) =>
    gate.write(request.command, receiver, (passed) => {
      const admitted = admission.admit(request.command, passed);
      if (admitted !== null) plain.write(request, admitted);
    });
  const read: Service['read'] = (request, receiver) => {
    const resolve = (): void => {
      try {
        // The node may have begun another term since the read was confirmed.
        if (isBehind()) read(request, receiver);
        else gate.read(request.query, request.isStructured === true, receiver);
      } catch (error) {
        receiver.reject(error);
      }
    };
    plain.read(request, {
      // One heartbeat confirms many reads, and each may wait for the disk.
      resolve: store.file ? () => slices.run(resolve) : resolve,
      reject: (error) => receiver.reject(error),
    });
  };
  return {
    ...plain,
    write: holdWrites(node, () => store.loaded === null || isBehind(), write),
    read,
    duties: [() => node.tracker.whileLeader(gate.resume$), () => expireKeys(store, node)],
  };
}
