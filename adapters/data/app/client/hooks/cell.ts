import { useSyncExternalStore } from 'react';

/** State that renders at once. React holds back a `setState` within an action until that ends. */
export class Cell<State> {
  private readonly listeners = new Set<() => void>();

  constructor(private state: State) {}

  readonly get = (): State => this.state;

  readonly subscribe = (listener: () => void): (() => void) => {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  };

  set(state: State): void {
    this.state = state;
    for (const listener of this.listeners) listener();
  }
}

export function useCell<State>({ subscribe, get }: Cell<State>): State {
  return useSyncExternalStore(subscribe, get, get);
}
