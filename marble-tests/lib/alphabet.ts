/** The alphabet of `rxraft/testing`, and nodes without streams. */
import type { MonoTypeOperatorFunction } from 'rxjs';
import { map, pipe } from 'rxjs';
import type { Action, Input, Message, PreVoteCall, RaftConfig } from '../../lib/index.js';
import { Node, ofType } from '../../lib/index.js';
import {
  persisted,
  preVote,
  received,
  timedOut,
  vote,
} from '../../adapters/tools/testing/alphabet.js';

export {
  abc,
  at,
  entriesAfter,
  logOf,
  commandsAfter,
  snapshotAt,
  restarted,
  pristine,
  timedOut,
  minimumElapsed,
  preVoted,
  persisted,
  received,
  readRequested,
  proposed,
  configProposed,
  transferLeadership,
  snapshotTaken,
  snapshotReceived,
  preVoteCall,
  preVote,
  voteCall,
  vote,
  call,
  reply,
  removalNotice,
  timeoutNow,
  timer,
  apply,
  committed,
  persist,
  send,
  broadcast,
  roleChanged,
  configChanged,
  accepted,
  rejected,
  transferred,
  readReady,
  readRefused,
  dropped,
} from '../../adapters/tools/testing/alphabet.js';

export type TestInput = Input<string, string>;
export type TestAction = Action<string, string>;
export type TestNode = Node<string, string>;
type Config = RaftConfig<string, string>;

/** Selects the actions that a diagram shows. It leaves out `startedFrom`, which is for stores. */
export function showing(...types: TestAction['type'][]): MonoTypeOperatorFunction<TestAction> {
  return pipe(
    ofType<TestAction, TestAction['type']>(...types),
    map((action) => {
      if (action.type !== 'persist') return action;
      const { startedFrom, ...write } = action;
      return startedFrom ? write : action;
    }),
  );
}

// Nodes without streams.

/** Handles the inputs in one turn, and returns its actions. */
export function handle(node: TestNode, ...inputs: readonly TestInput[]): TestAction[] {
  for (const input of inputs) node.handle(input);
  return node.take();
}

/** As `handle`, with a disk that answers at once, until no actions are pending. */
export function settle(node: TestNode, ...inputs: readonly TestInput[]): TestAction[] {
  const all = handle(node, ...inputs);
  for (let next = all; ; all.push(...next)) {
    const writes = only(next, 'persist');
    if (writes.length === 0 && !node.isMoreDue) return all;
    next = handle(node, ...writes.map((write) => persisted(write.sequence)));
  }
}

/** A node after its first turn. */
export function started(config: Config): TestNode {
  const node: TestNode = new Node(config);
  settle(node);
  return node;
}

/**
 * An election timeout, and the pre-votes of all other voters: the node becomes a candidate, if it
 * may.
 */
export function campaign(node: TestNode): TestAction[] {
  const actions = settle(node, timedOut);
  const calls = sent(actions).filter(([, message]) => message.type === 'preVoteCall');
  const replies = calls.map(([to, message]) =>
    received(preVote(to, 0, (message as PreVoteCall).round)),
  );
  return [...actions, ...settle(node, ...replies)];
}

/** A node after an election in which it got these votes. */
export function leading(config: Config, ...voters: readonly string[]): TestNode {
  const node = started(config);
  campaign(node);
  settle(node, ...voters.map((id) => received(vote(id, node.currentTerm))));
  return node;
}

export function only<T extends TestAction['type']>(
  actions: readonly TestAction[],
  type: T,
): Extract<TestAction, { readonly type: T }>[] {
  return actions.filter(
    (action): action is Extract<TestAction, { readonly type: T }> => action.type === type,
  );
}

/** All messages, as [receiver, message]. */
export function sent(actions: readonly TestAction[]): [string, Message<string>][] {
  return actions
    .filter((action) => action.type === 'sendMessage' || action.type === 'broadcastMessage')
    .flatMap((action) =>
      [action.to].flat().map((to): [string, Message<string>] => [to, action.message]),
    );
}

/** The messages to one node. */
export function sentTo(actions: readonly TestAction[], id: string): Message<string>[] {
  return sent(actions).flatMap(([to, message]) => (to === id ? [message] : []));
}
