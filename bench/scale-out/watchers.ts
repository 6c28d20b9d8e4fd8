// Watches every cell at one member, and checks the number and the order of the events.

import { setTimeout as sleep } from 'node:timers/promises';
import { KVService, type WatchRequestInit, type WatchResponse, WatchService } from '../../proto/gen/rpc.js';
import type { Stream } from '../load/connection.js';
import type { StockClient } from './clients.js';
import { realMs } from './slow-clock.js';
import type { Cell } from './workloads.js';

const WAIT_MS = 60_000;
const POLL_MS = 10;

export class Watchers {
  events = 0;
  readonly #streams: Stream<WatchRequestInit>[] = [];
  #created = 0;
  #error: Error | undefined;

  async open({ connections, unary }: StockClient, cells: readonly Cell[]): Promise<void> {
    // A member may not have applied the last puts of the previous workload yet.
    const { header } = await unary(KVService.range, { key: Buffer.from('cells') });
    const startRevision = (header?.revision ?? 0) + 1;
    for (const connection of connections) {
      const revisions = new Map<unknown, number>();
      const onEnd = (error = new Error('a watch stream has ended')): void => {
        this.#error ??= error;
      };
      this.#streams.push(connection.stream(WatchService.watch, (response) => this.#count(response, revisions), onEnd));
    }
    for (const [i, { name }] of cells.entries()) {
      const createRequest = { key: Buffer.from(`${name}/`), rangeEnd: Buffer.from(`${name}0`), startRevision };
      this.#streams[i % connections.length]?.send({ createRequest });
    }
    await this.#expect('watchers', () => this.#created, cells.length);
  }

  #count({ created, canceled, cancelReason, watchId, events }: WatchResponse, revisions: Map<unknown, number>): void {
    if (created) this.#created++;
    if (canceled) this.#error ??= new Error(`a watch was cancelled: ${cancelReason}`);
    for (const { kv } of events) {
      const revision = kv?.modRevision ?? 0;
      if (revision <= (revisions.get(watchId) ?? 0)) this.#error ??= new Error('an event is out of order');
      revisions.set(watchId, revision);
    }
    this.events += events.length;
  }

  /** Rejects unless exactly `count` events arrive, counted from the previous call. */
  async expectEvents(count: number): Promise<void> {
    await this.#expect('events', () => this.events, count);
    this.events = 0;
  }

  async #expect(what: string, actual: () => number, count: number): Promise<void> {
    const endMs = realMs() + WAIT_MS;
    while (actual() < count && this.#error === undefined && realMs() < endMs) await sleep(POLL_MS);
    if (this.#error !== undefined) throw this.#error;
    if (actual() !== count) throw new Error(`expected ${count} ${what}, but got ${actual()}`);
  }

  close(): void {
    for (const stream of this.#streams) stream.cancel();
  }
}
