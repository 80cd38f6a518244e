/** What a node reports to its operator, and the sentences for it. */
import type { LogIndex, NodeId, Role, Term } from '../../../lib/index.js';
import type { NetworkEvent } from '../../network/internal.js';
import { oldestProtocolVersion } from '../../network/websocket/internal.js';
import type { UnreachablePeer } from '../replica/duties/address-book.js';
import { conflictNotice, timeoutOption } from './monitoring/verdict.js';
import { refusalOf } from '../replica/older-members.js';
import type { DiskEvent } from '../replica/start/disk-check.js';
import type { SecurityEvent } from './security/security.js';

/** Events that an operator should see. */
export type HostEvent =
  | { readonly type: 'listening'; readonly address: string }
  /** No contact has answered yet. The node keeps trying. */
  | { readonly type: 'contactsUnreachable'; readonly contacts: readonly string[] }
  /** Another node could not be reached for some seconds. This one keeps trying. */
  | ({ readonly type: 'peerUnreachable' } & UnreachablePeer)
  | {
      readonly type: 'roleChanged';
      readonly role: Role;
      readonly currentTerm: Term;
      readonly leaderId: NodeId | null;
    }
  /** The node was far behind, and received the leader's snapshot instead of log entries. */
  | { readonly type: 'snapshotInstalled'; readonly index: LogIndex }
  /** The log of the leader conflicts with entries that this node knows to be committed. */
  | { readonly type: 'logConflict' }
  /** The cluster has a leader, but has not added this node, or has removed it. */
  | { readonly type: 'notMember' }
  /** Another node runs a release before 0.8. This one ignores it until it is upgraded. */
  | { readonly type: 'olderMember'; readonly id: NodeId }
  | DiskEvent
  | SecurityEvent
  | { readonly type: 'network'; readonly event: NetworkEvent };

/** The events after which an operator has something to do or to check. */
export const warningEvents: readonly HostEvent['type'][] = [
  'contactsUnreachable',
  'peerUnreachable',
  'waitingForNodes',
  'copyUnconfirmed',
  'tailCut',
  'tailUnconfirmed',
  'severalHistories',
  'diskReplaced',
  'logConflict',
  'notMember',
  'olderMember',
  'certificateExpires',
  'certificateWarning',
  'certsRefused',
  'auditEnded',
];

export const notMemberNotice =
  'is not a member of the cluster: add it with "rxraft add", or with changeVoters on a member. ' +
  'If it was removed, stop it';

/** The line to print for an event, without the id of the node. Null: print nothing. */
export function describeEvent(event: HostEvent, folder: string): string | null {
  switch (event.type) {
    case 'listening':
      return `listens on ${event.address}: process ${process.pid}, data in ${folder}`;
    case 'contactsUnreachable':
      return `can't reach a member at ${event.contacts.join(', ')} yet, and keeps trying`;
    case 'peerUnreachable': {
      const addresses = event.addresses.join(' or ');
      const text = `can't reach ${event.id} at ${addresses}, and keeps trying: ${event.cause}`;
      if (!event.cause.endsWith('handshake in time')) return text;
      return `${text}. If it runs and is far away, raise ${timeoutOption}`;
    }
    case 'roleChanged':
      if (event.role === 'leader') return `leads in term ${event.currentTerm}`;
      if (event.leaderId === null) return null;
      return `follows ${event.leaderId} in term ${event.currentTerm}`;
    case 'snapshotInstalled':
      return `was far behind and installed the leader's snapshot up to entry ${event.index}`;
    case 'logConflict':
      return conflictNotice;
    case 'notMember':
      return notMemberNotice;
    case 'olderMember':
      return refusalOf([event.id]);
    case 'auditEnded':
      return `stopped the audit log: can't write ${event.path} (${event.cause})`;
    case 'certificateExpires': {
      const date = event.until.toISOString().slice(0, 10);
      return `needs a new certificate before ${date}: see rxraft certs`;
    }
    case 'certificateWarning':
      return event.text;
    case 'certsRefused':
      return `keeps its old certificates and tokens: ${event.cause}`;
    case 'waitingForNodes':
      return event.missing.length > 0
        ? `waits for ${event.missing.join(' and ')}: a new cluster begins when all its nodes run`
        : `waits for the leader of the other nodes: ${folder} lacks data that they have`;
    case 'copyUnconfirmed':
      return `waits for ${event.missing.join(' and ')}: ${folder} may be an old copy`;
    case 'tailCut':
      return `can't read the last write in ${folder}, as after a power loss, and drops it`;
    case 'tailUnconfirmed':
      return (
        `waits for ${event.missing.join(' and ')}: the last write in ${folder} is ` +
        'unreadable, and may have been acknowledged. If they are lost, see rxraft recover'
      );
    case 'severalHistories':
      return `waits: ${event.nodes.join(' and ')} have different histories. Stop the wrong nodes`;
    case 'diskReplaced':
      return (
        `gets its data from the other nodes up to entry ${event.index}, because ${folder} ` +
        (event.wasEmpty ? 'was empty' : 'is out of date')
      );
    case 'diskCaughtUp':
      return `has all data up to entry ${event.index}, and is a voter`;
    case 'network':
      return lineOfNetwork(event.event);
  }
}

function lineOfNetwork(event: NetworkEvent): string | null {
  switch (event.type) {
    case 'refused': {
      const peer = event.from === null ? 'a peer' : `the node ${JSON.stringify(event.from)}`;
      const text = event.reason === 'sender' ? unknownPeer : reasonText(event.reason);
      return `rejected the connection of ${peer}: ${text}`;
    }
    case 'disconnected': {
      const { to, address, cause } = event;
      const [, reason] = /^refused.*?(\w+)$/.exec(cause) ?? [];
      if (reason === undefined) return null;
      if (reason === 'receiver') return `can't reach ${to}: another node is at ${address}`;
      const text = reason === 'sender' ? unknownToPeer : reasonText(reason);
      return `was rejected by ${to}: ${text}`;
    }
    case 'unsent':
      if (event.reason !== 'tooLarge') return null;
      return `can't send an entry to ${event.to}: it is longer than maxFrameBytes of the network`;
    case 'transferFailed':
      return `could not send its snapshot to ${event.to}: ${event.cause}`;
    default:
      return null;
  }
}

const unknownPeer = 'it is not a known member. This node looks for changes of the members';

const unknownToPeer =
  'this node is not a known member. See rxraft status: if the node was removed while it was ' +
  'down, it is no longer needed';

function reasonText(reason: string): string {
  if (reason === 'certificate') {
    return 'its certificate is not for this id. Start each node with its own certificate';
  }
  if (reason === 'cluster') return 'it belongs to another cluster. Check the addresses and --data';
  if (reason === 'replaced') return 'another process has taken over the id. Stop the older one';
  if (reason === 'history') {
    return 'it was founded, restored or recovered separately. Check the addresses and --data';
  }
  if (reason === 'version') {
    const advice = 'Upgrade the older node';
    return `the other node does not support protocol ${oldestProtocolVersion}. ${advice}`;
  }
  if (reason !== 'initialVoters') return reason;
  return 'its initial members differ. Give all nodes of a new cluster the same --peers (nodes)';
}
