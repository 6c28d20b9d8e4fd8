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
  operations: ['operations', 'the cost of one-shot operations, such as a fill, a snapshot or a compaction'],
  scaling: ['scaling', 'those operations with ten times the keys, and a mass deletion in a 256 MiB heap'],
  'new-cluster': ['scenarios/new-cluster', 'the CPU time of a start and the latency of the first puts, beside etcd'],
  'aged-start': [
    'scenarios/aged-start',
    'the start of a member after many writes, and of a new one with the same keys',
  ],
  million: ['scenarios/million', 'fill time, start time, memory and disk use of a member with a million keys'],
  counts: ['scenarios/counts', 'the cost of a page with its count among a million UUID keys, also after a crash'],
  'big-range': ['scenarios/big-range', 'the latency of small requests while one client reads 100 MB'],
  'catch-up': ['scenarios/catch-up', 'the time in which a member that was down, and a watch, catch up'],
  leases: ['scenarios/leases', 'the cost of granting and renewing a million leases'],
  'lease-expiry': ['scenarios/lease-expiry', 'reads, writes and takeovers while a million keys expire together'],
  overload: ['scenarios/overload', 'puts, reads and lease renewals while a client sends more than the peak rate'],
  recovery: ['scenarios/recovery', "a backup's lag and its effect on writes, and the time of a restore"],
  restore: ['scenarios/restore', 'the rate and memory of a restore, and the write rate that a standby keeps up with'],
  grow: ['scenarios/grow', 'failed requests and pauses while a cluster grows to five members and shrinks'],
  'rolling-restart': [
    'scenarios/rolling-restart',
    'latency and failed requests while each member restarts in turn, beside etcd',
  ],
  split: ['scenarios/split', 'the rate at which a split moves keys, and the latency of puts meanwhile'],
  kubernetes: ['scenarios/kubernetes', 'Kubernetes-shaped load and automatic splits under CPU quotas; needs root'],
  counter: ['recipes/counter', 'many workers that increment one counter, beside etcd'],
  queue: ['recipes/queue', 'many workers that empty one queue, beside etcd'],
  recipes: ['recipes/rates', 'the rates of a queue and an outbox in one process, beside BullMQ'],
  regions: ['recipes/regions', 'the latencies of a client in the region of its keys, and the takeover of a lock'],
  ownership: ['recipes/ownership', 'the balance of cells, and their takeover when a worker dies, beside etcd'],
  service: [
    'recipes/service',
    'a busy cell, a lone call and a takeover in a cell service, beside guarded transactions',
  ],
  cells: ['recipes/cells', 'the calls, reads and sends of a cell service, beside Restate and workerd'],
  city: ['recipes/city', "the guide's dispatcher with the drivers and rides of a city, for any duration"],
  'ownership-load': ['recipes/ownership-load', 'deploys, a jump of the load and 100,000 cells, with real workers'],
  'ownership-balance': ['recipes/ownership-balance', 'the balance under a moving peak, in a deterministic model'],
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
