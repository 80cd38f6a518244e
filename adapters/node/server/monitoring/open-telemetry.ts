/** Reports the metrics of a node to OpenTelemetry. */
import type { Registry } from 'prom-client';
import { Counter, Histogram } from 'prom-client';

type Labels = Readonly<Record<string, string | number>>;

/** The part of a `Meter` of `@opentelemetry/api` that a node uses. */
export interface Meter {
  createHistogram(name: string, options: HistogramOptions): MeterHistogram;
  createObservableCounter(name: string, options: { readonly description: string }): unknown;
  createObservableGauge(name: string, options: { readonly description: string }): unknown;
  addBatchObservableCallback(callback: ObserveAll, instruments: unknown[]): void;
  removeBatchObservableCallback(callback: ObserveAll, instruments: unknown[]): void;
}

interface HistogramOptions {
  readonly description: string;
  readonly unit: string;
  readonly advice: { readonly explicitBucketBoundaries: number[] };
}

interface MeterHistogram {
  record(value: number, labels?: Labels): void;
}

type ObserveAll = (results: {
  observe(instrument: unknown, value: number, labels?: Labels): void;
}) => Promise<void>;

/** OpenTelemetry can't read the buckets of a histogram, so this one passes on each value. */
export class ReportedHistogram extends Histogram {
  /** prom-client sets it from the configuration. */
  declare readonly buckets: readonly number[];
  onRecord: ((seconds: number, labels: Labels) => void) | null = null;

  record(seconds: number, labels: Labels = {}): void {
    this.observe(labels, seconds);
    this.onRecord?.(seconds, labels);
  }
}

/**
 * Reports all metrics to the meter, with the id of the node, until the returned function is called.
 */
export function reportTo(meter: Meter, registry: Registry, id: string): () => void {
  const node = { node: id };
  const instruments = new Map<string, unknown>();
  const histograms: ReportedHistogram[] = [];
  const metrics: readonly { readonly name: string; readonly help: string }[] =
    registry.getMetricsAsArray();
  for (const metric of metrics) {
    const { name, help: description } = metric;
    if (metric instanceof ReportedHistogram) {
      histograms.push(metric);
      const advice = { explicitBucketBoundaries: [...metric.buckets] };
      const reported = meter.createHistogram(name, { description, unit: 's', advice });
      metric.onRecord = (seconds, labels) => reported.record(seconds, { ...node, ...labels });
    } else if (metric instanceof Counter) {
      instruments.set(name, meter.createObservableCounter(name, { description }));
    } else instruments.set(name, meter.createObservableGauge(name, { description }));
  }
  const observeAll: ObserveAll = async (results) => {
    for (const { name, values } of await registry.getMetricsAsJSON()) {
      const instrument = instruments.get(name);
      if (instrument === undefined) continue;
      for (const { value, labels } of values) {
        results.observe(instrument, value, { ...node, ...(labels as Labels) });
      }
    }
  };
  const all = [...instruments.values()];
  meter.addBatchObservableCallback(observeAll, all);
  return () => {
    meter.removeBatchObservableCallback(observeAll, all);
    for (const each of histograms) each.onRecord = null;
  };
}
