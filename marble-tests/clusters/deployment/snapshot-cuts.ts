/** Cuts a snapshot at one of its steps, while it is written, sent or loaded. */
import { recordsFileName } from '../../../adapters/storage/disk/records-file.js';
import type { Cluster, Member } from './cluster.js';
import { flipBit, systemError } from './disk.js';

/** Steps count from 0. Resolves with false if the snapshot has fewer steps. */
export type Cut = (cluster: Cluster, step: number) => Promise<boolean>;

type End = Parameters<Cluster['end']>[1];

const isSnapshot = (name: string): boolean => name.startsWith('snapshot-');
const isPartial = (name: string): boolean => name.endsWith('.part');
const snapshotsOf = ({ folder }: Member): string[] => [...folder.files.keys()].filter(isSnapshot);

/** Injects a fault at one step. */
class Countdown {
  constructor(
    private left: number,
    private readonly fault: (bytes?: Buffer) => void,
  ) {}

  get hasFired(): boolean {
    return this.left < 0;
  }

  count(bytes?: Buffer): void {
    this.left -= 1;
    if (this.left === -1) this.fault(bytes);
  }
}

/** Leaves a node without a log that the leader can continue. The clients pause. */
async function fallBehind(cluster: Cluster, member: Member): Promise<void> {
  // The leader keeps entries for a node that got a snapshot, until that node has caught up.
  cluster.hasClients = false;
  await cluster.wait(300);
  cluster.hasClients = true;
  await cluster.down(member);
  // The first commands may be in its log already.
  await cluster.wait(100);
  await cluster.applied(3, cluster.others(member));
  cluster.hasClients = false;
  await cluster.wait(100);
  await cluster.ask({ type: 'snapshot' }, ...cluster.others(member));
  cluster.start(member);
}

/**
 * A step is a call of the file system, from the creation of the file to the deletion of the
 * snapshot before it. Writes to the log and the records do not count.
 */
function written(whose: 'own' | 'received', how: End | 'full disk'): Cut {
  return async (cluster, step) => {
    const member = cluster.any(whose === 'own' ? undefined : cluster.leader);
    if (whose === 'received') await fallBehind(cluster, member);
    let [file, isRenamed, isDone] = ['', false, false];
    const countdown = new Countdown(step, () => {
      if (how === 'full disk') throw systemError('ENOSPC');
      cluster.end(member, how);
    });
    cluster.files.onCall = ({ id, type, name }) => {
      if (id !== member.id || isDone || /^(log|ack|records)/.test(name)) return;
      if (type === 'open' && isPartial(name)) file ||= name;
      isRenamed ||= type === 'rename' && name === file;
      isDone = isRenamed && type === 'remove';
      if (file !== '' && (how !== 'full disk' || type === 'write')) countdown.count();
    };
    if (whose === 'own') await cluster.ask({ type: 'snapshot' }, member);
    await cluster.until('a snapshot is written', () => countdown.hasFired || isDone);
    isDone = true;
    if (countdown.hasFired && how !== 'full disk') await cluster.ended(member);
    await cluster.recover();
    const isDeleted = (): boolean => !member.folder.files.has(file);
    await cluster.until('(C10) the partial file is deleted', isDeleted, 1000);
    if (whose === 'received') checkPieces(cluster, member);
    return countdown.hasFired;
  };
}

/** A step is the arrival of a frame: the header, or a piece. */
function sent(how: 'reset' | 'reset under load' | 'kill of the sender' | 'flipped bit'): Cut {
  return async (cluster, step) => {
    const member = cluster.any(cluster.leader);
    await fallBehind(cluster, member);
    const countdown = new Countdown(step, (bytes = Buffer.alloc(0)) => {
      if (how === 'flipped bit') flipBit(bytes, bytes.length - 3);
      else if (how === 'kill of the sender') cluster.end(cluster.leader ?? member, 'kill');
      else cluster.sockets.reset(member.process);
      cluster.hasClients = how === 'reset under load';
    });
    let connection: unknown = null;
    cluster.sockets.onBytes = (to, bytes) => {
      if (to === connection && bytes[0] === binaryFrame) countdown.count(bytes);
      if (to.process.id === member.id && bytes.includes('"snapshot"')) connection ??= to;
      // From step 2 on, a piece has arrived.
      if (how !== 'reset' || step < 2 || !countdown.hasFired) return;
      cluster.hold(!bytes.includes('["continue",0]'), 'a transfer begins again after a reset');
    };
    const isInstalled = () => member.events.some(({ type }) => type === 'snapshotInstalled');
    await cluster.until('the snapshot arrives', isInstalled);
    if (how !== 'flipped bit') checkPieces(cluster, member);
    cluster.sockets.onBytes = () => undefined;
    await cluster.recover();
    return countdown.hasFired;
  };
}

/** The digest would hide these bugs: the leader sends the snapshot again. */
function checkPieces(cluster: Cluster, { events }: Member): void {
  const isDropped = /wrong digest|more bytes/.test(JSON.stringify(events));
  cluster.hold(!isDropped, '(C12) pieces are mixed or repeated');
}

/** The first byte of a WebSocket frame with bytes (RFC 6455 §5.2). */
const binaryFrame = 0x82;

/** A step is a read from the file, at the start of a node. */
function loaded(how: End): Cut {
  return async (cluster, step) => {
    const member = cluster.any(cluster.leader);
    await cluster.down(member);
    // With this file, the node would not load the snapshot.
    member.folder.files.delete(recordsFileName);
    const countdown = new Countdown(step, () => cluster.end(member, how));
    const isLoaded = (): boolean => (member.status?.appliedIndex ?? 0) > 0;
    cluster.files.onCall = ({ id, type, name }) => {
      if (id === member.id && type === 'read' && isSnapshot(name)) countdown.count();
    };
    cluster.start(member);
    await cluster.until('the snapshot is loaded', () => countdown.hasFired || isLoaded());
    cluster.files.onCall = () => undefined;
    if (countdown.hasFired) await cluster.ended(member);
    await cluster.recover();
    return countdown.hasFired;
  };
}

/** A step is a place in the file, at least one in each piece of the state. The node must end. */
const damaged: Cut = async (cluster, step) => {
  const member = cluster.any(cluster.leader);
  // After a torn write, the node would wait for the others before it loads the snapshot.
  cluster.end(member, 'kill');
  const intact = member.folder.copy();
  const names = snapshotsOf(member).filter((name) => !isPartial(name));
  const files = names.map((name) => member.folder.get(name));
  const isWithin = files.every(({ bytes }) => step * 3000 < bytes.length);
  if (isWithin) {
    for (const file of files) flipBit(file.bytes, step * 3000);
    cluster.isolate(member);
    cluster.start(member);
    member.expectedError = /StoreError.*snapshot-/;
    await cluster.ended(member);
    member.folder = intact;
  }
  await cluster.recover();
  return isWithin;
};

export const cuts = {
  'written: kill': written('own', 'kill'),
  'written: power loss': written('own', 'power loss'),
  'written: stop': written('own', 'stop'),
  'written: full disk': written('own', 'full disk'),
  'received: power loss': written('received', 'power loss'),
  'received: stop': written('received', 'stop'),
  'received: full disk': written('received', 'full disk'),
  'sent: reset': sent('reset'),
  'sent: reset under load': sent('reset under load'),
  'sent: kill of the sender': sent('kill of the sender'),
  'sent: flipped bit': sent('flipped bit'),
  'loaded: power loss': loaded('power loss'),
  'loaded: stop': loaded('stop'),
  'loaded: flipped bit': damaged,
};
