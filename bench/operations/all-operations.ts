// The one-shot operations, grouped into scenarios that share a cluster.

import { InvalidArgumentError } from 'commander';
import { KVService, LeaseService, MaintenanceService } from '../../proto/gen/rpc.js';
import type { Connection } from '../load/connection.js';
import { Keys, randomBelow, randomValue, VALUE_BYTES } from '../load/data.js';
import { fill, inParallel, inTransactions } from '../load/fill.js';
import { CountingWatch, pagedList } from '../load/reads.js';
import { untilIdle } from '../measure/cost.js';
import { evictFromPageCache } from '../measure/disk.js';
import { despiteTimeouts } from './despite-timeouts.js';
import { type Operation, type OperationContext, type Scenario, type Size, scaled } from './operation.js';

export const PODS = new Keys('/registry/pods/web/');
const OTHER_KEY = Buffer.from('/registry/other');
const LEASE = 1n;
/** Operations that take about a millisecond are repeated, so that their cost exceeds that of an idle cluster. */
const REPEATS = 10;
const START_MS_MAX = 120_000;

type Step = (leader: Connection, context: OperationContext) => Promise<unknown>;

export const onLeader =
  (step: Step) =>
  async (context: OperationContext): Promise<unknown> =>
    step((await context.connect())[0], context);

export function expectCount(what: string, found: number, expected: number): void {
  if (found !== expected) throw new Error(`${what}: ${found} instead of ${expected}`);
}

async function count(leader: Connection, expected: number): Promise<void> {
  const response = await leader.unary(KVService.range, { ...PODS.range, countOnly: true });
  expectCount('keys counted', response.count, expected);
}

export async function put(leader: Connection, key: Buffer, valueBytes = VALUE_BYTES): Promise<number> {
  return (await leader.unary(KVService.put, { key, value: randomValue(valueBytes) })).header?.revision ?? 0;
}

const fillSmall: Step = (leader, { keys }) => fill(leader, PODS, keys, VALUE_BYTES);

/** A server may respond before it has removed the keys, and delay the next write instead. So a put follows. */
export const deleteAll: Step = async (leader, { keys }) => {
  expectCount('keys deleted', (await leader.unary(KVService.deleteRange, PODS.range)).deleted, keys);
  await despiteTimeouts(() => put(leader, OTHER_KEY));
};

export const compact: Step = async (leader) =>
  leader.unary(KVService.compact, { revision: await put(leader, OTHER_KEY), physical: true });

const catchUp = (leader: Connection, events: number): Promise<void> =>
  new CountingWatch(leader, { ...PODS.range, startRevision: 1 }).received(events);

const saveSnapshot: Step = (leader, { keys, valueBytes }) =>
  new Promise<void>((resolve, reject) => {
    let bytes = 0;
    const onEnd = (error: Error | undefined): void => {
      if (error === undefined && bytes >= keys * valueBytes) resolve();
      else reject(error ?? new Error(`the snapshot has only ${bytes} bytes`));
    };
    leader.stream(MaintenanceService.snapshot, ({ blob }) => (bytes += blob.length), onEnd).send({});
  });

async function restart(context: OperationContext, keys: number): Promise<void> {
  await context.cluster.startAll(START_MS_MAX);
  await count((await context.connect())[0], keys);
}

const stored: Scenario = [
  {
    name: 'fill',
    title: 'bulk fill, 100 puts per transaction',
    isNeeded: true,
    run: onLeader((leader, { keys, valueBytes }) => fill(leader, PODS, keys, valueBytes)),
  },
  {
    name: 'catch-up',
    title: 'watch catch-up over the fill',
    run: onLeader((leader, { keys }) => catchUp(leader, keys)),
  },
  {
    name: 'list',
    title: 'list in pages of 500, with a put after each page',
    run: onLeader((leader, { keys, valueBytes }) =>
      pagedList(leader, PODS.range, keys, () => put(leader, PODS.at(randomBelow(keys)), valueBytes)),
    ),
  },
  {
    name: 'list-keys',
    title: 'keys-only list in pages of 500',
    run: onLeader((leader, { keys }) => pagedList(leader, { ...PODS.range, keysOnly: true }, keys)),
  },
  {
    name: 'count',
    title: `count, ${REPEATS} times`,
    run: onLeader((leader, { keys }) => inParallel(REPEATS, 1, () => count(leader, keys))),
  },
  { name: 'hashkv', title: 'HashKV', run: onLeader((leader) => leader.unary(MaintenanceService.hashKV, {})) },
  { name: 'snapshot', title: 'snapshot save', run: onLeader(saveSnapshot) },
  {
    name: 'defragment',
    title: 'defragment each member',
    run: async ({ connect }) => {
      for (const member of await connect()) await member.unary(MaintenanceService.defragment, {});
    },
  },
  {
    name: 'restart',
    title: 'restart, then count',
    prepare: ({ cluster }) => Promise.all(cluster.members.map((member) => member.stop())),
    run: (context) => restart(context, context.keys),
  },
  {
    name: 'list-cold',
    title: 'list in pages of 500, with empty caches',
    prepare: async ({ cluster }) => {
      await Promise.all(cluster.members.map((member) => member.stop()));
      await cluster.startAll(START_MS_MAX);
      await untilIdle(() => cluster.pids);
      evictFromPageCache((await cluster.leader()).options.dataDir);
    },
    run: onLeader((leader, { keys }) => pagedList(leader, PODS.range, keys)),
  },
  {
    name: 'watched-delete',
    title: 'range delete that a watch receives',
    run: onLeader(async (leader, context) => {
      const watch = new CountingWatch(leader, PODS.range);
      await watch.created();
      await Promise.all([deleteAll(leader, context), watch.received(context.keys)]);
    }),
  },
];

/** One of the operations above, for another number of keys. */
export function resized(name: 'fill' | 'list' | 'restart', keys: number): Operation {
  const operation = stored.find((one) => one.name === name) as Operation;
  return { ...operation, run: (context) => operation.run({ ...context, keys: scaled(context, keys) }) };
}

const deleted: Scenario = [
  { name: 'delete', title: 'range delete', isNeeded: true, prepare: onLeader(fillSmall), run: onLeader(deleteAll) },
  { name: 'compact-range', title: 'compaction after the range delete', run: onLeader(compact) },
];

/** Keys are created and then deleted one by one, as in a queue. One key remains behind them. */
const queue: Scenario = [
  {
    name: 'delete-each',
    title: 'delete key by key, 100 per transaction',
    isNeeded: true,
    prepare: onLeader((leader, { keys }) => fill(leader, PODS, keys + 1, VALUE_BYTES)),
    run: onLeader((leader, { keys }) =>
      inTransactions(leader, keys, (n) => ({ requestDeleteRange: { key: PODS.at(n) } })),
    ),
  },
  {
    name: 'old-read',
    title: `first key behind the deleted keys at an old revision, ${REPEATS} times`,
    prepare: onLeader((leader) => put(leader, OTHER_KEY)),
    run: onLeader(async (leader, { keys }) => {
      const { header } = await leader.unary(KVService.range, { key: OTHER_KEY });
      const request = { ...PODS.range, limit: 1, revision: (header?.revision ?? 0) - 1 };
      await inParallel(REPEATS, 1, async () => {
        const [first] = (await leader.unary(KVService.range, request)).kvs;
        expectCount('number of the first key', first === undefined ? -1 : PODS.numberOf(first.key), keys);
      });
    }),
  },
  { name: 'compact', title: 'compaction after the keys were deleted one by one', run: onLeader(compact) },
];

const revoke: Operation = {
  name: 'revoke',
  title: 'revoke a lease that has all keys',
  prepare: onLeader(async (leader, { keys }) => {
    await leader.unary(LeaseService.leaseGrant, { ID: LEASE, TTL: 3_600 });
    await fill(leader, PODS, keys, VALUE_BYTES, LEASE);
  }),
  run: onLeader(async (leader) => {
    await leader.unary(LeaseService.leaseRevoke, { ID: LEASE });
    await despiteTimeouts(() => put(leader, OTHER_KEY));
    await count(leader, 0);
  }),
};

/** With 100,000 keys of 2 kB, these are 600 values of 500 kB. */
export const largeValues = ({ keys, valueBytes }: Size): Size => ({
  keys: Math.ceil((keys * 6) / 1_000),
  valueBytes: valueBytes * 250,
});

const catchUpLarge: Operation = {
  name: 'catch-up-large',
  title: 'watch catch-up over large values',
  prepare: onLeader((leader, context) => {
    const { keys, valueBytes } = largeValues(context);
    return inParallel(keys, 2, (n) => put(leader, PODS.at(n), valueBytes));
  }),
  run: onLeader((leader, context) => catchUp(leader, largeValues(context).keys)),
};

export const scenarios: readonly Scenario[] = [stored, deleted, queue, [revoke], [catchUpLarge]];

/** For a member with a small heap: a deletion must fit into it, and so must the start after a crash. */
export const smallHeapScenario: Scenario = [
  { ...(stored[0] as Operation), name: 'heap-fill' },
  { name: 'heap-delete', title: 'range delete', isNeeded: true, run: onLeader(deleteAll) },
  {
    name: 'heap-restart',
    title: 'restart after kill -9, then count',
    prepare: ({ cluster }) => Promise.all(cluster.members.map((member) => member.kill())),
    run: (context) => restart(context, 0),
  },
];

export const operationNames: readonly string[] = scenarios.flat().map(({ name }) => name);

/** Splits comma-separated names. Throws InvalidArgumentError, listing the valid names, for an unknown name. */
export function operationsNamed(text: string): readonly string[] {
  const names = text.split(',');
  const unknown = names.find((name) => !operationNames.includes(name));
  if (unknown !== undefined)
    throw new InvalidArgumentError(`there is no operation "${unknown}": choose from ${operationNames.join(', ')}.`);
  return names;
}
