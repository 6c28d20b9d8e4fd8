// A process with one worker of any kind, whose handlers can block its event loop.

import type { CallOptions, Client, ClientEnvironment, ClientTimer, Keys } from '../../../src/client/index.js';
import type { SimNode } from '../../runtime/sim-node.js';
import { simEnvironment } from '../../sim/environment.js';
import type { Scene } from './scene.js';

/** The simulated network closes the connections of a longer pause. A real member does that only to other members. */
const PAUSE_MS_MAX = 500;

export class WorkerProcess {
  readonly client: Client;
  /** The callbacks of the timers that would keep the process alive. */
  readonly timers = new Set<() => void>();
  readonly #scene: Scene;
  readonly #machine: SimNode;
  /** A simulated step takes no time, so the process's clock runs ahead to here, and its machine pauses until then. */
  #blockedUntilMs = 0;

  constructor(scene: Scene) {
    const name = `worker-${scene.nextId()}`;
    this.#scene = scene;
    this.#machine = scene.cluster.machine(name);
    const plain = simEnvironment(this.#machine.runtime());
    const after = (delayMs: number, fn: () => void): ClientTimer => {
      const timer = plain.after(delayMs + this.#aheadMs, () => this.timers.delete(fn) && fn());
      this.timers.add(fn);
      return { cancel: () => void (this.timers.delete(fn) && timer.cancel()) };
    };
    const environment: ClientEnvironment = { ...plain, after, nowMs: () => plain.nowMs() + this.#aheadMs };
    this.client = scene.cluster.client(name, { environment });
  }

  get #aheadMs(): number {
    return Math.max(0, this.#blockedUntilMs - this.#scene.nowMs);
  }

  /** Acts like `ms` of synchronous work. */
  block(ms: number): void {
    const isBlocked = this.#machine.isFrozen;
    this.#blockedUntilMs = this.#scene.nowMs + this.#aheadMs + ms;
    if (!isBlocked) this.#pause();
  }

  #pause(): void {
    this.#machine.freeze();
    this.#scene.cluster.world.after(Math.min(this.#aheadMs, PAUSE_MS_MAX), () => {
      this.#machine.thaw();
      if (this.#aheadMs > 0.001) this.#pause();
    });
  }
}

export type Handler = (item: string, signal: AbortSignal) => unknown;

export interface WorkerSettings {
  readonly timeoutMs?: number;
  readonly onError: (error: unknown) => void;
}

type Close = (options: CallOptions) => Promise<unknown>;

/** One kind of worker, which handles all `items` at once. */
export interface WorkerKind {
  /** It may resolve only when the items have been handled. */
  add(keys: Keys, name: string, items: readonly string[]): Promise<unknown>;
  start(keys: Keys, name: string, items: readonly string[], handler: Handler, settings: WorkerSettings): Promise<Close>;
}

/** Small, so that a few closes would use them up. */
export const ATTEMPTS_MAX = 2;

export const sagaOf = (keys: Keys, name: string, handler: Handler) =>
  keys.saga.define(name, [{ name: 'only', run: async ({ id, signal }) => void (await handler(id, signal)) }], {
    attemptsMax: ATTEMPTS_MAX,
  });

const serviceOf = (keys: Keys, name: string, handler: Handler) =>
  keys.ownership
    .group(name)
    .service({ methods: { run: async ({ cell, signal }) => void (await handler(cell, signal)) } });

const closing =
  (...workers: { close: Close }[]): Close =>
  (options) =>
    Promise.all(workers.map((worker) => worker.close(options)));

const ownership = (isInPreparation: boolean): WorkerKind => ({
  add: (keys, name, items) => keys.ownership.group(name).add(items),
  start: async (keys, name, _, handler, { onError }) => {
    const handle = ({ id, signal }: { id: string; signal: AbortSignal }): unknown => handler(id, signal);
    const session = () => (keys as Client).lease.session();
    const options = { name: 'worker', session, onError, ...(isInPreparation && { prepare: handle }) };
    return closing(await keys.ownership.group(name).join(options, isInPreparation ? () => {} : handle));
  },
});

export const WORKER_KINDS = {
  queue: {
    add: (keys, name, items) => {
      const queue = keys.queue.open(name);
      return Promise.all(items.map((item) => queue.enqueue(item, { attemptsMax: ATTEMPTS_MAX })));
    },
    start: async (keys, name, items, handler, settings) => {
      const options = { ...settings, concurrency: items.length };
      return closing(keys.queue.open<string>(name).worker(({ value, signal }) => handler(value, signal), options));
    },
  },
  saga: {
    add: (keys, name, items) => Promise.all(items.map((item) => sagaOf(keys, name, () => {}).start(item, null))),
    start: async (keys, name, items, handler, settings) =>
      closing(sagaOf(keys, name, handler).worker({ ...settings, concurrency: items.length })),
  },
  outbox: {
    add: (keys, name, items) => Promise.all(items.map((item) => keys.outbox.open(`${name}/${item}`).add(item))),
    start: async (keys, name, items, handler, settings) => {
      const outboxes = items.map((item) => keys.outbox.open<string>(`${name}/${item}`));
      return closing(...outboxes.map((one) => one.worker(({ value, signal }) => handler(value, signal), settings)));
    },
  },
  ownership: ownership(false),
  preparation: ownership(true),
  service: {
    add: async (keys, name, items) => {
      await keys.ownership.group(name).add(items);
      const service = serviceOf(keys, name, () => {});
      await Promise.all(items.map((item) => service.at(item).run(undefined, { timeoutMs: 80_000 })));
    },
    start: async (keys, name, _, handler, settings) => closing(await serviceOf(keys, name, handler).serve(settings)),
  },
} satisfies Record<string, WorkerKind>;

export type KindName = keyof typeof WORKER_KINDS;
