/** The store on a node with a disk and a port. */
import { getHeapStatistics } from 'node:v8';
import { ConfigError } from '../../lib/config.js';
import type { Identity } from '../rpc/identity.js';
import { HostedNode } from '../server/host.js';
import type { HostOptions } from '../server/options.js';
import type { KeyValueApplication } from './application.js';
import { askStore } from './ask.js';
import { answerPage } from './dashboard.js';
import { expireKeys } from './deadlines.js';
import { keyRoute } from './http.js';
import type { Answer, Request } from './protocol.js';
import { auditLabels, refuseKeys } from './rights.js';

/** Lower values save disk space and shorten a restart, but reduce the throughput. */
export const snapshotAfter = { entries: 10_000, bytes: 128 << 20, commands: 500_000 };

/** Adds the defaults. Throws a ConfigError. */
export function storeSettingsOf(options: {
  readonly maxStateBytes?: number;
  readonly onWarning?: ((text: string) => void) | undefined;
}): { maxStateBytes: number; warn: (text: string) => void } {
  const { maxStateBytes = getHeapStatistics().heap_size_limit / 2 } = options;
  if (!(maxStateBytes > 0)) throw new ConfigError('maxStateBytes', 'give a number above 0');
  const warn = options.onWarning ?? ((text: string) => console.warn(`rxraft: ${text}`));
  return { maxStateBytes, warn };
}

/** Starts the node. Throws a ConfigError. */
export function hostStore(options: HostOptions, application: KeyValueApplication): HostedNode {
  const ask = (request: Request, who: Identity): Promise<Answer> =>
    askStore(
      { ask: (asked) => host.answer(asked, who), isUpgraded: application.upgrade.isDone },
      request,
    );
  const host: HostedNode = new HostedNode(
    {
      ...options,
      snapshotEvery: { ...snapshotAfter, ...options.snapshotEvery },
      authorize: refuseKeys,
      describe: auditLabels,
      route: () => keyRoute(ask),
      onPageRequest: (request, _, who) => answerPage(request, ask, who),
    },
    application,
    [expireKeys(application)],
  );
  return host;
}
