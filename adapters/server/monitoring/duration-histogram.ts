/**
 * A histogram for the registry of prom-client. The one of prom-client builds a key from the labels
 * for each value, which took 4 % of the time of a busy leader.
 */
import type { Metric, Registry } from 'prom-client';

interface Series {
  /** The number of values in each bucket. The last bucket has no upper bound. */
  readonly counts: number[];
  sum: number;
}

interface Sample {
  readonly metricName: string;
  readonly labels: Readonly<Record<string, string | number>>;
  readonly value: number;
}

export class DurationHistogram {
  readonly type = 'histogram';
  /** Also gets each value, with its label. */
  onRecord: ((seconds: number, labels: Sample['labels']) => void) | null = null;
  /** By the value of the label. */
  private readonly series = new Map<string, Series>();

  /** `buckets`: the upper bounds in seconds, ascending. Without a label, there is one series. */
  constructor(
    readonly name: string,
    readonly help: string,
    readonly buckets: readonly number[],
    private readonly labelName?: string,
  ) {
    if (labelName === undefined) this.addSeries('');
  }

  registerIn(registry: Registry): this {
    // A registry only calls `get`.
    registry.registerMetric(this as unknown as Metric);
    return this;
  }

  record(seconds: number, label = ''): void {
    const series = this.series.get(label) ?? this.addSeries(label);
    let bucket = 0;
    while (bucket < this.buckets.length && seconds > (this.buckets[bucket] as number)) bucket += 1;
    series.counts[bucket] = (series.counts[bucket] as number) + 1;
    series.sum += seconds;
    this.onRecord?.(seconds, this.labelsOf(label));
  }

  remove(label: string): void {
    this.series.delete(label);
  }

  get(): Pick<this, 'name' | 'help' | 'type'> & { readonly values: readonly Sample[] } {
    const { name, help, type } = this;
    const values = [...this.series].flatMap(([label, { counts, sum }]) => {
      const labels = this.labelsOf(label);
      let total = 0;
      const buckets = counts.map((count, at) => ({
        metricName: `${name}_bucket`,
        labels: { le: this.buckets[at] ?? '+Inf', ...labels },
        value: (total += count),
      }));
      return [
        ...buckets,
        { metricName: `${name}_sum`, labels, value: sum },
        { metricName: `${name}_count`, labels, value: total },
      ];
    });
    return { name, help, type, values };
  }

  private addSeries(label: string): Series {
    const series = { counts: new Array<number>(this.buckets.length + 1).fill(0), sum: 0 };
    this.series.set(label, series);
    return series;
  }

  private labelsOf(label: string): Sample['labels'] {
    return this.labelName === undefined ? {} : { [this.labelName]: label };
  }
}
