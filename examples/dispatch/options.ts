// The command-line options of the demo.

export interface Options {
  readonly seconds: number;
  readonly seed: number;
  /** With 2, each city has its own region, and `cells`, `dispatchers`, `rate` and `nodes` apply to each. Default: 1. */
  readonly cities?: number;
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
    throw new RangeError(`write a whole number from ${min} to ${max}${or}`);
  };

const partitions = (text: string): number | 'auto' => (text === 'auto' ? text : between(1, 64, ', or auto')(text));

export const DEMO_SUMMARY =
  'Dispatches rides while members fail and join, and verifies that none is lost and no driver gets two';

interface DemoOption {
  readonly name: string;
  readonly help: string;
  /** Throws RangeError. */
  readonly parse: (text: string) => number | string;
  /** The default, written as on a command line. */
  readonly fallback?: string;
}

/** `npm start` and `kvctl dispatch demo` both build their flags from this table. */
export const DEMO_OPTIONS: readonly DemoOption[] = [
  { name: 'seconds', help: 'how long rides are requested', parse: between(5, 3_600), fallback: '45' },
  { name: 'seed', help: 'seed of rides and faults', parse: between(0, 2 ** 32 - 1), fallback: '1' },
  {
    name: 'cities',
    help: '2 runs two cities in two regions, each with its own nodes and dispatchers',
    parse: between(1, 2),
    fallback: '1',
  },
  {
    name: 'cells',
    help: 'most cells, from the centre outwards; 90 cover the whole city',
    parse: between(1, 3_500),
    fallback: '80',
  },
  { name: 'dispatchers', help: 'dispatcher processes', parse: between(2, 50), fallback: '5' },
  {
    name: 'rate',
    help: 'mean number of rides per second, with 24 drivers for each',
    parse: between(1, 200),
    fallback: '3',
  },
  { name: 'nodes', help: 'initial number of nodes', parse: between(1, 9), fallback: '3' },
  { name: 'join', help: 'nodes that join during the run', parse: between(0, 6), fallback: '2' },
  {
    name: 'partitions',
    help: 'number of partitions; auto starts with one and splits it as nodes join',
    parse: partitions,
    fallback: 'auto',
  },
  { name: 'fault-every', help: 'seconds between faults, which may then overlap', parse: between(2, 600) },
  {
    name: 'ttl',
    help: 'seconds after which an unresponsive dispatcher is replaced',
    parse: between(1, 60),
    fallback: '2',
  },
  {
    name: 'grace',
    help: 'milliseconds after which a disconnected dispatcher is replaced',
    parse: between(100, 60_000),
    fallback: '500',
  },
  {
    name: 'map-port',
    help: 'loopback port of the map; 0 selects a free port',
    parse: between(0, 65_535),
    fallback: '0',
  },
  { name: 'endpoints', help: 'use this empty cluster, and inject no faults into its nodes', parse: String },
];

/** `given` maps the names of flags to their values. Throws RangeError with the name of an invalid one. */
export function parseOptions(given: ReadonlyMap<string, string>): Options {
  const entries = DEMO_OPTIONS.flatMap(({ name, parse, fallback }) => {
    const text = given.get(name) ?? fallback;
    if (text === undefined) return [];
    try {
      return [[name.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase()), parse(text)]];
    } catch (error) {
      throw new RangeError(`--${name}=${text}: ${(error as Error).message}`);
    }
  });
  const options: Options = Object.fromEntries(entries);
  return options.cities === 2 ? forTwoCities(options, given.has('join')) : options;
}

function forTwoCities(options: Options, isJoinGiven: boolean): Options {
  const refuse = (reason: string): never => {
    throw new RangeError(`--cities=2: ${reason}`);
  };
  if (options.endpoints !== undefined) refuse('the demo must start the nodes of both regions; leave out --endpoints');
  if (options.partitions !== 'auto') refuse('placement rules require --partitions=auto');
  if (options.nodes < 3 || options.nodes > 4) refuse('--nodes is the number of nodes in each region; write 3 or 4');
  if (isJoinGiven && options.join > 0) refuse('the cluster does not grow; leave out --join');
  return { ...options, join: 0 };
}
