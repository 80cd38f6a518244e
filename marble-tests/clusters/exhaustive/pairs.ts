/** A scenario for each pair of features, and each number of voters that fits into four nodes. */
import type { ClusterConfig, NodeId } from '../../../lib/index.js';
import { clusterOf, isMember, toDemoted, toJointConsensus } from '../../../lib/index.js';
import type { Bounds } from './bounds.js';
import type { Cluster } from './cluster.js';
import type { Cast, Feature, FeatureName } from './features.js';
import { features } from './features.js';
import { furtherMarks } from './pair-bounds.js';
import type { Scenario } from './scenarios.js';
import { led } from './scenarios.js';

const names = Object.keys(features) as FeatureName[];

/** By names such as `a snapshot, reads, 3 voters`. */
export const pairs: Readonly<Record<string, Scenario>> = Object.fromEntries(
  names
    .flatMap((one, at) => names.slice(at + 1).map((other) => [one, other]))
    .flatMap((pair) => ['a', 'ab', 'abc', 'abcd'].flatMap((voters) => compose(pair, voters))),
);

/** Returns the named scenario, or none if a feature does not fit. */
function compose(pair: readonly FeatureName[], voters: string): [string, Scenario][] {
  const parts: Feature[] = pair.map((name) => features[name]);
  const nonVoters = pair.includes('a non-voter') ? ['n'] : [];
  const members = { ...clusterOf(voters.split('')), nonVoters };
  const change = pair.includes('a change of members') ? changeOf(members) : undefined;
  const ids = [...new Set([...members.voters, ...nonVoters, ...(change?.newVoters ?? [])])].join(
    '',
  );
  const successor = voters.slice(-1);
  const cast = { ids, voters, successor, behind: nonVoters[0] ?? successor };
  if (ids.length > 4 || parts.some((part) => part.fits?.(cast) === false)) return [];

  const prepare = (): Cluster => {
    const config = { announceCommits: false, limits: { trailingEntries: 0 } };
    const cluster = led({ voters: members.voters, config, successor, change }, ids);
    // A new voter must have been a learner.
    const added = change?.newVoters.filter((id) => !isMember(members, id)) ?? [];
    const learning = { ...members, nonVoters: added };
    if (added.length > 0) cluster.configure('a', learning).at('a', 't').settle(ids);
    for (const part of parts) part.prepare?.(cluster, cast);
    // A heartbeat is on its way when the search begins.
    return cluster.at('a', 't');
  };
  const name = `${pair.join(', ')}, ${voters.length} ${voters === 'a' ? 'voter' : 'voters'}`;
  const { gate = '', campaign = '' } = furtherMarks[name] ?? {};
  const searchesOf = (words: string): Bounds[] =>
    (words.match(/\S+/g) ?? []).map((further) => boundsOf(parts, cast, further));
  const reaches = parts.flatMap((part) => part.reaches(cast));
  return [[name, { prepare, reaches, gate: searchesOf(gate), campaign: searchesOf(campaign) }]];
}

/** Promotes a non-voter, adds a second or third voter, removes the leader, or demotes a fourth. */
function changeOf(members: ClusterConfig): ClusterConfig {
  const { voters, nonVoters } = members;
  if (nonVoters.length > 0) return toJointConsensus(members, nonVoters, []);
  if (voters.length < 3) return toJointConsensus(members, ['abc'.charAt(voters.length)], []);
  return voters.length === 3 ? toJointConsensus(members, [], ['a']) : toDemoted(members, 'c');
}

/** What both features allow, and the further marks of `pair-bounds.ts`. */
function boundsOf(parts: readonly Feature[], cast: Cast, further: string): Bounds {
  const only = (marks: RegExp): string => further.match(marks)?.join('') ?? '';
  const rows = [
    ...parts.flatMap((part) => part.allows(cast)),
    ['a', only(/[ap]/g)],
    [cast.ids.slice(1), only(/b/g).replaceAll('b', 'a')],
  ] as const;
  const at: Record<NodeId, string> = {};
  for (const [ids, marks] of rows) {
    if (marks !== '') for (const id of ids) at[id] = (at[id] ?? '') + marks;
  }
  const anywhere = only(/[jtx]/g);
  return { at, ...(anywhere !== '' && { anywhere }), rounds: 0 };
}
