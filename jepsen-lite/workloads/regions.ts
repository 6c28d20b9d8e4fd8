// Registers under two prefixes. One has a placement rule throughout, and the simulator checks that its values reach no
// disk outside the region (sim/regions-scene.ts). The rule of the other is set, changed and removed all the time.

import { type Client, op, type PlacementOptions } from '../../src/client/index.js';
import { RpcError } from '../../src/errors.js';
import { checkRegister } from '../checkers/register.js';
import { operate, settled, textOf, workload } from './operate.js';
import type { Worker, World } from './types.js';

/** Values that must stay in their region contain this text. */
export const MARK = 'confidential';
export const HOME = 'eu';
/** The regions of the members, in the order in which they are added. The list repeats. */
export const MEMBER_REGIONS = [HOME, 'us', HOME, 'ap', HOME];
/** The cluster that this workload needs. */
export const REGIONS_CLUSTER = { nodes: MEMBER_REGIONS.length, partitions: 4, grows: true } as const;

const FIXED = 'regions/fixed/';
const MOVING = 'regions/moving/';
const KEYS = 3;
const CHANGE_MS = 2_000;
/** Each change moves replicas, and a run ends only when all replicas have come to rest. */
const CHANGES_UNTIL_MS = 10_000;
/** The first shares the partition of FIXED. */
const RULES: readonly PlacementOptions[] = [
  { regions: [HOME] },
  { regions: [HOME, 'us'], leaderRegion: 'us' },
  { regions: [HOME, 'ap'] },
];

function ignoreRefusal(error: unknown): void {
  if (!(error instanceof RpcError)) throw error;
}

async function changeRule({ random, sleep }: World, { placement }: Client): Promise<void> {
  const rule = RULES[random.below(RULES.length + 2)];
  const call = { timeoutMs: CHANGE_MS };
  await (rule ? placement.set(MOVING, { ...rule, ...call }) : placement.remove(MOVING, call)).catch(ignoreRefusal);
  await sleep(random.below(500));
}

export const regions = workload(
  'regions',
  'keys with placement rules that change: linearizable, and no placed value is on a disk outside its region',
  5,
  (world, [first]) => {
    const { random } = world;
    let next = 1;
    // The server stores the responses of these requests, and the responses contain values.
    let requests = 0;
    const once = () => ({ idempotencyKey: `regions-${requests++}` });
    const read = (worker: Worker, { kv }: Client, key: string) =>
      operate(world, worker, 'read', [key, null], 'read', async () => {
        // A transaction over several partitions, whose response must not be logged.
        const across = kv.txn().do(op.get(key), op.put('regions/other', ''));
        const found =
          random.float() < 0.3 ? (await across.commit(once())).responses[0]?.responseRange?.kvs[0] : await kv.get(key);
        return [key, found === undefined ? null : Number.parseInt(textOf(found.value), 10)];
      });
    const write = (worker: Worker, { kv }: Client, key: string, value: number) =>
      operate(world, worker, 'write', [key, value], 'write', async () => {
        const put = op.put(key, key.startsWith(FIXED) ? `${value} ${MARK}` : String(value), { prevKv: true });
        // With a second partition, it is refused if the key has a rule.
        const others = random.float() < 0.2 ? [op.put('regions/other', '')] : [];
        await kv
          .txn()
          .do(put, ...others)
          .commit(once());
        return [key, value];
      });
    return {
      prepare: () => settled(world, () => first.placement.set(FIXED, { regions: [HOME] })),
      step(worker, client) {
        if (worker.number === 0 && world.nowMs() < CHANGES_UNTIL_MS) return changeRule(world, client);
        const key = `${random.float() < 0.5 ? FIXED : MOVING}${random.below(KEYS)}`;
        return random.float() < 0.5 ? read(worker, client, key) : write(worker, client, key, next++);
      },
      check: (history) => [checkRegister(history)],
    };
  },
);
