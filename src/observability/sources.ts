// Metrics whose values are read at scrape time and cost nothing in between.

import type { Metric, Registry } from '@prometheus-io/client';
import type { Distribution } from './metrics/distribution.js';
import { LABELS, type LabelName } from './metrics/labels.js';

/** Pairs of label value and metric value. */
type Labelled = Iterable<readonly [label: string, value: number]>;
type Eventually<T> = T | Promise<T>;

/** One series: its label values, in the order of the definition's labels, and its value. */
export type Series = readonly [labels: readonly string[], value: number | Distribution];

export interface Definition {
  readonly name: string;
  readonly help: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly labels: readonly LabelName[];
  /** The upper bounds of a histogram. */
  readonly buckets?: readonly number[];
}

/** One line of the text format, as the registry takes it. */
interface Sample {
  readonly metricName: string;
  readonly labels: Record<string, string | number>;
  readonly value: number;
}

export class Sources {
  readonly registry: Registry;
  /** In order of registration. */
  readonly definitions: Definition[] = [];
  /** Series left out of scrapes because a label had too many values. */
  dropped = 0;

  constructor(registry: Registry) {
    this.registry = registry;
  }

  /** Registers a metric. Series whose labels exceed the bounds in `LABELS` are dropped. */
  add(definition: Definition, read: () => Eventually<Iterable<Series>>): void {
    const { name, help, type } = definition;
    this.definitions.push(definition);
    const get = async () => ({ name, help, type, values: this.#samples(definition, await read()) });
    // The registry needs only these members. The library's own classes would hash every label set on every scrape.
    this.registry.registerMetric({ name, help, type, get } as unknown as Metric);
  }

  gauge(name: string, help: string, value: () => Eventually<number>): void {
    this.add({ name, help, type: 'gauge', labels: [] }, async () => [[[], await value()]]);
  }

  gauges(name: string, help: string, label: LabelName, values: () => Eventually<Labelled>): void {
    this.add({ name, help, type: 'gauge', labels: [label] }, async () => seriesOf(await values()));
  }

  counter(name: string, help: string, value: () => number): void {
    this.add({ name, help, type: 'counter', labels: [] }, () => [[[], value()]]);
  }

  counters(name: string, help: string, label: LabelName, values: () => Labelled): void {
    this.add({ name, help, type: 'counter', labels: [label] }, () => seriesOf(values()));
  }

  histogram(name: string, help: string, distribution: Distribution): void {
    this.add({ name, help, type: 'histogram', labels: [], buckets: distribution.bounds }, () => [[[], distribution]]);
  }

  /** An info metric: a gauge that is always 1 and carries its text in a label. */
  info(name: string, help: string, label: LabelName, value: string): void {
    this.gauges(name, help, label, () => [[value, 1]]);
  }

  #samples({ name, labels: names }: Definition, all: Iterable<Series>): Sample[] {
    const samples: Sample[] = [];
    const seen = names.map((label) => ({ label, values: new Set<string>() }));
    for (const [values, value] of all) {
      const isWithinBounds = seen.every(
        (each, i) => each.values.size < LABELS[each.label].valuesMax || each.values.has(values[i] as string),
      );
      if (!isWithinBounds) {
        this.dropped++;
        continue;
      }
      const labels: Sample['labels'] = {};
      for (const [i, each] of seen.entries()) {
        each.values.add(values[i] as string);
        labels[each.label] = values[i] as string;
      }
      if (typeof value === 'number') samples.push({ metricName: name, labels, value });
      else samples.push(...histogramSamples(name, labels, value));
    }
    return samples;
  }
}

const seriesOf = (pairs: Labelled): Series[] => Array.from(pairs, ([label, value]) => [[label], value]);

function* histogramSamples(name: string, labels: Sample['labels'], distribution: Distribution): Generator<Sample> {
  let total = 0;
  for (const [i, count] of distribution.counts.entries()) {
    total += count;
    yield { metricName: `${name}_bucket`, labels: { ...labels, le: distribution.bounds[i] ?? '+Inf' }, value: total };
  }
  yield { metricName: `${name}_sum`, labels, value: distribution.sum };
  yield { metricName: `${name}_count`, labels, value: total };
}
