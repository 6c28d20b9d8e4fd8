// Figures that are asked for when the metrics are read, and cost nothing before.

import { Counter, Gauge, type Registry } from 'prom-client';

/** A value for each value of a label. */
type Labelled = Iterable<readonly [label: string, value: number]>;

export class Sources {
  readonly registry: Registry;

  constructor(registry: Registry) {
    this.registry = registry;
    spareCompiledCode();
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

  /** A gauge of 1 that carries a text. */
  info(name: string, help: string, label: string, value: string): void {
    new Gauge({ name, help, labelNames: [label], registers: [this.registry] }).set({ [label]: value }, 1);
  }
}

/**
 * V8 compiles iteration for as long as no `value` of an object like `{ value, done }` is ever changed, and throws all of that
 * code away when one is. The library changes one as soon as a counter is read, after hours maybe: so here, before anything is
 * compiled.
 */
function spareCompiledCode(): void {
  new Counter({ name: 'first', help: 'first', registers: [] }).inc();
}
