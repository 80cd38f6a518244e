/** The steps of a membership change (§6), on a leader with a fake log. */
import { BehaviorSubject, Subject } from 'rxjs';
import { beforeEach, describe, expect, it } from 'vitest';
import { ChangeRefused, NotLeader, OutcomeUnknown, Refused } from '../../../adapters/errors.js';
import type { MemberAddress } from '../../../adapters/node/replica/requests/command-log.js';
import { MembershipChanger } from '../../../adapters/node/replica/duties/membership.js';
import type { CurrentConfig } from '../../../adapters/node/replica/status.js';
import type { MembershipChange, NodeStatus } from '../../../adapters/node/replica/protocol.js';
import { clusterOf, isJointConsensus, toFinalConfig } from '../../../lib/cluster-config.js';
import type { ClusterConfig } from '../../../lib/index.js';
import type { LogPosition } from '../../../lib/position.js';

const addressOf = (id: string): string => `127.0.0.1:710${id.slice(1)}`;

let config$: BehaviorSubject<CurrentConfig>;
let leader$: BehaviorSubject<string | null>;
/** The addresses and configurations that were logged, in order. */
let log: (MemberAddress | ClusterConfig)[];
/** The errors for the next proposed configurations. */
let refusals: Error[];
/** The running nodes, by address. */
let running: Map<string, { id: string; voters: string[] }>;
/** New members do not catch up. */
let isLagging = false;
/** The leader loses its role when it has proposed a joint configuration. */
let losesRole = false;
let addresses: Map<string, string>;
/** The log is upgraded when it has this many items. */
let upgradeAt: number;
let leader: MembershipChanger;

function take(config: ClusterConfig): void {
  const index = config$.value.index + 1;
  config$.next({ config, index, isCommitted: true });
  if (!isJointConsensus(config)) return;
  if (losesRole) leader$.next('n2');
  else take(toFinalConfig(config));
}

beforeEach(() => {
  addresses = new Map();
  log = [];
  upgradeAt = Infinity;
  refusals = [];
  isLagging = losesRole = false;
  const config = clusterOf(['n1', 'n2', 'n3']);
  config$ = new BehaviorSubject<CurrentConfig>({ config, index: 1, isCommitted: true });
  leader$ = new BehaviorSubject<string | null>('n1');
  running = new Map(['n1', 'n2', 'n3', 'n4'].map((id) => [addressOf(id), { id, voters: [] }]));
  const sender$ = new Subject<string>();
  leader = new MembershipChanger({
    id: 'n1',
    config$,
    leader$,
    sender$,
    timeoutMs: 300,
    retryDelayMs: 1,
    idleTimeoutMs: 50,
    stateMachine: {
      dispatch: async (item) => {
        log.push(item);
        if (item.address === null) addresses.delete(item.id);
        else addresses.set(item.id, item.address);
      },
      // A heartbeat, which all running nodes answer.
      read: async () => {
        await Promise.resolve();
        for (const { id } of running.values()) sender$.next(id);
      },
      changeConfig: async (next): Promise<LogPosition> => {
        const refusal = refusals.shift();
        if (refusal !== undefined) throw refusal;
        if (isLagging && isJointConsensus(next)) throw new Refused('notCaughtUp');
        log.push(next);
        take(next);
        return { term: 1, index: config$.value.index };
      },
    },
    logFormat: () => (log.length >= upgradeAt ? 5 : 0),
    addresses: () => addresses,
    addressOf: (id) => addresses.get(id) ?? (/^n[123]$/.test(id) ? addressOf(id) : undefined),
    askStatus: async (address) => (running.get(address) ?? null) as NodeStatus | null,
  });
});

const add = (id: string, address = addressOf(id)): MembershipChange => ({
  type: 'add',
  id,
  address,
});
const remove = (id: string): MembershipChange => ({ type: 'remove', id });
const members = (): ClusterConfig => config$.value.config;
const configs = (): ClusterConfig[] => log.filter((each) => 'voters' in each);

async function reasonOf(change: MembershipChange): Promise<string> {
  const error: unknown = await leader.change(change).then(
    () => 'done',
    (each: unknown) => each,
  );
  return error instanceof ChangeRefused ? error.reason : String(error);
}

describe('a node that is added', () => {
  it('gets an address, becomes a non-voter, and then a voter', async () => {
    await leader.change(add('n4'));
    expect(log.slice(0, 4)).toEqual(
      expect.arrayContaining([{ id: 'n4', address: addressOf('n4') }]),
    );
    expect(log.slice(4)).toEqual([
      { voters: ['n1', 'n2', 'n3'], newVoters: [], nonVoters: ['n4'] },
      { voters: ['n1', 'n2', 'n3'], newVoters: ['n1', 'n2', 'n3', 'n4'], nonVoters: [] },
    ]);
    expect(members().voters).toEqual(['n1', 'n2', 'n3', 'n4']);
    expect(addresses.get('n2')).toBe(addressOf('n2'));
  });

  it.each<[string, number, MembershipChange]>([
    ['before an add', 0, add('n4')],
    ['during an add', 1, add('n4')],
    ['before changeVoters', 0, { type: 'changeVoters', voters: ['n1', 'n4'] }],
  ])('gets no vote if it is older, and the log is upgraded %s', async (_, at, change) => {
    upgradeAt = at;
    addresses.set('n4', addressOf('n4'));
    expect(await reasonOf(change)).toBe('wrongNode');
    expect(members().voters).toEqual(['n1', 'n2', 'n3']);
  });

  it('is not added twice', async () => {
    await leader.change(add('n4'));
    const before = log.length;
    await leader.change(add('n4'));
    // The same node has another address, too.
    running.set('db-4:7104', { id: 'n4', voters: ['n1'] });
    await leader.change(add('n4', 'db-4:7104'));
    expect(log.length).toBe(before);
  });

  it('becomes a voter only when it has caught up (D14)', async () => {
    isLagging = true;
    const adding = leader.change(add('n4'));
    const waiting = { voters: ['n1', 'n2', 'n3'], newVoters: [], nonVoters: ['n4'] };
    await expect.poll(members).toEqual(waiting);
    isLagging = false;
    await adding;
    expect(members().voters).toContain('n4');
  });

  it('stays a non-voter if it does not catch up in time', async () => {
    isLagging = true;
    expect(await reasonOf(add('n4'))).toBe('notCaughtUp');
    expect(members()).toEqual({ voters: ['n1', 'n2', 'n3'], newVoters: [], nonVoters: ['n4'] });
    isLagging = false;
    running.set(addressOf('n4'), { id: 'n4', voters: ['n1'] });
    await leader.change(add('n4'));
    expect(members().voters).toContain('n4');
    expect(configs()).toHaveLength(2);
  });

  it('waits while the log refuses the change', async () => {
    refusals = [new Refused('notReady'), new Refused('changeInProgress')];
    await leader.change(add('n4'));
    expect(members().voters).toContain('n4');
  });

  it('is refused if the log keeps refusing the change', async () => {
    refusals = Array.from({ length: 1000 }, () => new Refused('changeInProgress'));
    expect(await reasonOf(add('n4'))).toBe('changeInProgress');
  });

  it.each(['invalidConfig', 'notReady'] as const)(
    'is refused with the reason of the log: %s',
    async (reason) => {
      refusals = Array.from({ length: 1000 }, () => new Refused(reason));
      await expect(leader.change(add('n4'))).rejects.toThrow(`in time (${reason})`);
    },
  );

  it.each<[string, MembershipChange]>([
    ['idTaken', add('n2', addressOf('n4'))],
    ['addressTaken', add('n5', addressOf('n2'))],
    ['unreachable', add('n5')],
    ['wrongNode', add('n5', addressOf('n4'))],
  ])('is refused without a change: %s', async (reason, change) => {
    expect(await reasonOf(change)).toBe(reason);
    expect(log).toEqual([]);
  });

  it('is refused if it belongs to another cluster', async () => {
    running.set(addressOf('n4'), { id: 'n4', voters: ['n4'] });
    expect(await reasonOf(add('n4'))).toBe('wrongNode');
    running.set(addressOf('n4'), { id: 'n4', voters: ['n4', 'n2'] });
    expect(await reasonOf(add('n4'))).toBe('done');
  });

  it('is refused if no majority would run', async () => {
    running.delete(addressOf('n2'));
    running.delete(addressOf('n3'));
    expect(await reasonOf(add('n4'))).toBe('noMajority');
    expect(log).toEqual([]);
  });
});

describe('a node that is removed', () => {
  it('is no longer a member, and can be removed again without an error', async () => {
    await leader.change(remove('n2'));
    expect(members()).toEqual(clusterOf(['n1', 'n3']));
    const before = log.length;
    await leader.change(remove('n2'));
    expect(log.length).toBe(before);
  });

  it('loses its address with the next change', async () => {
    await leader.change(remove('n2'));
    expect(addresses.has('n2')).toBe(true);
    await leader.change(add('n4'));
    expect(addresses.has('n2')).toBe(false);
    expect(await reasonOf(remove('n2'))).toBe('unknownNode');
  });

  it('may be the leader', async () => {
    await leader.change(remove('n1'));
    expect(members()).toEqual(clusterOf(['n2', 'n3']));
  });

  it('may be a non-voter', async () => {
    take({ ...members(), nonVoters: ['n4'] });
    await leader.change(remove('n4'));
    expect(members()).toEqual(clusterOf(['n1', 'n2', 'n3']));
    expect(configs()).toEqual([clusterOf(['n1', 'n2', 'n3'])]);
  });

  it('may be down', async () => {
    running.delete(addressOf('n3'));
    expect(await reasonOf(remove('n3'))).toBe('done');
  });

  it('is refused if the others would have no majority', async () => {
    running.delete(addressOf('n3'));
    expect(await reasonOf(remove('n2'))).toBe('noMajority');
    expect(log).toEqual([]);
  });

  it('is refused if it is the last voter or unknown (D16)', async () => {
    take(clusterOf(['n1']));
    expect(await reasonOf(remove('n1'))).toBe('lastVoter');
    expect(await reasonOf(remove('n9'))).toBe('unknownNode');
    expect(await reasonOf(remove('__proto__'))).toBe('unknownNode');
    expect(log).toEqual([]);
  });
});

describe('one change at a time', () => {
  it('refuses a second change', async () => {
    const first = leader.change(remove('n2'));
    expect(await reasonOf(add('n4'))).toBe('changeInProgress');
    await first;
    expect(await reasonOf(add('n4'))).toBe('done');
  });

  it('answers a repeated request with the result of the current change', async () => {
    isLagging = true;
    const first = reasonOf(add('n4'));
    const again = reasonOf(add('n4'));
    expect(await reasonOf(add('n4', addressOf('n5')))).toBe('changeInProgress');
    isLagging = false;
    expect(await Promise.all([first, again])).toEqual(['done', 'done']);
    expect(configs()).toHaveLength(2);
    for (const id of ['n3', 'n4']) running.delete(addressOf(id));
    const refused = [remove('n2'), remove('n2')].map(reasonOf);
    expect(await Promise.all(refused)).toEqual(['noMajority', 'noMajority']);
  });

  it('waits up to its timeout for a change of an earlier leader (D2)', async () => {
    const { config } = config$.value;
    config$.next({ config, index: 7, isCommitted: false });
    expect(await reasonOf(remove('n2'))).toBe('changeInProgress');
    expect(log).toEqual([]);
    const waiting = leader.change(remove('n2'));
    config$.next({ config, index: 7, isCommitted: true });
    await waiting;
    expect(members()).toEqual(clusterOf(['n1', 'n3']));
  });

  it('is refused with a hint to the next leader after a step-down', async () => {
    leader$.next('n2');
    config$.next({ ...config$.value, isCommitted: false });
    await expect(leader.change(remove('n2'))).rejects.toThrow(NotLeader);
  });

  it.each([
    ['add', add('n4')],
    ['remove', remove('n2')],
  ])('is unknown if the leader steps down after it was appended: %s', async (_, change) => {
    losesRole = true;
    await expect(leader.change(change)).rejects.toThrow(OutcomeUnknown);
  });

  it('is unknown if it was appended but not committed', async () => {
    refusals = [new OutcomeUnknown('lost')];
    await expect(leader.change(remove('n2'))).rejects.toThrow(OutcomeUnknown);
  });
});
