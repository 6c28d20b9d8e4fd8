// The workload that exercises storage in a soak test. Unlike the others, its keys outlive the rounds, so old files keep
// some live values. Each key has one writer, who learns the outcome of every write and can thus predict every read.

import { type Client, type KeyValue, op, when } from '../../../src/client/index.js';
import { Findings } from '../../checkers/findings.js';
import type { Verdict } from '../../checkers/types.js';
import { pair } from '../../history/pair.js';
import type { History } from '../../history/types.js';
import { lastWorker, observed, operate, settled, workload } from '../../workloads/operate.js';
import type { Random, Worker, Workload, World } from '../../workloads/types.js';
import { sleep } from '../wait.js';
import { bytesOf, Ledger, type Recipe } from './ledger.js';

export const VALUES_PREFIX = 'values-';
const WRITERS = 3;
const KEYS = 600;
/** The keys that one deletion removes, and the share of a writer's steps that begin to write them. */
const BULK_KEYS = 2_400;
const BULK_SHARE = 0.001;
const TXN_KEYS = 120;
/** Keys that are written once and then only read. Those of all writers hold 94 MiB, which exceeds the caches. */
const COLD_KEYS = 2_000;
const COLD_TXN_KEYS = 30;
const coldSize = (random: Random): number => 8_192 + random.below(16_384);
const SHOWN_KEYS_MAX = 5;

interface Write {
  readonly puts: readonly (readonly [key: string, recipe: Recipe])[];
  readonly deletedPrefix?: string;
}

type Read = { readonly prefix: string; readonly revision: number };
type Compared = Read & { readonly differing: readonly string[] };

/** Mostly up to 4 KiB, and one in ten up to 64 KiB. */
const anySize = (random: Random): number =>
  Math.floor(2 ** (random.float() < 0.9 ? 13 * Math.sqrt(random.float()) - 1 : 12 + 4 * random.float()));

class Writer {
  readonly ledger = new Ledger();
  /** The writes still to be made. The first may have been sent with an unknown outcome. */
  readonly pending: Write[] = [];
  readonly prefix: string;
  /** Its version counts the writes, so that a write can be repeated until its outcome is known. */
  readonly #counter: string;
  #writes = 0;

  constructor(number: number) {
    this.prefix = `${VALUES_PREFIX}${number}/keys/`;
    this.#counter = `${VALUES_PREFIX}${number}/writes`;
  }

  /** No key is a prefix of another. */
  key(group: 'kept' | 'bulk' | 'cold', index: number): string {
    return `${this.prefix}${group}/${String(index).padStart(4, '0')}`;
  }

  planPuts(random: Random, keys: readonly string[], sizeOf = anySize, txnKeys = TXN_KEYS): void {
    const puts = keys.map((key) => [key, { seed: random.below(2 ** 32), size: sizeOf(random) }] as const);
    for (let at = 0; at < puts.length; at += txnKeys) this.pending.push({ puts: puts.slice(at, at + txnKeys) });
  }

  /** Afterwards it writes to the deleted range, while the server may still be removing the keys. */
  planBulk(random: Random): void {
    const keys = Array.from({ length: BULK_KEYS }, (_, i) => this.key('bulk', i));
    this.planPuts(random, keys, () => random.below(700));
    this.pending.push({ puts: [], deletedPrefix: `${this.prefix}bulk/` });
    this.planPuts(random, [this.key('bulk', random.below(BULK_KEYS))]);
  }

  /** Makes the first pending write, unless an earlier attempt has made it. Resolves to its revision. */
  async write({ kv }: Client): Promise<number> {
    const { puts, deletedPrefix } = this.pending[0] as Write;
    const ops = puts.map(([key, recipe]) => op.put(key, bytesOf(recipe)));
    if (deletedPrefix !== undefined) ops.push(op.deletePrefix(deletedPrefix));
    const { succeeded, header, responses } = await kv
      .txn()
      .if(when.version(this.#counter, '=', this.#writes))
      .do(...ops, op.put(this.#counter, ''))
      .else(op.get(this.#counter))
      .commit();
    const counter = responses[0]?.responseRange?.kvs[0];
    if (!succeeded && counter?.version !== this.#writes + 1)
      throw new Error(
        `${this.#counter} has version ${counter?.version ?? 0} after ${this.#writes} acknowledged writes`,
      );
    const revision = (succeeded ? header?.revision : counter?.modRevision) ?? 0;
    for (const [key, recipe] of puts) this.ledger.put(key, recipe, revision);
    if (deletedPrefix !== undefined) this.ledger.deletePrefix(deletedPrefix, revision);
    this.pending.shift();
    this.#writes++;
    return revision;
  }

  async drain(world: Pick<World, 'sleep'>, client: Client): Promise<void> {
    while (this.pending.length > 0) await settled(world, () => this.write(client));
  }

  async read({ kv }: Client, { prefix, revision }: Read): Promise<Compared> {
    const found: KeyValue[] = [];
    for await (const one of kv.scan(prefix, { revision, pageKeys: 200 })) found.push(one);
    return { prefix, revision, differing: this.ledger.differing(prefix, revision, found).slice(0, SHOWN_KEYS_MAX) };
  }
}

function step(world: World, worker: Worker, client: Client, writer: Writer): Promise<unknown> {
  const { random } = world;
  /** A few keys get most writes, and many get hardly any. */
  const hotKey = (): string => writer.key('kept', Math.floor(random.float() ** 4 * KEYS));
  const dice = random.float();
  if (writer.pending.length === 0) {
    if (dice < BULK_SHARE) writer.planBulk(random);
    else if (dice < 0.03) writer.pending.push({ puts: [], deletedPrefix: hotKey() });
    else if (dice < 0.65) writer.planPuts(random, [...new Set(Array.from({ length: 1 + random.below(4) }, hotKey))]);
  }
  const [next] = writer.pending;
  if (next !== undefined) {
    const f = next.deletedPrefix?.endsWith('/') === true ? 'delete-bulk' : 'write';
    return operate(world, worker, f, next.puts.length, 'write', () => writer.write(client));
  }
  const { revisions } = writer.ledger;
  const key = random.float() < 0.5 ? hotKey() : writer.key('kept', random.below(KEYS));
  // One key, ten keys, a hundred keys of the deleted range, or ten cold keys.
  const prefixes = [
    key,
    key.slice(0, -1),
    writer.key('bulk', random.below(BULK_KEYS)).slice(0, -2),
    writer.key('cold', random.below(COLD_KEYS)).slice(0, -1),
  ];
  const read: Read = {
    prefix: prefixes[random.below(prefixes.length)] as string,
    revision: random.float() < 0.3 ? 0 : (revisions[random.below(revisions.length)] as number),
  };
  return operate(world, worker, 'read', read, 'read', () => writer.read(client, read));
}

function check(history: History): Verdict {
  const findings = new Findings();
  const done = pair(history).filter(({ type }) => type === 'ok');
  const reads = done.filter(({ f }) => f === 'read');
  for (const read of reads) {
    const { prefix, revision, differing } = read.output as Compared;
    if (differing.length === 0) continue;
    const message = `a read of ${prefix} at revision ${revision} is wrong for ${differing.join(', ')}`;
    findings.add('wrong-read', message, [read]);
  }
  return findings.verdict('values', {
    reads: reads.length,
    oldReads: reads.filter(({ output }) => (output as Compared).revision > 0).length,
    bulkDeletions: done.filter(({ f }) => f === 'delete-bulk').length,
  });
}

export interface LastingValues extends Workload {
  /** The total size of the values that the store holds now. */
  bytes(): number;
  /** Writes the cold keys. Call it once, between two rounds, because it takes longer than a round may prepare. */
  preload(client: Client, random: Random): Promise<void>;
}

/** Returns a workload for consecutive rounds on one cluster. */
export function lastingValues(): LastingValues {
  const writers = Array.from({ length: WRITERS }, (_, i) => new Writer(i));
  const what =
    'values of up to 64 KiB and mass deletions: every read, also at an old revision, returns what was written';
  const values = workload('values', what, WRITERS, (world, [client]) => {
    return {
      async prepare() {
        for (const writer of writers) {
          if (writer.ledger.revisions.length === 0) {
            const keys = Array.from({ length: KEYS }, (_, i) => writer.key('kept', i));
            writer.planPuts(world.random, keys);
            await writer.drain(world, client);
            // Even a short run has a mass deletion.
            if (writer === writers[0]) writer.planBulk(world.random);
          }
          writer.ledger.forgetHistory();
        }
      },
      step: (worker, own) => step(world, worker, own, writers[worker.number] as Writer),
      async finish() {
        for (const writer of writers) {
          await writer.drain(world, client);
          const all = await settled(world, () => writer.read(client, { prefix: writer.prefix, revision: 0 }));
          observed(world, lastWorker().process, 'read', all);
        }
      },
      check: (history) => [check(history)],
    };
  });
  return {
    ...values,
    bytes: () => writers.reduce((sum, { ledger }) => sum + ledger.bytes, 0),
    async preload(client, random) {
      const load = async (writer: Writer): Promise<void> => {
        const keys = Array.from({ length: COLD_KEYS }, (_, i) => writer.key('cold', i));
        writer.planPuts(random, keys, coldSize, COLD_TXN_KEYS);
        await writer.drain({ sleep }, client);
      };
      await Promise.all(writers.map(load));
    },
  };
}
