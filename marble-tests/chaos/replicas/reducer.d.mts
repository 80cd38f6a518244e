import type { Reducer } from '../../../adapters/reducer/replica.js';
import type { Done, VersionedPosition, ReplicaCommand } from './requests.js';

export interface State extends VersionedPosition {
  readonly keys: Readonly<Record<string, string>>;
  /** The addresses of nodes that were added later. */
  readonly nodes: Readonly<Record<string, string>>;
}

export type Result = Omit<Done, 'outcome' | 'run' | 'samples'>;

export const initialState: State;

export function reducerWith(
  alarm: (text: string) => void,
  reducerVersion: number,
  places: Map<string, string>,
): Reducer<State, ReplicaCommand, Result>;
