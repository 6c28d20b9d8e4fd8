// The command line of the demo.

import { type Command, InvalidArgumentError } from 'commander';

export interface Options {
  readonly seconds: number;
  readonly seed: number;
  readonly cells: number;
  readonly dispatchers: number;
  readonly rate: number;
  readonly nodes: number;
  /** More nodes, while rides are dispatched. */
  readonly join: number;
  /** `auto`: one, which is split as nodes join. */
  readonly partitions: number | 'auto';
  /** Undefined: one after the other, with a quiet time between them. */
  readonly faultEvery?: number;
  /** Seconds: how long a dispatcher that is silent leads on. */
  readonly ttl: number;
  /** Milliseconds: how soon one is replaced whose connection is gone. */
  readonly grace: number;
  /** Of the map's page; 0: a free one. */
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

/** Makes `command` the demo's: its action gets `Options`. */
export function withOptions(command: Command): Command {
  return command
    .description(
      'dispatches rides in the H3 cells of a city while nodes fail and join, and proves that none was lost or assigned twice',
    )
    .option('--seconds <n>', 'how long rides are asked for', between(5, 3_600), 45)
    .option('--seed <n>', 'seed of rides and faults', between(0, 2 ** 32 - 1), 1)
    .option('--cells <n>', 'cells of the city; from some 90 on all of it, the inner ones finer', between(1, 3_500), 80)
    .option('--dispatchers <n>', 'dispatcher processes', between(2, 50), 5)
    .option('--rate <n>', 'rides a second in the mean of two rush hours', between(1, 200), 25)
    .option('--nodes <n>', 'nodes of the cluster that it starts', between(1, 9), 3)
    .option('--join <n>', 'nodes that join it while rides are dispatched', between(0, 6), 2)
    .option('--partitions <n>', 'of the store; auto is one, which is split as nodes join', partitions, 'auto')
    .option('--fault-every <s>', 'a fault every so many seconds, whatever is still broken', between(2, 600))
    .option('--ttl <s>', 'a dispatcher that is silent for so long is replaced', between(1, 60), 2)
    .option('--grace <ms>', 'one whose connection is gone is replaced after this', between(100, 60_000), 500)
    .option('--map-port <n>', 'port of the map, on this machine only; 0 is a free one', between(0, 65_535), 0)
    .option('--endpoints <list>', 'use this empty cluster, and break no node of it');
}
