// Puts and gets of random keys, with incompressible values.

import { KVService } from '../../proto/gen/rpc.js';
import { closedLoop } from '../load/closed-loop.js';
import { BENCH_KEYS, Keys, randomBelow, scatter, VALUE_BYTES } from '../load/data.js';
import { gets, puts, type Requests } from '../load/requests.js';
import { fillCluster, fillKeys, withConnections } from './connections.js';
import type { Row, RowContext, Sample } from './row.js';

const HOT_KEYS = 24;
/** 100,000 such values are 200 MB, six times the size of a member's value cache. */
export const LARGE_VALUE_BYTES = 2_000;
const NEW_KEYS = new Keys('new-', '/key');
/** Counts across all measurements, so that a cluster never sees a new key twice. */
let newKeys = 0;

/** Returns the requests of one caller. `anyKey` chooses one of the filled keys. */
type Workload = (anyKey: () => number) => Requests;

function run(context: RowContext, callers: number, workload: Workload): Promise<Sample> {
  const anyKey = (): number => randomBelow(context.keys);
  return withConnections(context, callers, (connections) =>
    closedLoop(
      connections.map((connection) => ({ connection, requests: workload(anyKey) })),
      context.seconds,
    ),
  );
}

const fillLarge = (context: RowContext): Promise<void> =>
  fillCluster(context, BENCH_KEYS, context.keys, LARGE_VALUE_BYTES);

const CALLERS = [1, 64, 1000] as const;

const rowsOf = (name: string, title: string, workload: Workload, fill = fillKeys): Row[] =>
  CALLERS.map((n) => ({
    name: `${name}${n}`,
    title: `${title}, ${n === 1 ? '1 caller' : `${n.toLocaleString('en-US')} callers`}`,
    supportsTls: true,
    fill,
    run: (context) => run(context, n, workload),
  }));

const smallPuts: Workload = (anyKey) => puts(BENCH_KEYS, anyKey, VALUE_BYTES);
const largePuts: Workload = (anyKey) => puts(BENCH_KEYS, anyKey, LARGE_VALUE_BYTES);

export const putLarge = (context: RowContext): Promise<Sample> => run(context, 64, largePuts);

/** Compacts the history up to the current revision. The server removes it after it has responded. */
export const compactAll = (context: RowContext): Promise<unknown> =>
  withConnections(context, 1, async ([leader]) => {
    const { header } = await leader.unary(KVService.range, { key: BENCH_KEYS.at(0) });
    return leader.unary(KVService.compact, { revision: header?.revision ?? 0 });
  });

const compactingRow: Row = {
  name: 'compactput64',
  title: 'put of 2 kB values during a compaction, 64 callers',
  fill: fillLarge,
  leadIn: putLarge,
  run: async (context) => (await Promise.all([putLarge(context), compactAll(context)]))[0],
};

export const simpleRows: readonly Row[] = [
  ...rowsOf('put', 'put', smallPuts),
  ...rowsOf('get', 'linearizable get', (anyKey) => gets(BENCH_KEYS, anyKey, VALUE_BYTES, false)),
  ...rowsOf('sget', 'serializable get', (anyKey) => gets(BENCH_KEYS, anyKey, VALUE_BYTES, true)),
  ...rowsOf('newput', 'put of new keys', () => puts(NEW_KEYS, () => scatter(newKeys++), VALUE_BYTES)),
  ...rowsOf('hotput', `put of ${HOT_KEYS} hot keys`, () => puts(BENCH_KEYS, () => randomBelow(HOT_KEYS), VALUE_BYTES)),
  ...rowsOf('bigput', 'put of 2 kB values', largePuts, fillLarge),
  compactingRow,
  ...rowsOf('bigget', 'get of 2 kB values', (anyKey) => gets(BENCH_KEYS, anyKey, LARGE_VALUE_BYTES, false), fillLarge),
];
