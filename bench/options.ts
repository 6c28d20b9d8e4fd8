// Command-line options of `npm run bench -- rows`, and the parsers that the benchmarks share.

import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { InvalidArgumentError } from 'commander';
import { benchmark } from './benchmarks.js';
import { rows, rowsNamed } from './rows/all-rows.js';
import type { Row } from './rows/row.js';

export interface BenchOptions {
  /** The workloads to measure, each a row of the results table; all by default. */
  readonly rows: readonly Row[];
  readonly seconds: number;
  /** Seconds of load before the first measurement. */
  readonly warmUp: number;
  /** Number of keys that the rows fill and choose from. */
  readonly keys: number;
  /** How often a measurement is tried while other processes disturb it. */
  readonly attempts: number;
  /** Measurements per workload; the median is reported. */
  readonly repeat: number;
  /**
   * If above 1, the clusters being compared run at the same time and are measured alternately, this many times each.
   */
  readonly turns: number;
  readonly peer: 'etcd' | 'none';
  /** Measure only etcd. */
  readonly peerOnly: boolean;
  /** File to which the Markdown table is also written. */
  readonly out: string | undefined;
  readonly profile: boolean;
  /** Values of kvd's `--partitions` flag to measure Hexkeep with; empty: the server's default. */
  readonly partitions: readonly string[];
  /** Also measure puts and gets over TLS. */
  readonly tls: boolean;
  /** Also measure Hexkeep with authentication, limits and an audit log. */
  readonly guarded: boolean;
  /** Also measure all rows with encryption at rest. */
  readonly encrypted: boolean;
  /** Path to the kvd of another build, which is measured alternately with this one. */
  readonly against: string | undefined;
}

export function positive(text: string): number {
  const value = Number(text);
  if (!(value > 0)) throw new InvalidArgumentError('must be a number above 0');
  return value;
}

const isWhole = (text: string): boolean => /^[1-9]\d*$/.test(text);

export function whole(text: string): number {
  if (!isWhole(text)) throw new InvalidArgumentError('must be a whole number above 0');
  return Number(text);
}

export const atLeast =
  (least: number) =>
  (text: string): number => {
    if (!/^\d+$/.test(text) || Number(text) < least)
      throw new InvalidArgumentError(`must be a whole number of at least ${least}`);
    return Number(text);
  };

/** The rows need a key for each of 1,000 watchers. */
export const keyCount = atLeast(1_000);

/** Parses a list of some of `names`, separated by commas. */
export const someOf =
  <Name extends string>(names: readonly Name[]) =>
  (text: string): Name[] => {
    const given = text.split(',') as Name[];
    if (given.some((name) => !names.includes(name))) throw new InvalidArgumentError(`choose from ${names.join(', ')}`);
    return given;
  };

export function counts(text: string): number[] {
  const numbers = text.split(',').map(Number);
  if (!numbers.every((n) => Number.isInteger(n) && n > 0))
    throw new InvalidArgumentError("must be whole numbers, as in '1,8'");
  return numbers;
}

function partitionings(text: string): string[] {
  const found = text.split(',');
  if (!found.every((one) => one === 'auto' || isWhole(one)))
    throw new InvalidArgumentError("must be whole numbers or auto, as in 'auto,8'");
  return found;
}

export function peer(text: string): 'etcd' | 'none' {
  if (text !== 'etcd' && text !== 'none') throw new InvalidArgumentError("must be 'etcd' or 'none'");
  return text;
}

/** Returns the path of kvd in `folder`, a built checkout of any release. */
export function serverIn(folder: string): string {
  const built = ['kvd.cjs', 'kvd.js']
    .map((name) => resolve(folder, 'dist', 'cli', name))
    .find((path) => existsSync(path));
  if (built === undefined)
    throw new InvalidArgumentError(`${join(folder, 'dist', 'cli')} has no server: run npm run build there`);
  return built;
}

const HELP = `
Each row runs on a new cluster of three members. The rows put, get, sget (serializable), newput, hotput, bigput and bigget
are followed by 1, 64 or 1000 callers. An unknown name prints the list of all rows.

Examples:
  the cost of TLS, authentication and encryption   --rows put64,get64 --tls --guarded --encrypted
  a small difference from another build            --against FOLDER --turns 6
  the cost of several partitions                   --partitions 1,8,32
  one program that uses the client library         --rows cput64,cput1000,clock64 --seconds 30
  the takeover of a killed or paused lock holder   --rows crash,silent`;

export function parseOptions(argv: readonly string[]): BenchOptions {
  const options = benchmark('rows')
    .option('--rows <names>', 'rows to measure, separated by commas (all)', rowsNamed)
    .option('--seconds <n>', 'length of a measurement', positive, 5)
    .option('--warm-up <seconds>', 'length of the load before the first measurement', positive, 4)
    .option('--keys <n>', 'number of keys to fill and choose from', keyCount, 100_000)
    .option('--attempts <n>', 'how often to try a measurement that other processes disturb', whole, 4)
    .option('--repeat <n>', 'measurements per row; the median is reported', positive, 3)
    .option('--turns <n>', 'run the clusters of a row together and alternate between them n times', whole, 1)
    .option('--partitions <counts>', 'partition counts to measure Hexkeep with (default: automatic)', partitionings, [])
    .option('--against <folder>', 'also measure the build in this folder, for comparison', serverIn)
    .option('--tls', 'measure puts and gets with TLS on all connections, too', false)
    .option('--guarded', 'with --tls: also measure Hexkeep with authentication, limits and a full audit log', false)
    .option('--encrypted', 'also measure Hexkeep with encryption at rest', false)
    .option('--peer <name>', "'etcd' compares, 'none' measures only Hexkeep", peer, 'etcd')
    .option('--peer-only', 'measure only etcd', false)
    .option('--out <file>', 'write the table into this file as well')
    .option('--profile', 'record and summarize CPU profiles of the Hexkeep servers', false)
    .addHelpText('after', HELP)
    .parse(argv, { from: 'user' })
    .opts<Omit<BenchOptions, 'rows' | 'out' | 'against'> & { rows?: readonly Row[]; out?: string; against?: string }>();
  return { ...options, rows: options.rows ?? rows, out: options.out, against: options.against };
}
