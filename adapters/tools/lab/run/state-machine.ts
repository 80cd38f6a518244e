/** What the nodes of the lab replicate: a state for each key. Commands and states are texts. */
import type { Change } from './history.js';
import { writeOf } from './plan.js';

export interface KeyReducer {
  readonly initialState: string;
  readonly apply: (state: string, value: string) => string;
}

/** The default: a write replaces the value of its key. */
export const lastValue: KeyReducer = { initialState: '–', apply: (_, value) => value };

export class LabStateMachine {
  /** Replaced on each change, because views keep it. The newest write is last. */
  values: ReadonlyMap<string, string> = new Map();

  constructor(private readonly reducer: KeyReducer) {}

  read(key: string): string {
    return this.values.get(key) ?? this.reducer.initialState;
  }

  apply(command: string): Change {
    const { key, value } = writeOf(command);
    const before = this.read(key);
    const after = this.reducer.apply(before, value);
    const values = new Map(this.values);
    values.delete(key);
    this.values = values.set(key, after);
    return { before, after };
  }

  snapshot(): string {
    return JSON.stringify([...this.values]);
  }

  restore(snapshot = '[]'): void {
    this.values = new Map(JSON.parse(snapshot) as [string, string][]);
  }
}
