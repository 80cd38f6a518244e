/** Three loops for a diagram, with the election timeouts of a `ReplicaCluster`. */
import type { Observable } from 'rxjs';
import { BehaviorSubject, map } from 'rxjs';
import { clock } from '../../../adapters/clock/clock.js';
import { memoryNetwork, partition } from '../../../adapters/network/memory-network.js';
import type { StateMachine } from '../../../adapters/state-machine/state-machine.js';
import { stateMachine } from '../../../adapters/state-machine/state-machine.js';
import { memoryStore } from '../../../adapters/storage/memory-store.js';
import type { Action, NodeId, RaftConfig } from '../../../lib/index.js';
import { loop, raft, shareNode } from '../../../lib/index.js';

export type Batch<Command> = readonly Command[];

export const timing = { electionTimeoutMs: { minimum: 4, jitter: 8 }, heartbeatMs: 2 };

interface Rules<State, Command, Result> {
  readonly reducer: (state: State, command: Command) => { state: State; result: Result };
  readonly initialState: State;
}

interface Loops<State, Command, Result> {
  readonly node: (id: NodeId) => {
    readonly machine: StateMachine<State, Command, Result>;
    readonly action$: Observable<Action>;
  };
  /** The nodes that are cut off from the others. */
  readonly cut$: BehaviorSubject<readonly NodeId[]>;
}

export function loops<State, Command, Result>(
  rules: Rules<State, Command, Result>,
  config: Pick<RaftConfig, 'announceCommits' | 'limits'> = {},
): Loops<State, Command, Result> {
  const initialVoters = ['a', 'b', 'c'];
  const cut$ = new BehaviorSubject<readonly NodeId[]>([]);
  const network = memoryNetwork<Batch<Command>, State>({
    link: (from, to) => partition(cut$.pipe(map((cut) => cut.includes(from) !== cut.includes(to)))),
  });
  const nodes = initialVoters.map((id, place) => {
    const { recovered, storage } = memoryStore<Batch<Command>, State>();
    const machine = stateMachine<State, Command, Result>(rules);
    const action$ = loop(raft({ id, initialVoters, ...recovered, ...config }), {
      clock: clock({ ...timing, random: () => place / (place + 1) }),
      storage,
      network: network.node(id),
      stateMachine: machine.adapter,
    }).pipe(shareNode());
    action$.subscribe();
    return { machine, action$ };
  });
  return { cut$, node: (id) => nodes[initialVoters.indexOf(id)] as (typeof nodes)[number] };
}
