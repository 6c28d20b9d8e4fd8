// The command line.

import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { Command, InvalidArgumentError } from 'commander';
import type { Row } from './row.js';
import { rows, rowsNamed } from './rows.js';

export interface BenchOptions {
  /** Rows by name; undefined: all. */
  readonly rows: readonly Row[];
  readonly seconds: number;
  /** Measurements of each row; the median counts. */
  readonly repeat: number;
  /** More than one: the clusters of a row run side by side, and each is measured so often. */
  readonly turns: number;
  readonly peer: 'etcd' | 'none';
  /** Only the peer: for looking at it alone. */
  readonly peerOnly: boolean;
  /** Markdown goes there too. */
  readonly out: string | undefined;
  readonly profile: boolean;
  /** Ours is measured with each of these, as `kvd` takes them. None: as many as the server has by default. */
  readonly partitions: readonly string[];
  /** Puts and gets are measured with encrypted connections, too. */
  readonly tls: boolean;
  /** Ours with users, limits and an audit log as well. */
  readonly guarded: boolean;
  /** All rows are measured with encrypted data on disk, too. */
  readonly encrypted: boolean;
  /** The server of another build, which is measured in turn with this one. */
  readonly against: string | undefined;
}

export function positive(text: string): number {
  const value = Number(text);
  if (!(value > 0)) throw new InvalidArgumentError('must be a number above 0');
  return value;
}

const isWhole = (text: string): boolean => /^[1-9]\d*$/.test(text);

function whole(text: string): number {
  if (!isWhole(text)) throw new InvalidArgumentError('must be a whole number above 0');
  return Number(text);
}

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

function peer(text: string): 'etcd' | 'none' {
  if (text !== 'etcd' && text !== 'none') throw new InvalidArgumentError("must be 'etcd' or 'none'");
  return text;
}

/** `folder`: a copy of the project that was built, of any release. */
export function serverIn(folder: string): string {
  const built = ['kvd.js', 'kvd.cjs']
    .map((name) => resolve(folder, 'dist', 'cli', name))
    .find((path) => existsSync(path));
  if (built === undefined)
    throw new InvalidArgumentError(`${join(folder, 'dist', 'cli')} has no server: run npm run build there`);
  return built;
}

export function parseOptions(argv: readonly string[]): BenchOptions {
  const options = new Command('bench')
    .description('Measures three nodes of ours, and of etcd, under the same load.')
    .option('--rows <names>', 'rows to measure, separated by commas (all)', rowsNamed)
    .option('--seconds <n>', 'length of a measurement', positive, 5)
    .option('--repeat <n>', 'measurements of a row; the median counts', positive, 3)
    .option('--turns <n>', 'keep the clusters of a row side by side, and measure each so often, in turn', whole, 1)
    .option('--partitions <counts>', 'of ours, each in turn; else what the server does by itself', partitionings, [])
    .option('--against <folder>', 'measure the build in this folder, too, in turn with this one', serverIn)
    .option('--tls', 'measure puts and gets with TLS on all connections, too', false)
    .option('--guarded', 'with --tls: measure ours with users, limits and an audit log of everything as well', false)
    .option('--encrypted', 'measure ours with encrypted data on disk, too', false)
    .option('--peer <name>', "'etcd' compares, 'none' measures ours alone", peer, 'etcd')
    .option('--peer-only', 'measure the peer alone', false)
    .option('--out <file>', 'write the table into this file as well')
    .option('--profile', 'record CPU profiles of our servers and tell where the time goes', false)
    .parse(['node', 'bench', ...argv])
    .opts<Omit<BenchOptions, 'rows' | 'out' | 'against'> & { rows?: readonly Row[]; out?: string; against?: string }>();
  return { ...options, rows: options.rows ?? rows, out: options.out, against: options.against };
}
