/** A row of the results: a value, the baseline of the same rounds, and the aim. */
import { median, medianRatio } from './statistics.js';

/** Less is better for times and memory, more for `perSecond`. */
export type Unit = 'ns' | 'µs' | 'ms' | 'MB' | 'perSecond';

export interface Aim {
  readonly of: 'ratio' | 'value';
  readonly least?: number;
  readonly most?: number;
}

export interface Row {
  readonly part: string;
  readonly case: string;
  readonly value: number;
  readonly unit: Unit;
  /** Measured in the same rounds. */
  readonly baseline?: { readonly name: string; readonly value: number };
  /** The speed relative to the baseline, as the median over the rounds. Above 1 is faster. */
  readonly ratio?: number;
  readonly aim?: Aim;
  /** Further values. The names include the units. */
  readonly more?: Readonly<Record<string, number>>;
}

/** A row without its values. */
export type Heading = Pick<Row, 'part' | 'case' | 'unit' | 'aim' | 'more'>;

export interface Baseline {
  readonly name: string;
  readonly values: readonly number[];
}

/** Summarizes the values of all rounds. */
export function rowOf(heading: Heading, values: readonly number[], baseline?: Baseline): Row {
  const { aim, ...rest } = heading;
  const value = median(values);
  if (baseline === undefined) return { ...rest, value, ...(aim?.of === 'value' && { aim }) };
  const faster = heading.unit === 'perSecond' ? values : baseline.values;
  const slower = heading.unit === 'perSecond' ? baseline.values : values;
  return {
    ...rest,
    value,
    baseline: { name: baseline.name, value: median(baseline.values) },
    ratio: medianRatio(faster, slower),
    ...(aim !== undefined && { aim }),
  };
}

/** Null: the row has no aim. */
export function isMet(row: Row): boolean | null {
  const { aim } = row;
  if (aim === undefined) return null;
  const value = aim.of === 'ratio' ? row.ratio : row.value;
  if (value === undefined) return null;
  return value >= (aim.least ?? -Infinity) && value <= (aim.most ?? Infinity);
}
