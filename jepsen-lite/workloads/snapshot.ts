import type { KeyValue } from '../../proto/gen/kv.js';
import type { ResponseHeader } from '../../proto/gen/rpc.js';
import { type Client, op } from '../../src/client/index.js';
import { checkSnapshots } from '../checkers/snapshot.js';
import type { Json } from '../history/types.js';
import type { FaultKind } from '../nemesis/types.js';
import { operate, textOf, workload } from './operate.js';
import type { Random } from './types.js';

/** Each key has its own first segment, so the keys spread over the partitions. */
const PREFIX = 'snapshot-';
const KEYS = Array.from({ length: 6 }, (_, i) => `k${i}`);
const TOGETHER_MAX = 3;
const AGES_MS = [50, 300, 1_500];
/** Faults that may restart or replace a member's process, which loses its in-memory state. */
const RESTARTS: readonly FaultKind[] = [
  'clockStep',
  'crash',
  'crashLeader',
  'crashSome',
  'crashAll',
  'crashLoop',
  'crashBetweenWrites',
  'loseVolume',
  'rescale',
  'fullDisk',
  'failSync',
  'flipBit',
  'misdirect',
  'replaceMember',
  'extraMember',
];

export const snapshot = workload(
  'snapshot',
  'multi-key reads, also serializable ones: each is a consistent snapshot within its staleness bound',
  5,
  (world) => {
    const { random, faults } = world;
    return {
      step(worker, client) {
        if (random.float() < 0.4) {
          const keys = pick(random, 1 + random.below(TOGETHER_MAX));
          return operate(world, worker, 'write', { keys }, 'write', () => write(client, keys));
        }
        const ageMsMax = ageOf(random);
        const keys = random.float() < 0.2 ? pick(random, 1) : KEYS;
        const txn = random.float() < 0.3;
        return operate(world, worker, 'read', { keys, ageMsMax, txn }, 'read', () =>
          txn ? readInTxn(client, keys, ageMsMax) : readRange(client, keys, ageMsMax),
        );
      },
      check: (history) => {
        const clocksHold = !faults.has('wildDrift');
        return [checkSnapshots(history, { clocksHold, membersStay: !RESTARTS.some((kind) => faults.has(kind)) })];
      },
    };
  },
);

function pick(random: Random, count: number): string[] {
  const left = [...KEYS];
  return Array.from({ length: count }, () => left.splice(random.below(left.length), 1)[0] as string).sort();
}

/** Picks a read's maximum staleness. 0 means linearizable; null means serializable. */
function ageOf(random: Random): number | null {
  const kind = random.float();
  if (kind < 0.25) return 0;
  return kind < 0.6 ? null : (AGES_MS[random.below(AGES_MS.length)] as number);
}

const keyOf = (name: string): string => `${PREFIX}${name}/x`;

async function write({ kv }: Client, keys: readonly string[]): Promise<Json> {
  // Each value lists the keys written in the same transaction.
  const puts = keys.map((key) => op.put(keyOf(key), JSON.stringify(keys)));
  const { header } = await kv
    .txn()
    .do(...puts)
    .commit();
  return headerOf(header);
}

async function readRange({ kv }: Client, keys: readonly string[], ageMsMax: number | null): Promise<Json> {
  const options = { serializable: ageMsMax === null, maxStalenessMs: ageMsMax ?? 0 };
  const [first = ''] = keys;
  const { kvs, header } = await (keys.length === 1
    ? kv.range(keyOf(first), `${keyOf(first)}\0`, options)
    : kv.prefix(PREFIX, options));
  return { ...headerOf(header), shown: kvs.map(shownBy) };
}

async function readInTxn({ kv }: Client, keys: readonly string[], ageMsMax: number | null): Promise<Json> {
  const serializable = ageMsMax === null;
  const gets = keys.map((key) => ({ requestRange: { key: Buffer.from(keyOf(key)), serializable } }));
  const { responses, header } = await kv
    .txn()
    .do(...gets)
    .commit({ maxStalenessMs: ageMsMax ?? 0 });
  const kvs = responses.flatMap(({ responseRange }) => responseRange?.kvs ?? []);
  return { ...headerOf(header), shown: kvs.map(shownBy) };
}

const headerOf = (header: ResponseHeader | undefined) => ({
  revision: header?.revision ?? 0,
  member: (header?.memberId ?? 0n).toString(16),
});

const shownBy = ({ key, value, modRevision }: KeyValue): Json => [
  textOf(key).slice(PREFIX.length, -'/x'.length),
  modRevision,
  JSON.parse(textOf(value)) as string[],
];
