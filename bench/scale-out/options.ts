// Command-line options of `npm run bench -- scale-out`.

import { InvalidArgumentError } from 'commander';
import { benchmark } from '../benchmarks.js';
import { counts, positive, serverIn, someOf, whole } from '../options.js';
import { outOption } from '../report/publish.js';
import { PARTS, type Part } from './results.js';
import { ROW_NAMES, type RowName } from './workloads.js';

export interface Options {
  readonly parts: readonly Part[];
  readonly rows?: readonly RowName[];
  readonly members?: readonly number[];
  readonly partitions?: number;
  /** Percent of a real core for each member. */
  readonly share: number;
  readonly callers: number;
  readonly rate?: number;
  readonly warmUp: number;
  readonly settle: number;
  readonly seconds: number;
  readonly runs: number;
  readonly attempts: number;
  readonly peer: boolean;
  /** Path of another build's kvd. */
  readonly against?: string;
  readonly profile: boolean;
  readonly out?: string;
  readonly render: boolean;
}

function percent(text: string): number {
  if (positive(text) > 100) throw new InvalidArgumentError('must be at most 100');
  return Number(text);
}

const HELP = `
Parts:
  emulated  throughput on emulated machines: 3 and 12 members, and puts and gets also on 6 and 9
  quotas    puts and gets of Hexkeep and etcd under CPU quotas, on 3 and 12 members; needs root
  capacity  the data that 6 and 10 members with default settings hold

It needs Linux. HEXKEEP_ETCD selects the etcd binary. With --out, each row is saved when it ends, and other rows are kept.
A result that has failed, or for which the machine was too busy, is not saved, and the exit code is 1.

Example:
  npm run bench -- scale-out --parts emulated --members 3 --rows put,get --against ../previous`;

export function parseOptions(argv: readonly string[]): Options {
  return benchmark('scale-out')
    .option('--parts <names>', 'separated by commas', someOf(PARTS), [...PARTS])
    .option('--rows <names>', `workloads: ${ROW_NAMES.join(', ')}`, someOf(ROW_NAMES))
    .option('--members <counts>', 'cluster sizes, separated by commas', counts)
    .option('--partitions <n>', 'partitions of each cluster (default: one for three members)', whole)
    .option('--share <percent>', 'share of a real core for each member; lower it if runs are refused', percent, 8)
    .option('--callers <n>', 'callers for each member', whole, 128)
    .option('--rate <n>', 'requests per real second for each member (default: as many as it serves)', positive)
    .option(
      '--warm-up <n>',
      'requests for each member before the first workload and the gets; others get a fifth',
      positive,
      75_000,
    )
    .option('--settle <seconds>', 'real time under load before each run', positive, 0.7)
    .option('--seconds <n>', 'real length of a run', positive, 3)
    .option('--runs <n>', 'runs of each row, of which the tables have the median', whole, 5)
    .option('--attempts <n>', 'how often to try a run for which the machine is too busy', whole, 3)
    .option('--no-peer', 'leave out etcd')
    .option('--against <folder>', 'also measure the server and the library that are built in this folder', serverIn)
    .option('--profile', 'repeat the runs with a CPU profiler, and save the profiles in .verify/profiles', false)
    .addOption(outOption(['rate', 'partitions']))
    .option('--render', 'with --out: measure nothing, and use the results that are in the folder', false)
    .addHelpText('after', HELP)
    .parse(argv, { from: 'user' })
    .opts<Options>();
}
