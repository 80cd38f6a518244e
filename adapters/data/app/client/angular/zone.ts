/** With zone.js, a repeating timer in Angular's zone keeps the application from becoming stable. */
import { inject, NgZone } from '@angular/core';
import type { MonoTypeOperatorFunction } from 'rxjs';
import { isObservable, map, Observable } from 'rxjs';

/**
 * For an Observable that emits the handle of a node. The node and the functions of its handle run
 * outside of Angular's zone, and all their Observables emit inside of it. Call it where `inject`
 * works, or pass the zone.
 *
 *     readonly game = toSignal(room(options).pipe(outsideZone()));
 */
export function outsideZone<Handle extends { readonly state$: Observable<unknown> }>(
  zone: NgZone = inject(NgZone),
): MonoTypeOperatorFunction<Handle> {
  return (handle$) => bridged(zone, handle$).pipe(map((handle) => bridgedHandle(zone, handle)));
}

/** Subscribes and unsubscribes outside of the zone, and emits inside, so that views update. */
export function bridged<T>(zone: NgZone, source$: Observable<T>): Observable<T> {
  return new Observable((subscriber) => {
    const subscription = zone.runOutsideAngular(() =>
      source$.subscribe({
        next: (value) => zone.run(() => subscriber.next(value)),
        error: (error: unknown) => zone.run(() => subscriber.error(error)),
        complete: () => zone.run(() => subscriber.complete()),
      }),
    );
    return () => zone.runOutsideAngular(() => subscription.unsubscribe());
  });
}

function bridgedHandle<Handle extends object>(zone: NgZone, handle: Handle): Handle {
  const bridge = (value: unknown): unknown => (isObservable(value) ? bridged(zone, value) : value);
  const members: PropertyDescriptorMap = Object.getOwnPropertyDescriptors(handle);
  for (const member of Object.values(members)) {
    const value: unknown = member.value;
    if (isObservable(value)) member.value = bridged(zone, value);
    else if (typeof value === 'function') {
      member.value = (...args: unknown[]): unknown =>
        bridge(zone.runOutsideAngular((): unknown => value.apply(handle, args)));
    }
  }
  return Object.create(handle, members) as Handle;
}
