/** Describes the triggers for the status of a node. */
import type { TriggerStatus } from '../../../node/replica/internal.js';
import { withPrefix } from '../../store/internal.js';
import type { AppState } from './app-state.js';
import type { TriggerId, TriggerRegistry } from './triggers.js';
import { cursorKey, decodeCursor, findTrigger } from './triggers.js';

export function triggerStatuses(state: AppState): TriggerStatus[] {
  const { declared, stored, absent } = state.triggers;
  return [...declared, ...absent].map(({ name, table }): TriggerStatus => {
    const entry = findTrigger(stored, { name, table });
    if (entry === undefined) return { name, table, phase: 'waiting', hasMissed: false };
    const known = { name, table, hasMissed: state.triggers.hasMissed(entry) };
    if (absent.includes(entry)) return { ...known, phase: 'absent' };
    if (entry.pass !== 'open') return { ...known, phase: 'active' };
    return { ...known, phase: 'passing', pass: progressOf(state, entry) };
  });
}

/** Each text follows the id of the node. */
export function triggerNotices(state: AppState): string[] {
  const passes = triggerStatuses(state).flatMap(({ name, pass }) => {
    if (pass === undefined) return [];
    const text = `has an open pass of the trigger ${name}: ${pass.done} of ${pass.total} records`;
    const failure = ', and it has failed at the next one: see the dashboard, or onError';
    return `${text} are done${pass.hasFailed ? failure : ''}`;
  });
  return [...triggerMismatches(state), ...passes, ...waitingNotices(state.triggers)];
}

/** Where the data and the triggers of the program disagree. */
export function triggerMismatches({ triggers }: AppState): string[] {
  const { declared, stored, waiting } = triggers;
  const mismatches = stored.flatMap((entry) => {
    const { name, table, pass, isRemoved } = entry;
    const own = findTrigger(declared, entry);
    const hasMissed = triggers.hasMissed(entry);
    const missed = hasMissed ? ', which has missed changes' : '';
    const subject = `the trigger ${name} of ${table}${missed}`;
    if (own === undefined) return isRemoved ? [] : `lacks ${subject}: ${absentAdvice(entry)}`;
    if (hasMissed) return `has ${subject}: repair what it keeps, and run rxraft dismiss ${name}`;
    if (!own.existing || pass !== 'none') return [];
    return `has ${subject}, which began without "existing": give it a new name to get a pass`;
  });
  return [...mismatches, ...waiting.flatMap((each) => triggers.obstacleOf(each) ?? [])];
}

export function absentAdvice({ name }: TriggerId): string {
  return `run the program that has it, or confirm its removal with rxraft dismiss ${name}`;
}

/** Only another program lets these triggers begin, so they stop a rolling deploy. */
export function undecidedNotices({ triggers }: AppState): string[] {
  const undecided = triggers.waiting.filter(({ existing }) => existing === undefined);
  return undecided.flatMap((each) => triggers.obstacleOf(each) ?? []);
}

function waitingNotices(triggers: TriggerRegistry): string[] {
  const waiting = triggers.waiting.filter((each) => triggers.obstacleOf(each) === null);
  if (waiting.length === 0) return [];
  const names = waiting.map(({ name }) => name).join(', ');
  return [`has triggers that wait (${names}): they begin when a node with this program leads`];
}

function progressOf(state: AppState, trigger: TriggerId): NonNullable<TriggerStatus['pass']> {
  const { keys } = state.store;
  const all = withPrefix(`${trigger.table}/`);
  const { next, failures } = decodeCursor(keys.get(cursorKey(trigger)));
  const done = keys.count({ ...all, end: all.start + next });
  return { done, total: keys.count(all), hasFailed: failures > 0 };
}
