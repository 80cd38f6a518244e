/** `rxraft/adapters/client` of the first release. */
import * as current from '../../reducer/client.js';
import { firstCodecs } from '../first-codecs.js';
import { callerNames, type CallerOptions, type Codecs, renamed } from '../options.js';

export * from '../../reducer/client.js';
export {
  /** @deprecated Use `RequestError`. */
  RequestError as MachineError,
} from '../../errors.js';

export interface ClientOptions<Command, Result> extends CallerOptions {
  readonly codecs?: Codecs<never, Command, Result>;
}

/** @deprecated Use `client` of `rxraft/client`. */
export function client<Command, Result>(
  urls: readonly string[],
  options: ClientOptions<Command, Result> = {},
): current.Client<Command, Result> {
  const codecs = firstCodecs(options.codecs);
  return current.client(urls, { ...renamed(options, callerNames), codecs });
}
