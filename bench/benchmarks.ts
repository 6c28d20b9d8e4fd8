// The benchmarks that `npm run bench -- NAME` runs.

import { Command } from 'commander';

/** The module that runs each benchmark when it is imported, and what it measures. */
export const BENCHMARKS = {
  rows: ['rows', 'throughput, latency and CPU time of single workloads, beside etcd'],
  report: ['report', 'the comparison with etcd that docs/benchmarks.md publishes'],
  steady: ['steady', 'the memory and CPU time of members under a light load of any duration, beside etcd'],
  cost: ['cost', 'the code, allocations and I/O of each request in two builds; repeatable under load'],
  'cost-growth': [
    'cost-growth',
    'the work for each request while keys, leases, watches or another dimension grow tenfold',
  ],
  'scale-out': ['scale-out', 'how much more a cluster serves and holds when it has more members'],
  'new-cluster': ['scenarios/new-cluster', 'the CPU time of a start and the latency of the first puts, beside etcd'],
  'aged-start': [
    'scenarios/aged-start',
    'the start of a member after many writes, and of a new one with the same keys',
  ],
  counts: ['scenarios/counts', 'the cost of a page with its count among a million UUID keys, also after a crash'],
  'lease-expiry': ['scenarios/lease-expiry', 'reads, writes and takeovers while a million keys expire together'],
  overload: ['scenarios/overload', 'puts, reads and lease renewals while a client sends more than the peak rate'],
  'rolling-restart': [
    'scenarios/rolling-restart',
    'latency and failed requests while each member restarts in turn, beside etcd',
  ],
  split: ['scenarios/split', 'the rate at which a split moves keys, and the latency of puts meanwhile'],
  recipes: ['recipes/rates', 'the rates of a queue and an outbox in one process, beside BullMQ'],
  service: [
    'recipes/service',
    'a busy cell, a lone call and a takeover in a cell service, beside guarded transactions',
  ],
  cells: ['recipes/cells', 'the calls, reads and sends of a cell service, beside Restate and workerd'],
  city: ['recipes/city', "the guide's dispatcher with the drivers and rides of a city, for any duration"],
  timers: ['recipes/timers', "a worker's heap and a takeover while a million cells wait for a distant timer"],
} as const satisfies Record<string, readonly [module: string, measures: string]>;

export type BenchmarkName = keyof typeof BENCHMARKS;

export const isBenchmark = (name: string): name is BenchmarkName => Object.hasOwn(BENCHMARKS, name);

/** The command line of a benchmark, to which it adds its options. */
export const benchmark = (name: BenchmarkName): Command =>
  new Command(`npm run bench -- ${name}`).description(`Measures ${BENCHMARKS[name][1]}.`);

const WIDTH = Math.max(...Object.keys(BENCHMARKS).map((name) => name.length)) + 2;

export const USAGE = `Usage: npm run bench -- [NAME] [options]

Runs a benchmark; the default is "rows". "npm run bench -- NAME --help" lists its options.

${Object.entries(BENCHMARKS)
  .map(([name, [, measures]]) => `  ${name.padEnd(WIDTH)}${measures}`)
  .join('\n')}

They need Linux and "npm run build". HEXKEEP_ETCD selects the etcd binary; the default is the one on the PATH.
`;
