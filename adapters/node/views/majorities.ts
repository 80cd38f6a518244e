/** Counts nodes against the voters. While the members change, there are two majorities (§6). */
import type { ClusterConfig } from '../../../lib/index.js';
import { isJointConsensus } from '../../../lib/index.js';
import { noCluster } from '../../../lib/internal.js';
import type { NodeAt } from './history.js';
import { lastIndexOf } from './history.js';

/** `2 of 3`, or `2 of 3 old and 3 of 4 new`. */
export function formatShare(config: ClusterConfig, counts: (id: string) => boolean): string {
  const share = (ids: readonly string[]): string => `${ids.filter(counts).length} of ${ids.length}`;
  return isJointConsensus(config)
    ? `${share(config.voters)} old and ${share(config.newVoters)} new`
    : share(config.voters);
}

/** The members by the log that would win an election (§5.4.1). */
export function newestConfig(nodes: readonly NodeAt[]): ClusterConfig {
  const lastTerm = ({ view }: NodeAt): number =>
    view.log.at(-1)?.term ?? (view.snapshotIndex > 0 ? view.term : 0);
  const [newest] = nodes
    .filter(({ view }) => view.config.voters.length > 0)
    .sort((a, b) => lastTerm(b) - lastTerm(a) || lastIndexOf(b.view) - lastIndexOf(a.view));
  return newest?.view.config ?? noCluster;
}
