/** Faults of the links between nodes: each set of links with each kind of fault. */
import type { Random } from '../../../adapters/tools/testing/simulation/faults.js';
import type { Fault, FaultContext } from './fault.js';
import { shuffled } from './fault.js';
import type { ChaosCluster, NodeLink } from './chaos-cluster.js';
import type { LinkState } from './proxy.js';
import { clear } from './proxy.js';

/** Selects links. */
type LinkSelector = (
  others: readonly string[],
  first: string,
  random: Random,
) => (link: NodeLink) => boolean;

/** `first` is often the leader. `others` has the remaining ids. */
const selectors: Readonly<Record<string, LinkSelector>> = {
  'one node alone': (_, first) => (link) => link.from === first || link.to === first,
  'from one node': (_, first) => (link) => link.from === first,
  'to one node': (_, first) => (link) => link.to === first,
  'two halves': (others, first, random) => {
    const half = new Set([first, ...others.slice(0, random.between(0, others.length - 2))]);
    return (link) => half.has(link.from) !== half.has(link.to);
  },
  'two nodes of all': (others, first) => {
    const pair = new Set([first, others[0]]);
    return (link) => pair.has(link.from) && pair.has(link.to);
  },
  /** The first node reaches all others. They only reach the nodes in their own half. */
  bridge: (others, first) => {
    const half = new Set(others.slice(0, Math.ceil(others.length / 2)));
    return ({ from, to }) => from !== first && to !== first && half.has(from) !== half.has(to);
  },
  'some links': (_, __, random) => () => random.chance(0.4),
  'all links': () => () => true,
};

type RandomState = (random: Random) => LinkState;

const linkStates: Readonly<Record<string, RandomState>> = {
  cut: () => ({ type: 'cut' }),
  held: () => ({ type: 'held' }),
  'half open': () => ({ type: 'swallowed' }),
  slow: (random) => ({
    type: 'slow',
    delayMs: random.between(5, 250),
    spreadMs: random.between(0, 250),
  }),
};

function selectLinks(
  { cluster, random }: FaultContext,
  selector: LinkSelector,
): readonly NodeLink[] {
  const first = randomNode(cluster, random);
  const others = cluster.ids.filter((id) => id !== first);
  return cluster.links.filter(selector(shuffled(others, random), first, random));
}

function randomNode({ leader, ids }: ChaosCluster, random: Random): string {
  const any = random.pick(ids) ?? '';
  return random.chance(0.5) ? (leader ?? any) : any;
}

function logFault({ cluster }: FaultContext, what: string, links: readonly NodeLink[]): void {
  cluster.log(`${what}: ${links.map(({ from, to }) => `${from}→${to}`).join()}`);
}

function linkFault(kind: string, selector: LinkSelector, randomState: RandomState): Fault {
  return {
    name: kind,
    run: async (context) => {
      const links = selectLinks(context, selector);
      const state = randomState(context.random);
      logFault(context, `${kind} ${JSON.stringify(state)}`, links);
      for (const { proxy } of links) proxy.set(state);
      await context.pause(500, 5000);
      for (const { proxy } of links) proxy.set(clear);
    },
  };
}

/** Connections are reset several times. New ones can be opened at once. */
const lostConnections: Fault = {
  name: 'lost connections',
  run: async (context) => {
    const links = selectLinks(context, () => () => context.random.chance(0.5));
    logFault(context, 'lost connections', links);
    for (let times = context.random.between(5, 15); times > 0; times -= 1) {
      context.random.pick(links)?.proxy.reset();
      await context.pause(20, 400);
    }
  },
};

export const linkFaults: readonly Fault[] = [
  lostConnections,
  ...Object.entries(selectors).flatMap(([where, selector]) =>
    Object.entries(linkStates).map(([how, randomState]) =>
      linkFault(`${where} ${how}`, selector, randomState),
    ),
  ),
];
