// One application process. With a single client that is never restarted, it owns cells, takes a lock, works on a queue,
// and follows some keys with a cache and with a watch.

import type { CompareInit } from '../../proto/gen/rpc.js';
import {
  type Client,
  EventType,
  type KeyValue,
  type NearCache,
  op,
  RpcError,
  type Session,
  textOf,
  WatchCompactedError,
} from '../../src/client/index.js';
import type { Observations } from './observations.js';
import type { Stage } from './stage.js';

export const CELLS = ['north', 'south', 'east'];
export const DATA = 'data/';
export const JOBS = 'jobs';

const PAUSE_MS_MAX = 1_000;
/** How many former holders write again after each restore. */
const LATE_WRITES = 4;

/** Short sessions expire during a restore, and the others outlive it. */
const SESSIONS: readonly Parameters<Client['lease']['session']>[] = [
  [2],
  [],
  [3, { guarded: true }],
  [3, { guarded: true, graceMs: 250 }],
];

interface Holder {
  readonly token: number;
  guard(): CompareInit;
}

export class Application {
  readonly name: string;
  readonly #stage: Stage;
  readonly #client: Client;
  readonly #seen: Observations;
  readonly #stop: AbortSignal;
  readonly #holders: (readonly [resource: string, holder: Holder])[] = [];
  #cache: NearCache | undefined;
  /** The keys according to the watch. */
  #watched = new Map<string, KeyValue>();

  constructor(name: string, stage: Stage, seen: Observations, stop: AbortSignal) {
    this.name = name;
    this.#stage = stage;
    this.#client = stage.client(name);
    this.#seen = seen;
    this.#stop = stop;
  }

  get views(): Record<string, readonly KeyValue[]> {
    return { cache: [...(this.#cache?.values() ?? [])], watch: [...this.#watched.values()] };
  }

  async start(): Promise<void> {
    this.#cache = await this.#client.cache(DATA);
    await this.#ownCells();
    void this.#repeat(() => this.#withSession((session) => this.#takeLock(session)));
    void this.#repeat(() => this.#withSession((session) => this.#doJob(session)));
    void this.#repeat(() => this.#watch());
  }

  /** Writes with the guards and tokens of former holders, like handlers that were paused until now. */
  writeLate(): void {
    for (let i = 0; i < LATE_WRITES; i++) {
      const former = this.#holders[this.#stage.random.below(this.#holders.length)];
      if (former !== undefined) void this.#pause().then(() => this.#write(...former));
    }
  }

  #pause(): Promise<void> {
    return this.#stage.machineSleep(this.name, this.#stage.random.below(PAUSE_MS_MAX));
  }

  async #repeat(work: () => Promise<void>): Promise<void> {
    while (!this.#stop.aborted) {
      await work().catch((error: unknown) => this.#failed(error));
      await this.#pause();
    }
  }

  /** Requests may fail at any time. Any other error is a bug. */
  #failed(error: unknown): void {
    if (!(error instanceof RpcError)) this.#seen.stalled(`${this.name} failed with ${(error as Error).stack}`);
  }

  #openSession(): Promise<Session> {
    return this.#client.lease.session(...(SESSIONS[this.#stage.random.below(SESSIONS.length)] ?? []));
  }

  async #withSession(step: (session: Session) => Promise<void>): Promise<void> {
    await using session = await this.#openSession();
    while (!this.#stop.aborted && session.alive) await step(session);
  }

  #acquired(resource: string, holder: Holder, since: number): void {
    this.#seen.acquired(resource, holder.token, since);
    this.#holders.push([resource, holder]);
  }

  async #write(resource: string, holder: Holder): Promise<void> {
    this.#seen.sendToSink(resource, holder.token);
    try {
      const txn = this.#client.kv.txn().if(holder.guard());
      const { succeeded, header } = await txn.do(op.put('written', resource)).commit();
      if (succeeded) this.#seen.written(resource, holder.token, header?.revision ?? 0);
    } catch (error) {
      this.#failed(error);
    }
  }

  async #ownCells(): Promise<void> {
    /** A claim is sent after its session was opened, and after the previous handler of the cell has started. */
    const opened = { at: 0, cells: new Map<string, number>() };
    const session = (): Promise<Session> => {
      opened.at = this.#seen.count;
      return this.#openSession();
    };
    const options = { name: this.name, session, onError: (error: unknown) => this.#failed(error) };
    await this.#client.ownership.group('cells').join(options, async (cell) => {
      this.#acquired(`cell ${cell.id}`, cell, Math.max(opened.at, opened.cells.get(cell.id) ?? 0));
      opened.cells.set(cell.id, this.#seen.count);
      for (; !cell.signal.aborted; await this.#pause()) await this.#write(`cell ${cell.id}`, cell);
    });
  }

  async #takeLock(session: Session): Promise<void> {
    const since = this.#seen.count;
    await using lock = await this.#client.lock.acquire('lock', session);
    this.#acquired('lock', lock, since);
    await this.#pause();
    await this.#write('lock', lock);
  }

  async #doJob(session: Session): Promise<void> {
    const since = this.#seen.count;
    const job = await this.#client.queue.open(JOBS).claim(session);
    this.#acquired(`job ${job.id}`, job, since);
    await this.#pause();
    await this.#write(`job ${job.id}`, job);
    await job.ack();
  }

  /** Reads the keys again only when the watch asks for that. */
  async #watch(): Promise<void> {
    const { kvs, revision, watch } = await this.#client.snapshotThenWatch(DATA);
    this.#watched = new Map(kvs.map((kv) => [textOf(kv.key), kv]));
    try {
      for await (const batch of watch) {
        this.#seen.watched(revision, batch.revision);
        for (const { type, kv } of batch.events) {
          if (kv !== undefined && type === EventType.PUT) this.#watched.set(textOf(kv.key), kv);
          else if (kv !== undefined) this.#watched.delete(textOf(kv.key));
        }
      }
    } catch (error) {
      if (!(error instanceof WatchCompactedError)) this.#seen.stalled(`the watch of ${this.name} failed: ${error}`);
    }
  }
}
