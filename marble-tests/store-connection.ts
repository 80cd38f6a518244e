/** A connection to a node of the key-value store. */
import type { Request, StoreAnswer } from './store-protocol.js';
import { keyValueProtocol } from './store-protocol.js';
import type { Connection, ConnectOptions } from '../adapters/rpc/node-connection.js';
import { connect as connectWith } from '../adapters/rpc/node-connection.js';

export type StoreConnection = Connection<Request, StoreAnswer>;

export function connect(address: string, options: ConnectOptions = {}): Promise<StoreConnection> {
  return connectWith(address, keyValueProtocol, options);
}
