import { type Event, EventType, type KeyValue } from '../../proto/gen/kv.js';
import { type Client, op, prefixEnd, RpcError, WatchCompactedError, type Watcher } from '../../src/client/index.js';
import { checkWatch } from '../checkers/watch.js';
import { COMPACTED, type WatchEvent } from '../checkers/watch-writes.js';
import type { History, Json } from '../history/types.js';
import { lastWorker, observed, operate, textOf } from './operate.js';
import type { Worker, Workload, World } from './types.js';

const WRITERS = 4;
const WATCHERS = 2;
const KEYS = 6;
/**
 * Number of key prefixes in a multi-partition cluster. They hash to different partitions, but one range covers them
 * all.
 */
const PLACES = 4;
const WATCHING = 20_000;
/** How long a watcher may take to catch up after the cluster has healed. */
const CATCH_UP_MS = 15_000;

/** With several partitions, the fraction of writes that may span partitions. */
const SPREADS = 0.2;
/** With several partitions, the fraction of writer steps that also send a watcher's progress request. */
const PROGRESS_SHARE = 0.1;

/** How the workload names its keys. */
interface Layout {
  /** Prefix of all keys. */
  readonly prefix: string;
  /** Whether the keys spread over several partitions. */
  readonly spreads: boolean;
  /** Suffix of all keys. */
  readonly tail: string;
}

const layoutOf = ({ partitions }: World): Layout =>
  partitions > 1 ? { prefix: 'watch-', spreads: true, tail: '' } : { prefix: 'watch/', spreads: false, tail: '' };

export const watch: Workload = {
  name: 'watch',
  what: 'two watchers of all keys: every event once, in order, transactions whole, equal to the state',
  create: (world) => new WatchRun(world, layoutOf(world)),
};

/** All keys share their first segment and thus one partition, unless the `reroute` fault moves some elsewhere. */
export const cells: Workload = {
  name: 'cells',
  what: 'like watch, with keys in one partition unless routing rules move them',
  create: (world) => new WatchRun(world, { prefix: 'cells/', spreads: false, tail: '/v' }),
};

class WatchRun {
  readonly workers = WRITERS;
  readonly #world: World;
  readonly #layout: Layout;
  readonly #clients: Client[];
  readonly #watchers: Watching[];
  readonly #end = new AbortController();
  #values = 0;

  constructor(world: World, layout: Layout) {
    this.#world = world;
    this.#layout = layout;
    this.#clients = Array.from({ length: WRITERS }, (_, i) => world.client(`c${i}`));
    this.#watchers = Array.from(
      { length: WATCHERS },
      (_, i) => new Watching(world, layout.prefix, i, world.client(`c${WRITERS + i}`), this.#end.signal),
    );
  }

  async prepare(): Promise<void> {
    for (const watcher of this.#watchers) void watcher.run();
  }

  async step(worker: Worker): Promise<void> {
    const { random, partitions } = this.#world;
    const { spreads: isSpread, tail } = this.#layout;
    const puts: [string, string][] = [];
    const deletes: string[] = [];
    if (partitions > 1 && random.float() < PROGRESS_SHARE) this.#watchers[random.below(WATCHERS)]?.requestProgress();
    const place = (): string => (isSpread ? `${random.below(PLACES)}/` : '');
    const one = place();
    const spreads = isSpread && random.float() < SPREADS;
    const keys = { length: 1 + random.below(4) };
    const names = new Set(Array.from(keys, () => `${spreads ? place() : one}k${random.below(KEYS)}${tail}`));
    for (const name of names) {
      if (random.float() < 0.7) puts.push([name, `v${++this.#values}`]);
      else deletes.push(name);
    }
    await operate(this.#world, worker, 'write', { puts, deletes }, 'write', () =>
      this.#write(this.#clients[worker.number] as Client, puts, deletes),
    );
  }

  async #write(client: Client, puts: readonly [string, string][], deletes: readonly string[]): Promise<Json> {
    const ops = [
      ...puts.map(([name, value]) => op.put(this.#layout.prefix + name, value)),
      ...deletes.map((name) => (this.#isRange(name) ? op.deletePrefix : op.delete)(this.#layout.prefix + name)),
    ];
    const { header, responses } = await client.kv
      .txn()
      .do(...ops)
      .commit();
    const deleted = responses.reduce((sum, r) => sum + (r.responseDeleteRange?.deleted ?? 0), 0);
    const changed = puts.length > 0 || deleted > 0;
    return { puts, deletes, deleted, revision: changed ? (header?.revision ?? 0) : null };
  }

  /**
   * Some keys are deleted as a range of one key. With tight limits that is a mass deletion, and other writers put the key
   * during its sweep.
   */
  #isRange(name: string): boolean {
    return this.#world.partitions === 1 && name < `k${KEYS / 2}`;
  }

  async finish(): Promise<void> {
    try {
      await this.#finish();
    } finally {
      // The watchers would otherwise run forever and keep the process alive.
      this.#end.abort();
    }
  }

  async #finish(): Promise<void> {
    const client = this.#clients[0] as Client;
    const { prefix, spreads } = this.#layout;
    const puts: [string, string][] = [[spreads ? '0/end' : 'end', 'end']];
    await operate(this.#world, lastWorker(), 'write', { puts, deletes: [] }, 'write', () =>
      this.#write(client, puts, []),
    );
    const { header, kvs } = await client.kv.prefix(prefix);
    const revision = header?.revision ?? 0;
    const newest = Math.max(...kvs.map((kv) => kv.modRevision));
    for (let waited = 0; waited < CATCH_UP_MS && this.#watchers.some((w) => w.revision < newest); waited += 100) {
      await this.#world.sleep(100);
    }
    this.#end.abort();
    observed(this.#world, 10_001, 'final', { revision, kvs: kvs.map((kv) => stateOf(kv, prefix)) });
  }

  check(history: History) {
    return [checkWatch(history)];
  }
}

/** One watcher, which repeatedly resumes from its last revision. */
class Watching {
  /** All events up to this revision have been delivered. */
  revision = 0;
  readonly #world: World;
  readonly #number: number;
  readonly #client: Client;
  readonly #signal: AbortSignal;
  readonly #prefix: string;
  #watching: Watcher | undefined;

  constructor(world: World, prefix: string, number: number, client: Client, signal: AbortSignal) {
    this.#world = world;
    this.#number = number;
    this.#client = client;
    this.#signal = signal;
    this.#prefix = prefix;
  }

  /** Requests a progress notification: an empty batch whose revision all later events must exceed. */
  requestProgress(): void {
    this.#watching?.requestProgress();
  }

  async run(): Promise<void> {
    let begin: 'begin' | 'reset' | undefined = 'begin';
    while (!this.#signal.aborted) {
      try {
        if (begin !== undefined) await this.#readState(begin);
        begin = undefined;
        await this.#follow();
      } catch (error) {
        if (error instanceof WatchCompactedError) begin = 'reset';
        else begin = this.revision === 0 ? 'begin' : undefined;
        await this.#world.sleep(50);
      }
    }
  }

  #record(f: string, value: { readonly [key: string]: Json }): void {
    observed(this.#world, WATCHING + this.#number, f, { watcher: this.#number, ...value });
  }

  async #readState(f: 'begin' | 'reset'): Promise<void> {
    const { header, kvs } = await this.#client.kv.prefix(this.#prefix);
    const revision = header?.revision ?? 0;
    this.revision = Math.max(this.revision, revision);
    this.#record(f, { revision, kvs: kvs.map((kv) => stateOf(kv, this.#prefix)) });
  }

  /** For an event without a previous value, whether that value is missing because it was compacted. */
  async #isPrevCompacted({ type, version, modRevision }: RecordedEvent): Promise<boolean> {
    if (type === 'put' && version === 1) return false;
    while (!this.#signal.aborted) {
      try {
        await this.#client.kv.get(this.#prefix, { revision: modRevision - 1 });
        return false;
      } catch (error) {
        if (error instanceof RpcError && error.message.includes('has been compacted')) return true;
        await this.#world.sleep(50);
      }
    }
    return true;
  }

  /** Watches for a random number of batches and returns, to test that resuming neither loses nor repeats events. */
  async #follow(): Promise<void> {
    let batches = 1 + this.#world.random.below(60);
    const options = { startRevision: this.revision + 1, prevKv: true, signal: this.#signal };
    const watching = this.#client.watch.range(this.#prefix, prefixEnd(Buffer.from(this.#prefix)), options);
    this.#watching = watching;
    for await (const batch of watching) {
      this.revision = batch.revision;
      const events = batch.events.map((event) => eventOf(event, this.#prefix));
      for (const event of events)
        if (event.prev === null && (await this.#isPrevCompacted(event))) event.prev = COMPACTED;
      this.#record('events', { revision: batch.revision, events });
      if (--batches === 0) break;
    }
  }
}

type RecordedEvent = ReturnType<typeof eventOf>;

const nameOf = (kv: KeyValue, prefix: string): string => textOf(kv.key).slice(prefix.length);

const stateOf = (kv: KeyValue, prefix: string): Json => [
  nameOf(kv, prefix),
  textOf(kv.value),
  kv.modRevision,
  kv.createRevision,
  kv.version,
];

function eventOf(event: Event, prefix: string) {
  const kv = event.kv as KeyValue;
  const isPut = event.type === EventType.PUT;
  const { prevKv } = event;
  return {
    type: isPut ? 'put' : 'delete',
    key: nameOf(kv, prefix),
    value: isPut ? textOf(kv.value) : null,
    modRevision: kv.modRevision,
    createRevision: kv.createRevision,
    version: kv.version,
    prev: (prevKv === undefined
      ? null
      : { value: textOf(prevKv.value), modRevision: prevKv.modRevision }) as WatchEvent['prev'],
  };
}
