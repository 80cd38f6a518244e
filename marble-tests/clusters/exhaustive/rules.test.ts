/** The rules (Q) and (T) report a planted bug in a pair of features, without the other rules. */
import { expect, it } from 'vitest';
import { buildWith } from './build.js';

it.each([
  {
    rule: 'leads without the votes of a quorum',
    file: 'lib/election.ts',
    before: 'hasWon(state, state.votes)',
    after: 'true',
    scenario: 'a second election, reads, 4 voters',
  },
  {
    rule: 'commits an entry that no quorum has on disk',
    file: 'lib/quorum.ts',
    before: 'majorityValue(config.voters, valueOf)',
    after: 'majorityValue([...config.voters, ...config.nonVoters], valueOf)',
    scenario: 'a non-voter, reads, 2 voters',
  },
  {
    rule: 'answers a read that no quorum has confirmed',
    file: 'lib/reads.ts',
    before: 'quorumValue(state.log.latestConfig,',
    after: 'quorumValue({ ...state.log.latestConfig, newVoters: [] },',
    scenario: 'a change of members, reads, 1 voter',
  },
  {
    rule: 'changes its vote within a term',
    file: 'lib/election.ts',
    before: 'state.votedFor === null || state.votedFor === call.from',
    after: 'true',
    scenario: 'a transfer, a second election, 3 voters',
  },
  {
    rule: 'votes for a candidate with an older log',
    file: 'lib/election.ts',
    before: ' || !upToDate',
    after: '',
    scenario: 'a change of members, a second election, 3 voters',
  },
  {
    rule: 'commits an entry that its leader has not committed',
    file: 'lib/replication.ts',
    before: 'Math.min(call.commitIndex, established)',
    after: 'established',
    scenario: 'a transfer, reads, 2 voters',
  },
  {
    rule: 'changes the members while an earlier change may be uncommitted',
    file: 'lib/membership.ts',
    before: 'state.commitIndex < state.termStart',
    after: 'false',
    scenario: 'a change of members, a second election, 3 voters',
  },
  {
    rule: 'skips the joint consensus',
    file: 'lib/membership.ts',
    before: 'return isDemotion(from, to);',
    after: 'return true;',
    scenario: 'a change of members, reads, 2 voters',
  },
  {
    rule: 'skips the joint consensus',
    file: 'lib/membership.ts',
    before: 'remaining.length === from.voters.length - 1',
    after: 'true',
    scenario: 'a change of members, reads, 3 voters',
  },
  {
    rule: 'promotes a learner that joins',
    file: 'lib/membership.ts',
    before: '(isStored && match < Math.max(awaited ?? 0, state.termStart))',
    after: 'false',
    scenario: 'a founder that joins again',
  },
])('reports a node that $rule, in $scenario', async ({ rule, scenario, ...change }) => {
  const { scenarioNamed, search } = await buildWith({ name: rule, ...change });
  const { prepare, gate } = scenarioNamed(scenario);
  const options = { ignored: new RegExp(`^(?!.*${rule})`), timeLimitMs: 120_000 };
  const isReported = gate.some(
    (bounds) => search(prepare(), { ...options, bounds }).outcome === 'violation',
  );
  expect(isReported).toBe(true);
});
