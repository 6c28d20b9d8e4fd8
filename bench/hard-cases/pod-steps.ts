// The steps that the hard cases share. They work on one range of keys.

import { KVService } from '../../proto/gen/rpc.js';
import type { Connection } from '../load/connection.js';
import { Keys, randomBelow, randomValue, VALUE_BYTES } from '../load/data.js';
import { fill } from '../load/fill.js';
import { pagedList } from '../load/reads.js';
import { despiteTimeouts } from '../operations/despite-timeouts.js';
import { type Operation, type OperationContext, scaled } from '../operations/operation.js';

export const PODS = new Keys('/registry/pods/web/');
const OTHER_KEY = Buffer.from('/registry/other');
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

/** A server may respond before it has removed the keys, and delay the next write instead. So a put follows. */
export const deleteAll: Step = async (leader, { keys }) => {
  expectCount('keys deleted', (await leader.unary(KVService.deleteRange, PODS.range)).deleted, keys);
  await despiteTimeouts(() => put(leader, OTHER_KEY));
};

export const compact: Step = async (leader) =>
  leader.unary(KVService.compact, { revision: await put(leader, OTHER_KEY), physical: true });

async function restart(context: OperationContext, keys: number): Promise<void> {
  await context.cluster.startAll(START_MS_MAX);
  await count((await context.connect())[0], keys);
}

const OPERATIONS = {
  fill: {
    isNeeded: true,
    run: onLeader((leader, { keys, valueBytes }) => fill(leader, PODS, keys, valueBytes)),
  },
  list: {
    run: onLeader((leader, { keys, valueBytes }) =>
      pagedList(leader, PODS.range, keys, () => put(leader, PODS.at(randomBelow(keys)), valueBytes)),
    ),
  },
  restart: {
    prepare: ({ cluster }) => Promise.all(cluster.members.map((member) => member.stop())),
    run: (context) => restart(context, context.keys),
  },
} satisfies Record<string, Omit<Operation, 'name' | 'title'>>;

/** One of the operations above, for another number of keys. */
export function resized(name: keyof typeof OPERATIONS, keys: number): Omit<Operation, 'title'> {
  const operation: Omit<Operation, 'name' | 'title'> = OPERATIONS[name];
  return { ...operation, name, run: (context) => operation.run({ ...context, keys: scaled(context, keys) }) };
}
