/**
 * A run as the part of an address after `#`:
 *
 *     #1;10.5.1060.716.4;300w3=1;420c125-34;500w1:y=2
 *
 * The version of this format; seed, nodes, end, the moment that is shown, the number of the scene,
 * and the letters of broken rules, if any; then each step: time, letter of the operation, nodes,
 * the key unless it is x, value.
 */
import type { Plan, Rule, Step, StepType } from './run/plan.js';
import { planFault, withSteps } from './run/plan.js';

const version = '1';

/** Links in the wild have these letters: add some, and never change one. */
const letters: { readonly [T in StepType]: string } = {
  write: 'w',
  read: 'r',
  kill: 'k',
  start: 's',
  pause: 'p',
  resume: 'g',
  cut: 'c',
  heal: 'h',
  slowDisk: 'd',
  timeOut: 't',
  transfer: 'l',
  add: 'a',
  remove: 'x',
  snapshot: 'z',
};
const ruleLetters: { readonly [R in Rule]: string } = {
  majority: 'm',
  vote: 'v',
  disk: 'd',
  log: 'l',
  term: 't',
  read: 'r',
};

export interface Place {
  readonly plan: Plan;
  /** The moment that the page shows. */
  readonly at: number;
  /** The scene of the course that the run began with, from 1. 0: none. */
  readonly scene: number;
}

export function linkTo({ plan, at, scene }: Place): string {
  const { seed, nodes, until, broken, steps } = plan;
  // Events are exact to the microsecond. A decimal point would end the number.
  const moment = Number.isInteger(at) ? at : `${Math.round(at * 1000)}e-3`;
  const numbers = [seed, nodes, until, moment, scene].join('.');
  const rules = broken.map((rule) => ruleLetters[rule]).join('');
  const head = rules === '' ? numbers : `${numbers}.${rules}`;
  return `#${[version, head, ...steps.map(encode)].join(';')}`;
}

function encode({ at, type, on, key = 'x', value }: Step): string {
  const nodes = on.replace(/[n ]/g, '').replace(/\|/g, '-');
  const named = key === 'x' ? '' : `:${escaped(key)}`;
  return `${at}${letters[type]}${nodes}${named}${value === '' ? '' : `=${escaped(value)}`}`;
}

/** Commands for a shell have the link in single quotes. */
const escaped = (text: string): string => encodeURIComponent(text).replace(/'/g, '%27');

/** Null: this is no link to a run, or one of a newer version. */
export function placeOf(link: string): Place | null {
  const [first, numbers = '', ...steps] = link.replace(/^#/, '').split(';');
  if (first !== version) return null;
  const [seed = '', nodes = '', until = '', at = '', scene = '', rules = ''] = numbers.split('.');
  try {
    const base = { seed: Number(seed), nodes: Number(nodes), until: Number(until) };
    const broken = Array.from(rules, (letter) => keyOf(ruleLetters, letter));
    const plan = withSteps({ ...base, broken, steps: [] }, steps.map(decode));
    const moment = Math.min(Math.max(0, Number(at) || 0), plan.until);
    return planFault(plan) === null ? { plan, at: moment, scene: Number(scene) || 0 } : null;
  } catch {
    return null;
  }
}

function decode(text: string): Step {
  const [, at, letter = '', nodes = '', key = 'x', value = ''] =
    /^(\d+)([a-z])([1-9-]*)(?::([^=]*))?(?:=(.*))?$/.exec(text) ?? [];
  const groups = nodes.split('-').map((ids) => Array.from(ids, (id) => `n${id}`).join(' '));
  return {
    at: Number(at),
    type: keyOf(letters, letter),
    on: groups.join(' | '),
    ...([letters.write, letters.read].includes(letter) && { key: decodeURIComponent(key) }),
    value: decodeURIComponent(value),
  };
}

function keyOf<K extends string>(table: Readonly<Record<K, string>>, letter: string): K {
  const key = (Object.keys(table) as K[]).find((each) => table[each] === letter);
  if (key === undefined) throw new RangeError(`unknown letter ${letter}`);
  return key;
}
