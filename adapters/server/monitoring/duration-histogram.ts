/**
 * A histogram for the registry of prom-client. Its own `Histogram` builds a string key for each
 * value, which took 4 % of the time of a busy leader.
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
  /** Called for each recorded value. OpenTelemetry uses it. */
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
    // The cast is safe: the registry is never reset, so it calls only `get`.
    registry.registerMetric(this as unknown as Metric);
    return this;
  }

  record(seconds: number, labelValue = ''): void {
    const series = this.series.get(labelValue) ?? this.addSeries(labelValue);
    let bucket = 0;
    while (bucket < this.buckets.length && seconds > (this.buckets[bucket] as number)) bucket += 1;
    series.counts[bucket] = (series.counts[bucket] as number) + 1;
    series.sum += seconds;
    this.onRecord?.(seconds, this.labelsOf(labelValue));
  }

  remove(labelValue: string): void {
    this.series.delete(labelValue);
  }

  get(): Pick<this, 'name' | 'help' | 'type'> & { readonly values: readonly Sample[] } {
    const { name, help, type } = this;
    const values = [...this.series].flatMap(([labelValue, { counts, sum }]) => {
      const labels = this.labelsOf(labelValue);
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

  private addSeries(labelValue: string): Series {
    const series = { counts: new Array<number>(this.buckets.length + 1).fill(0), sum: 0 };
    this.series.set(labelValue, series);
    return series;
  }

  private labelsOf(labelValue: string): Sample['labels'] {
    return this.labelName === undefined ? {} : { [this.labelName]: labelValue };
  }
}
