/** What a program can do with its node, whatever that replicates. */
import type { Observable } from 'rxjs';
import { distinctUntilChanged, map } from 'rxjs';
import { keepContext } from '../clock/async-context.js';
import { promiseOf } from '../clock/virtual-time.js';
import { errorMessage, NotApplied } from '../errors.js';
import type { Replica } from './options.js';
import { validateVoters } from './protocol.js';
import type { ReplicaNode } from './replica-node.js';

export type NodeHandle = Omit<
  Replica<unknown, never, unknown>,
  'state' | 'state$' | 'select' | 'dispatch' | 'dispatch$' | 'read'
>;

/** `ended`: settles when the node and all around it have ended. */
export function handleOf<S>(node: ReplicaNode<S>, ended: Promise<void> = node.ended): NodeHandle {
  const { status$, loaded$ } = node.tracker;
  const { id, application } = node.options;
  // The program may neither await `started` nor subscribe to a stream.
  ended.catch((error: unknown) => application.warn?.(`${id} has ended: ${errorMessage(error)}`));
  const started = promiseOf<undefined>(
    (receiver) =>
      loaded$.subscribe((isLoaded) => {
        if (isLoaded) return receiver.resolve(undefined);
        ended.then(
          () => receiver.reject(new NotApplied('the node was stopped during its start')),
          (error: unknown) => receiver.reject(error),
        );
      }),
    node.scheduler,
  );
  started.catch(() => undefined);
  return {
    ...{ id, started, scheduler: node.scheduler },
    role$: part(status$, ({ role }) => role),
    leader$: part(status$, ({ leaderId }) => leaderId),
    isLeader$: part(status$, ({ role, priority }) => role === 'leader' && priority !== 0),
    status$: keepContext(status$),
    changeVoters: async (voters) => {
      const fault = validateVoters(voters);
      if (fault !== null) throw new NotApplied(fault);
      await node.client.change({ type: 'changeVoters', voters });
    },
    stop: () => {
      void node.stop();
      return ended;
    },
  };
}

function part<T, Part>(source$: Observable<T>, selector: (value: T) => Part): Observable<Part> {
  return source$.pipe(map(selector), distinctUntilChanged(), keepContext);
}
