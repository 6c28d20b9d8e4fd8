// The command-line options of the demo.

import { type Command, InvalidArgumentError } from 'commander';

export interface Options {
  readonly seconds: number;
  readonly seed: number;
  readonly cells: number;
  readonly dispatchers: number;
  readonly rate: number;
  readonly nodes: number;
  /** The number of nodes that join during the run. */
  readonly join: number;
  /** `auto` starts with one partition and splits it as nodes join. */
  readonly partitions: number | 'auto';
  /** The seconds between faults, which may then overlap. If undefined, faults run one at a time. */
  readonly faultEvery?: number;
  /** The TTL of a dispatcher's lease, in seconds. */
  readonly ttl: number;
  /** The milliseconds after which a disconnected dispatcher loses its lease. */
  readonly grace: number;
  /** The port of the map page. 0 selects a free port. */
  readonly mapPort: number;
  readonly endpoints?: string;
}

const between =
  (min: number, max: number, or = '') =>
  (text: string): number => {
    const value = Number(text);
    if (Number.isInteger(value) && value >= min && value <= max) return value;
    throw new InvalidArgumentError(`write a whole number from ${min} to ${max}${or}`);
  };

const partitions = (text: string): number | 'auto' => (text === 'auto' ? text : between(1, 64, ', or auto')(text));

/** Adds the demo's description and options to `command`, whose action then receives `Options`. */
export function withOptions(command: Command): Command {
  return command
    .description(
      'dispatches rides in the H3 cells of a city while nodes fail and join, and proves that none was lost or assigned twice',
    )
    .option('--seconds <n>', 'how long rides are requested', between(5, 3_600), 45)
    .option('--seed <n>', 'seed of rides and faults', between(0, 2 ** 32 - 1), 1)
    .option('--cells <n>', 'number of cells; about 90 or more cover the whole city', between(1, 3_500), 80)
    .option('--dispatchers <n>', 'dispatcher processes', between(2, 50), 5)
    .option('--rate <n>', 'mean number of rides per second', between(1, 200), 25)
    .option('--nodes <n>', 'initial number of nodes', between(1, 9), 3)
    .option('--join <n>', 'nodes that join during the run', between(0, 6), 2)
    .option(
      '--partitions <n>',
      'number of partitions; auto starts with one and splits it as nodes join',
      partitions,
      'auto',
    )
    .option('--fault-every <s>', 'seconds between faults, which may then overlap', between(2, 600))
    .option('--ttl <s>', 'seconds after which an unresponsive dispatcher is replaced', between(1, 60), 2)
    .option('--grace <ms>', 'milliseconds after which a disconnected dispatcher is replaced', between(100, 60_000), 500)
    .option('--map-port <n>', 'loopback port of the map; 0 selects a free port', between(0, 65_535), 0)
    .option('--endpoints <list>', 'use this empty cluster, and inject no faults into its nodes');
}
