// Workloads in which a request depends on an earlier response: compare-and-set, locks and keep-alives.

import { KVService, LeaseService } from '../../proto/gen/rpc.js';
import { LockService } from '../../proto/gen/v3lock.js';
import type { Cluster } from '../../test/support/harness/cluster.js';
import type { Connection } from '../load/connection.js';
import { BENCH_KEYS, randomBelow, randomValue, VALUE_BYTES } from '../load/data.js';
import { GuardedKeys } from '../load/guarded-keys.js';
import { keepAlive } from '../load/keep-alive.js';
import { runLoops } from '../load/loops.js';
import { fillKeys, withConnections } from './connections.js';
import type { Row, RowContext, Sample } from './row.js';

const CALLERS = 64;

type Step = () => Promise<unknown>;
/** Returns the step that one caller repeats. */
type Work = (connection: Connection, caller: number, context: RowContext) => Step | Promise<Step>;

const loops =
  (work: Work) =>
  (context: RowContext): Promise<Sample> =>
    withConnections(context, CALLERS, async (connections) => {
      const steps = await Promise.all(connections.map((connection, caller) => work(connection, caller, context)));
      return runLoops(steps, context.seconds);
    });

const guarded = new WeakMap<Cluster, GuardedKeys>();

const loadRevisions = (context: RowContext): Promise<void> =>
  withConnections(context, 1, async ([leader]) => {
    guarded.set(context.cluster, await GuardedKeys.load(leader, BENCH_KEYS, context.keys, VALUE_BYTES));
  });

/** A transaction that writes a random key if it is unchanged. */
const cas =
  (readFirst: boolean): Work =>
  (connection, caller, { cluster }) => {
    const keys = guarded.get(cluster) as GuardedKeys;
    return async () => {
      const n = keys.choose(caller, CALLERS);
      if (readFirst) await keys.read(connection, n);
      await keys.update(connection, n);
    };
  };

/**
 * A transaction of two puts: to a random key, and to a second key that belongs to it. The two hash to the same partition
 * or, with `apart`, are hashed separately, so that they may be in different partitions.
 */
const pair =
  (apart: boolean): Work =>
  (connection, _caller, { keys }) =>
  () => {
    const first = BENCH_KEYS.at(randomBelow(keys));
    const second = Buffer.from(apart ? `pair-${first}` : `${first}-pair`);
    const success = [first, second].map((key) => ({ requestPut: { key, value: randomValue() } }));
    return connection.unary(KVService.txn, { success });
  };

const LOCK_NAMES = 1_000;

const lockAndUnlock: Work = async (connection, caller) => {
  const { ID: lease } = await connection.unary(LeaseService.leaseGrant, { TTL: 600 });
  let n = caller * 7_919;
  return async () => {
    n += 613;
    const name = Buffer.from(`bench-lock-${n % LOCK_NAMES}`);
    const { key } = await connection.unary(LockService.lock, { name, lease });
    await connection.unary(LockService.unlock, { key });
  };
};

const CAS = { fill: fillKeys, prepare: loadRevisions };

export const dependentRows: readonly Row[] = [
  { name: 'cas64', title: 'CAS txn, 64 callers', ...CAS, run: loops(cas(false)) },
  { name: 'getcas64', title: 'get + CAS txn, 64 callers', ...CAS, run: loops(cas(true)) },
  { name: 'pair64', title: 'txn of two puts in one slot, 64 callers', fill: fillKeys, run: loops(pair(false)) },
  { name: 'apart64', title: 'txn of two puts in different slots, 64 callers', fill: fillKeys, run: loops(pair(true)) },
  { name: 'lock64', title: 'lock + unlock, 1,000 names, 64 callers', run: loops(lockAndUnlock) },
  { name: 'keepalive64', title: 'lease keep-alive, 64 callers', run: loops(keepAlive) },
];
