/** Counts and describes what triggers have done in an import or a migration. */
import { counted } from '../../../codec/internal.js';

/** The first two are about a table, and the others about a command or task. */
export type EffectKind =
  'written' | 'deleted' | 'scheduled' | 'cancelled' | 'notScheduled' | 'notCancelled';

/** A list has each kind and name once, so the program limits its length. */
export type TriggerEffect = readonly [kind: EffectKind, name: string, count: number];

const phrases: Record<EffectKind, (name: string, count: number) => string> = {
  written: (table, count) => `wrote to ${table} ${counted(count, 'time')}`,
  deleted: (table, count) => `DELETED ${counted(count, 'record')} of ${table}`,
  scheduled: (name, count) => `scheduled ${name} ${counted(count, 'time')}`,
  cancelled: (name, count) => `cancelled ${name} ${counted(count, 'time')}`,
  notScheduled: (name, count) =>
    `tried to schedule ${name} ${counted(count, 'time')}, which was dropped`,
  notCancelled: (name, count) =>
    `tried to cancel ${name} ${counted(count, 'time')}, which was dropped`,
};

export function sumOfEffects(effects: readonly TriggerEffect[]): TriggerEffect[] {
  const sums = new Map<string, TriggerEffect>();
  for (const [kind, name, count] of effects) {
    const id = `${kind} ${name}`;
    sums.set(id, [kind, name, count + (sums.get(id)?.[2] ?? 0)]);
  }
  return [...sums.values()];
}

/** A sentence for each, such as `Triggers scheduled refund 3 times`. Tables come first. */
export function describeEffects(effects: readonly TriggerEffect[]): string[] {
  return Object.entries(phrases).flatMap(([kind, phrase]) =>
    effects
      .filter(([own]) => own === kind)
      .map(([, name, count]) => `Triggers ${phrase(name, count)}`),
  );
}
