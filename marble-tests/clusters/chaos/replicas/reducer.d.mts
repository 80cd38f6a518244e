import type { Reducer } from '../../../../adapters/node/reducer/replica.js';
import type { CommandPosition } from '../../../../adapters/state-machine/options.js';
import type { Done, VersionedPosition, ReplicaCommand } from './requests.js';

export interface State extends VersionedPosition {
  readonly keys: Readonly<Record<string, string>>;
  /** The addresses of nodes that were added later. */
  readonly nodes: Readonly<Record<string, string>>;
}

export type Result = Omit<Done, 'outcome' | 'run' | 'samples'>;

export const initialState: State;

export type OnRun = (command: ReplicaCommand, at: CommandPosition, isLate: boolean) => void;

export function onceChecker(alarm: (text: string) => void): OnRun;

export function reducerWith(
  reducerVersion: number,
  onRun?: OnRun,
): Reducer<State, ReplicaCommand, Result>;
