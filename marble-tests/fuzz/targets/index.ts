/** All targets that are fuzzed in this process. */
import type { FuzzTarget } from '../target.js';
import { appAdminTarget } from './app-admin.js';
import { backupsTarget } from './backups.js';
import { channelTarget } from './channel.js';
import { answersTarget, batchesTarget, requestsTarget } from './clients.js';
import { commandLineTarget, urlsTarget } from './command-line.js';
import { handshakeTarget } from './handshake.js';
import { httpTarget } from './http.js';
import { indexedDbTarget } from './indexed-db.js';
import { largeTarget } from './large.js';
import { messagesTarget } from './messages.js';
import { numbersTarget } from './numbers.js';
import { pagesTarget } from './pages.js';
import { snapshotsTarget, statesTarget, transfersTarget } from './snapshots.js';
import { storeTarget } from './store.js';

/** A list can't keep the input type of each target. */
export const targets = [
  ...[messagesTarget, handshakeTarget, snapshotsTarget, statesTarget],
  ...[requestsTarget, answersTarget, batchesTarget, largeTarget],
  ...[numbersTarget, transfersTarget, storeTarget, indexedDbTarget, backupsTarget],
  ...[commandLineTarget, urlsTarget, httpTarget, channelTarget, pagesTarget],
  appAdminTarget,
] as unknown as readonly FuzzTarget<unknown>[];
