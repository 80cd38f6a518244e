/** What a step of a plan does to the cluster as it is at that moment, which may be nothing. */
import { isMember } from '../../../../lib/index.js';
import { sameIds } from '../../../../lib/internal.js';
import type { LabNode } from './node.js';
import type { Operation, StepType } from './plan.js';
import { groupsOf, linksBetween } from './plan.js';
import type { Sentence } from './sentences.js';
import { listed, sentences } from './sentences.js';

/** The state before the step. */
export interface Situation {
  /** Undefined for a step on links. */
  readonly node: LabNode | undefined;
  readonly leader: LabNode | undefined;
  readonly cut: ReadonlySet<string>;
}

type Describe = (step: Operation, situation: Situation) => string;

const noEffect = (cause: string): string => `Nothing happens: ${cause}.`;

/** For a step that needs a process. */
const unlessDown =
  (describe: (id: string, node: LabNode) => string): Describe =>
  ({ on }, { node }) =>
    node?.isUp ? describe(on, node) : noEffect(`${on} is down`);

const request =
  (what: (step: Operation) => string): Describe =>
  (step, { node }) =>
    `A client asks ${step.on} ${what(step)}.` +
    (node?.isUp ? '' : ` ${step.on} is down, so the client tries the next node.`);

/** They name no actor: a scene or a link can have made the steps. */
const steps: { readonly [T in StepType]: Describe } = {
  write: request(({ key, value }) => `to write ${key} = ${value}`),
  read: request(({ key }) => `for ${key}`),
  kill: unlessDown((id) => `${id} is killed. It keeps its disk, and loses its memory.`),
  start: ({ on }, { node }) => {
    if (node?.isUp) return noEffect(`${on} ${node.isPaused ? 'is only paused' : 'runs already'}`);
    return starts(on, node);
  },
  pause: unlessDown((id, { isPaused }) =>
    isPaused
      ? noEffect(`${id} is paused already`)
      : `${id} is paused. It keeps its memory, and does nothing.`,
  ),
  resume: unlessDown((id, { isPaused }) =>
    isPaused ? `${id} goes on, from where it was.` : noEffect(`${id} is not paused`),
  ),
  cut: ({ on }, { cut }) =>
    linksBetween(on).every((link) => cut.has(link))
      ? noEffect('these links are cut already')
      : `The network is cut: ${sides(on, 'can’t reach')}.`,
  heal: ({ on }, { cut }) => {
    if (on === '') return cut.size > 0 ? 'The network is healed.' : noEffect('no link is cut');
    return linksBetween(on).some((link) => cut.has(link))
      ? `The network is healed: ${sides(on, 'can reach')}.`
      : noEffect('these links are not cut');
  },
  slowDisk: ({ on, value }, { node }) => {
    const ms = Number(value);
    if (ms === node?.diskMs) {
      return noEffect(`the disk of ${on} ${ms === 0 ? 'is fast' : `takes ${ms} ms`} already`);
    }
    return ms === 0
      ? `The disk of ${on} is fast again.`
      : `Each write to the disk of ${on} takes ${ms} ms.`;
  },
  timeOut: unlessDown((id, { isPaused, core }) => {
    if (isPaused) return `${id} is paused, so its timer runs out only when it goes on.`;
    return core?.role === 'leader'
      ? `${id} leads, so it has no election timer. Its heartbeat is due early.`
      : `The election timer of ${id} runs out early.`;
  }),
  transfer: ({ on }, { node, leader }) => {
    if (leader === undefined) return noEffect(`no leader can hand over to ${on}`);
    if (leader === node) return noEffect(`${on} leads already`);
    return `The leader is asked to hand over to ${on}.`;
  },
  add: ({ on }, { node, leader }) => {
    const config = leader?.core?.config;
    const isKnown = config !== undefined && isMember(config, on);
    if (node?.isUp) return isKnown ? noEffect(`${on} is a member`) : asks(leader, `add ${on}`);
    return `${starts(on, node)} ${isKnown ? 'It is a member already.' : asks(leader, 'add it')}`;
  },
  remove: ({ on }, { leader }) => {
    const config = leader?.core?.config;
    if (config && !isMember(config, on)) return noEffect(`${on} is no member`);
    if (config && sameIds(config.voters, [on])) return `${on} stays while it is the only voter.`;
    return asks(leader, `remove ${on} from the cluster`);
  },
  snapshot: unlessDown((id, { isSavingSnapshot, hasNewState, isPaused }) => {
    if (isSavingSnapshot) return noEffect(`${id} is still storing a snapshot`);
    if (!hasNewState) return noEffect(`${id} has applied nothing new for a snapshot`);
    return isPaused
      ? `${id} is paused, so it can take a snapshot only when it goes on.`
      : `${id} takes a snapshot: it stores its values, and deletes the entries before.`;
  }),
};

export function describeStep(step: Operation, situation: Situation): Sentence {
  return sentences.step(steps[step.type](step, situation));
}

function starts(id: string, node: LabNode | undefined): string {
  return node?.views.length
    ? `${id} starts again, with what is on its disk.`
    : `A new node, ${id}, starts.`;
}

function asks(leader: LabNode | undefined, what: string): string {
  return `The ${leader ? 'leader is' : 'next leader will be'} asked to ${what}.`;
}

/** `n2 and n4 can’t reach n1, n3 and n5`. */
function sides(on: string, verb: string): string {
  const groups = groupsOf(on);
  return groups
    .slice(0, -1)
    .map((group, at) => `${listed(group)} ${verb} ${listed(groups.slice(at + 1).flat())}`)
    .join('; ');
}
