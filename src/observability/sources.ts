// Metrics whose values are computed at scrape time and cost nothing in between.

import { Counter, Gauge, type Registry } from 'prom-client';

/** Pairs of label value and metric value. */
type Labelled = Iterable<readonly [label: string, value: number]>;

export class Sources {
  readonly registry: Registry;

  constructor(registry: Registry) {
    this.registry = registry;
    preventLateDeoptimization();
  }

  gauge(name: string, help: string, value: () => number | Promise<number>): void {
    new Gauge({
      name,
      help,
      registers: [this.registry],
      async collect() {
        this.set(await value());
      },
    });
  }

  gauges(name: string, help: string, label: string, values: () => Labelled | Promise<Labelled>): void {
    new Gauge({
      name,
      help,
      labelNames: [label],
      registers: [this.registry],
      async collect() {
        const all = await values();
        this.reset();
        for (const [at, value] of all) this.set({ [label]: at }, value);
      },
    });
  }

  counter(name: string, help: string, value: () => number): void {
    new Counter({
      name,
      help,
      registers: [this.registry],
      collect() {
        this.reset();
        this.inc(value());
      },
    });
  }

  counters(name: string, help: string, label: string, values: () => Labelled): void {
    new Counter({
      name,
      help,
      labelNames: [label],
      registers: [this.registry],
      collect() {
        this.reset();
        for (const [at, value] of values()) this.inc({ [label]: at }, value);
      },
    });
  }

  /** An info metric: a gauge that is always 1 and carries its text in a label. */
  info(name: string, help: string, label: string, value: string): void {
    new Gauge({ name, help, labelNames: [label], registers: [this.registry] }).set({ [label]: value }, 1);
  }
}

/**
 * V8 optimizes iteration on the assumption that the `value` of objects shaped like `{ value, done }` never changes, and
 * discards all such code when one does. The metrics library changes one on the first scrape of a counter, which may be
 * hours after startup. This function triggers that change early, before any code is optimized.
 */
function preventLateDeoptimization(): void {
  new Counter({ name: 'first', help: 'first', registers: [] }).inc();
}
