/** `rxraft/adapters/observe` of the first release. */
import * as current from '../../reducer/observe.js';
import { type Codecs, type Reconnecting, renamed } from '../options.js';

export type { Observed, ObserverStatus } from '../../reducer/observe.js';

export interface ObserveOptions<State, Command, Result>
  extends current.ObserveOptions<State, Command, Result>, Reconnecting {
  readonly codecs?: Codecs<State, Command, Result>;
  readonly setBackMs?: number;
  readonly silenceMs?: number;
}

const names = {
  reconnectMs: 'reconnectDelayMs',
  setBackMs: 'rollbackTimeoutMs',
  silenceMs: 'idleTimeoutMs',
} as const;

/** @deprecated Use `observe` of `rxraft/client`. */
export function observe<State, Command, Result>(
  urls: readonly string[],
  options: ObserveOptions<State, Command, Result>,
): current.Observed<State> {
  return current.followState(urls, renamed(options, names), false);
}
