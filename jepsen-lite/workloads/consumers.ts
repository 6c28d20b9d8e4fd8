// Shared by the queue, outbox and saga workloads: consumers that work for a while, lose their sessions, and finish up.

import { type Client, type KeyValue, op, RpcError, type Session } from '../../src/client/index.js';
import { NoEffect, settled, textOf } from './operate.js';
import { Place } from './turns.js';
import type { World } from './types.js';

const SHIFT_MS = 800;
const STALL_MS_MAX = 500;
/** How long the healed cluster may take to finish the remaining work. */
const DRAIN_MS = 40_000;

/** Ignores the failures that faults cause. Any other error is a bug. */
export function ignoreFailure(error: unknown): undefined {
  if (!(error instanceof RpcError || error instanceof NoEffect)) throw error;
}

/** Runs a request that precedes a write. If it fails, the write is not sent. */
export const beforeWrite = <T>(request: Promise<T>): Promise<T> =>
  request.catch((error) => {
    throw error instanceof RpcError ? new NoEffect(error.message) : error;
  });

/** A jump of the wall clock could postpone a delayed job beyond the end of the run. */
export const delayOf = (world: World, ms: number): number => (world.faults.has('clockJump') ? 0 : ms);

export class Consumer {
  readonly client: Client;
  readonly #world: World;
  readonly #place: Place;
  #isDraining = false;

  constructor(world: World, machine: string) {
    this.#world = world;
    this.#place = new Place(world, machine);
    this.client = this.#place.client;
  }

  /** Whether to inject an application failure that has this probability. There are none after the workload's end. */
  fails(probability: number): boolean {
    return !this.#isDraining && this.#world.random.float() < probability;
  }

  /** Runs `work` with a session, and with a signal that tells it to stop after a moment. */
  async shift(work: (session: Session, signal: AbortSignal) => Promise<void>): Promise<void> {
    const session = await this.#place.session();
    if (session === undefined) return this.#world.sleep(SHIFT_MS);
    const stop = new AbortController();
    void this.#world.sleep(SHIFT_MS).then(() => stop.abort());
    await work(session, stop.signal).catch(async (error) => {
      ignoreFailure(error);
      if (!(error instanceof NoEffect)) await session.close().catch(ignoreFailure);
    });
  }

  /** Sometimes loses the lease without noticing, and continues later, as a process does that was paused for too long. */
  async mayStall(session: Session, probability: number): Promise<void> {
    if (!this.fails(probability)) return;
    await this.client.lease.revoke(session.lease).catch(ignoreFailure);
    await this.#world.sleep(this.#world.random.below(STALL_MS_MAX));
  }

  /** Calls `work` until `isDone` accepts a snapshot of the prefixes, or time is up. Resolves to the last snapshot. */
  async drain(
    prefixes: readonly string[],
    isDone: (snapshot: KeyValue[][]) => boolean,
    work: (snapshot: KeyValue[][]) => Promise<unknown>,
  ): Promise<KeyValue[][]> {
    this.#isDraining = true;
    const txn = this.client.kv.txn().do(...prefixes.map((prefix) => op.prefix(prefix)));
    for (const endMs = this.#world.nowMs() + DRAIN_MS; ; await this.#world.sleep(50)) {
      const { responses } = await settled(this.#world, () => txn.commit());
      const snapshot = responses.map(({ responseRange }) => responseRange?.kvs ?? []);
      if (isDone(snapshot) || this.#world.nowMs() > endMs) return snapshot;
      await work(snapshot);
    }
  }
}

/** The JSON values of some keys, in the order of their creation. */
export const valuesOf = <T>(kvs: readonly KeyValue[] = []): T[] =>
  kvs.toSorted((a, b) => a.createRevision - b.createRevision).map(({ value }) => JSON.parse(textOf(value)) as T);
