/** `rxraft/adapters/key-value-client` of the first release. */
import * as current from '../../key-value/client.js';
import { callerNames, type CallerOptions, renamed } from '../options.js';

export * from '../../key-value/client.js';
export {
  /** @deprecated Use `RequestError`. */
  RequestError as MachineError,
} from '../../errors.js';

/** @deprecated Use `keyValueClient` of `rxraft/key-value`. */
export function keyValueClient<Key, Value>(
  urls: readonly string[],
  options: CallerOptions & current.KeyValueCodecs<Key, Value>,
): current.KeyValueClient<Key, Value>;
/** @deprecated Use `keyValueClient` of `rxraft/key-value`. */
export function keyValueClient(
  urls: readonly string[],
  options?: CallerOptions,
): current.KeyValueClient<string, string>;
export function keyValueClient(urls: readonly string[], options: CallerOptions = {}): unknown {
  return current.keyValueClient(urls, renamed(options, callerNames));
}
