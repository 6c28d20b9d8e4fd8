import { type KeyValue, type Kv, op, when } from '../../src/client/index.js';
import { checkAppend } from '../checkers/append.js';
import type { Json } from '../history/types.js';
import { NoEffect, operate, textOf, workload } from './operate.js';
import type { Random } from './types.js';

/** Number of keys in use at a time. A key is replaced by a fresh one after `APPENDS_MAX` appends. */
const KEYS = 4;
const APPENDS_MAX = 24;

type Micro = readonly ['append', string, number] | readonly ['r', string, null | readonly number[]];

export const append = workload(
  'append',
  'transactions that read lists and append to them, over several keys: strictly serializable',
  5,
  (world) => {
    const generate = generator(world.random);
    return {
      step(worker, { kv }) {
        const micros = generate();
        const reads = micros.every(([kind]) => kind === 'r');
        return operate(world, worker, 'txn', micros, reads ? 'read' : 'write', () =>
          reads ? readAll(kv, micros) : readAndWrite(kv, micros),
        );
      },
      check: (history) => [checkAppend(history)],
    };
  },
);

function generator(random: Random): () => Micro[] {
  const counts = new Map<number, number>();
  const keys = Array.from({ length: KEYS }, (_, i) => i);
  let nextKey = KEYS;
  return () =>
    Array.from({ length: 1 + random.below(4) }, () => {
      const slot = random.below(KEYS);
      const key = keys[slot] as number;
      if (random.float() < 0.5) return ['r', String(key), null] as const;
      const count = (counts.get(key) ?? 0) + 1;
      counts.set(key, count);
      if (count >= APPENDS_MAX) keys[slot] = nextKey++;
      return ['append', String(key), count] as const;
    });
}

/** Each key has its own first segment, so the keys spread over the partitions. */
const keyOf = (name: string): string => `append-${name}/list`;
const listOf = (kv: KeyValue | undefined): number[] =>
  kv === undefined ? [] : (JSON.parse(textOf(kv.value)) as number[]);

/** Reads the keys in one transaction. */
async function read(kv: Kv, names: readonly string[]): Promise<(KeyValue | undefined)[]> {
  const { responses } = await kv
    .txn()
    .do(...names.map((name) => op.get(keyOf(name))))
    .commit();
  return responses.map(({ responseRange }) => responseRange?.kvs[0]);
}

async function readAll(kv: Kv, micros: readonly Micro[]): Promise<Json> {
  const found = await read(
    kv,
    micros.map(([, key]) => key),
  );
  return micros.map(([kind, key], i) => [kind, key, listOf(found[i])]);
}

/** Reads the lists, then writes the appended lists if none of the keys has changed in between. */
async function readAndWrite(kv: Kv, micros: readonly Micro[]): Promise<Json> {
  const names = [...new Set(micros.map(([, key]) => key))];
  const found = await read(kv, names).catch((error: Error) => {
    throw new NoEffect(error.message);
  });
  const before = new Map(names.map((name, i) => [name, found[i]]));
  const lists = new Map(names.map((name) => [name, listOf(before.get(name))]));
  const output = micros.map(([kind, key, value]): Json => {
    const list = lists.get(key) as number[];
    if (kind === 'r') return [kind, key, [...list]];
    lists.set(key, [...list, value]);
    return [kind, key, value];
  });
  const written = names.filter((name) => micros.some(([kind, key]) => kind === 'append' && key === name));
  const txn = kv
    .txn()
    .if(...names.map((name) => when.modRevision(keyOf(name), '=', before.get(name)?.modRevision ?? 0)))
    .do(...written.map((name) => op.put(keyOf(name), JSON.stringify(lists.get(name)))));
  if (!(await txn.commit()).succeeded) throw new NoEffect('something changed meanwhile');
  return output;
}
