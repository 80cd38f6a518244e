/** A budget or a deadline sees the entries of earlier leaders only when they are applied. */
import type { Observable } from 'rxjs';
import { EMPTY, first, merge } from 'rxjs';
import { NotLeader } from '../../../errors.js';
import type { Service } from '../machine.js';
import type { NodeView } from '../node-view.js';

/**
 * Holds the commands back, in their order, while `isBehind`. `Admission` limits them. It checks
 * again after each applied entry, and when `changed$` emits.
 */
export function holdWrites(
  { id, tracker: { applied$, leader$ } }: NodeView,
  isBehind: () => boolean,
  write: Service['write'],
  changed$: Observable<unknown> = EMPTY,
): Service['write'] {
  const held: Parameters<Service['write']>[] = [];
  const leads = (): boolean => leader$.value === id;
  const release = (): void => {
    for (const [command, receiver] of held.splice(0)) {
      try {
        if (leads()) write(command, receiver);
        else receiver.reject(new NotLeader(leader$.value));
      } catch (error) {
        receiver.reject(error);
      }
    }
  };
  return (command, receiver) => {
    if (held.length === 0 && !isBehind()) return write(command, receiver);
    if (held.push([command, receiver]) > 1) return;
    merge(applied$, leader$, changed$)
      .pipe(first(() => !leads() || !isBehind(), null))
      .subscribe(release);
  };
}
