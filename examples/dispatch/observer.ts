// Watches leaderships and assignments during the run, to measure how long takeovers take.

import { type Client, type Event, EventType } from '../../src/client/index.js';
import type { Drivers } from './drivers.js';
import { type Assignment, type Place, parse, placeOf } from './keys.js';
import type { Ride } from './rides.js';

interface Candidacy {
  readonly revision: number;
  readonly dispatcher: string;
}

interface Fault {
  readonly fault: string;
  readonly sinceMs: number;
}

interface Outage extends Fault {
  /** The leader of the cell that the fault affected. */
  readonly dispatcher: string;
}

/** Gaps between assignments are attributed to a node fault for this long after it. */
const NODE_FAULT_MS = 4_000;

export class Observer {
  readonly #cells = new Map<string, Map<string, Candidacy>>();
  /** The cells whose leader was affected by a fault and has not been replaced yet. */
  readonly #outages = new Map<string, Outage>();
  /** The unassigned rides and the times of their requests. */
  readonly #requested = new Map<string, { readonly ride: Ride; readonly sinceMs: number }>();
  readonly #awaited = new Map<string, () => void>();
  #nodeFault: Fault | undefined;
  #lastAssignedMs = 0;
  /** The milliseconds from a fault until each affected cell had a working leader, by kind of fault. */
  readonly takeovers = new Map<string, number[]>();
  /** The longest gap between assignments after each node fault, in milliseconds, by kind of fault. */
  readonly stalls = new Map<string, number[]>();
  /** Milliseconds from request to assignment. */
  readonly waits: number[] = [];
  rides = 0;
  assigned = 0;
  finished = 0;
  readonly #drivers: Drivers;

  readonly #led: (cell: string) => void;

  /** `drivers` is notified of assignments and completions. `led` is called when the leader of a cell changes. */
  constructor(drivers: Drivers, led: (cell: string) => void) {
    this.#drivers = drivers;
    this.#led = led;
  }

  /** Watches all keys from revision `from` until the client is closed. */
  async follow(client: Client, from: number): Promise<void> {
    for await (const batch of client.watch.prefix('', { startRevision: from })) {
      for (const event of batch.events) this.#apply(event);
    }
  }

  #apply(event: Event): void {
    if (event.kv === undefined) return;
    const place = placeOf(event.kv.key);
    if (place?.kind === 'leader') this.#candidacy(place, event);
    else if (place?.kind === 'ride') this.#ride(place, parse(event.kv.value));
    else if (place?.kind === 'assigned') this.#assignment(place, parse(event.kv.value));
    else if (place?.kind === 'finished') this.finished++;
    else if (place?.kind === 'driver' && event.type === EventType.DELETE) this.#drivers.finished(place.id);
  }

  #ride({ cell, id }: Place, ride: Ride): void {
    this.rides++;
    this.#requested.set(id, { ride, sinceMs: performance.now() });
    const leader = this.leaderOf(cell);
    if (leader !== undefined) this.#awaited.get(leader)?.();
  }

  #assignment({ id }: Place, { driver }: Assignment): void {
    const now = performance.now();
    this.assigned++;
    const request = this.#requested.get(id);
    if (request !== undefined) {
      this.waits.push(now - request.sinceMs);
      this.#drivers.assigned(driver, request.ride, now);
      this.#requested.delete(id);
    }
    const fault = this.#nodeFault;
    if (fault !== undefined) {
      const stalls = this.stalls.get(fault.fault) as number[];
      const gap = now - Math.max(this.#lastAssignedMs, fault.sinceMs);
      stalls.push(Math.max(stalls.pop() ?? 0, gap));
      if (now - fault.sinceMs > NODE_FAULT_MS) this.#nodeFault = undefined;
    }
    this.#lastAssignedMs = now;
  }

  /** Returns undefined if the cell has no candidates. */
  leaderOf(cell: string): string | undefined {
    let best: Candidacy | undefined;
    for (const c of this.#cells.get(cell)?.values() ?? [])
      if (best === undefined || c.revision < best.revision) best = c;
    return best?.dispatcher;
  }

  cellsOf(dispatcher: string): string[] {
    return [...this.#cells.keys()].filter((cell) => this.leaderOf(cell) === dispatcher);
  }

  get ledCells(): number {
    return [...this.#cells.values()].filter((queue) => queue.size > 0).length;
  }

  /** The number of leaders and standbys of all cells. */
  get candidacies(): number {
    return [...this.#cells.values()].reduce((sum, queue) => sum + queue.size, 0);
  }

  #candidacy({ cell, id }: Place, event: Event): void {
    const before = this.leaderOf(cell);
    const queue = this.#cells.get(cell) ?? new Map<string, Candidacy>();
    this.#cells.set(cell, queue);
    const kv = event.kv;
    if (event.type === EventType.PUT && kv !== undefined) {
      queue.set(id, { revision: kv.createRevision, dispatcher: Buffer.from(kv.value).toString('utf8') });
    } else queue.delete(id);
    const after = this.leaderOf(cell);
    if (after !== before) this.#led(cell);
    const outage = this.#outages.get(cell);
    if (outage === undefined || after === undefined || after === before) return;
    this.#endOutage(cell, outage, performance.now());
  }

  #endOutage(cell: string, { fault, sinceMs }: Outage, nowMs: number): void {
    this.#outages.delete(cell);
    const times = this.takeovers.get(fault) ?? [];
    this.takeovers.set(fault, times);
    times.push(nowMs - sinceMs);
  }

  /** Starts timing the takeover of the cells of `dispatcher`, just before a fault. Returns the number of cells. */
  faultAt(dispatcher: string, fault: string): number {
    const cells = this.cellsOf(dispatcher);
    for (const cell of cells) this.#outages.set(cell, { fault, sinceMs: performance.now(), dispatcher });
    return cells.length;
  }

  /** Records that `dispatcher` recovered at `backMs`, which ends the outage of the cells that it still leads. */
  backSince(dispatcher: string, backMs: number): void {
    for (const [cell, outage] of [...this.#outages])
      if (outage.dispatcher === dispatcher && this.leaderOf(cell) === dispatcher) this.#endOutage(cell, outage, backMs);
  }

  /** Starts measuring gaps between assignments, just before a node fault. */
  nodeFault(fault: string): void {
    this.#nodeFault = { fault, sinceMs: performance.now() };
    this.stalls.set(fault, [...(this.stalls.get(fault) ?? []), 0]);
  }

  /** Resolves at the next ride request in a cell that `dispatcher` leads. */
  nextRideOf(dispatcher: string): Promise<void> {
    return new Promise((resolve) => {
      this.#awaited.set(dispatcher, () => {
        this.#awaited.delete(dispatcher);
        resolve();
      });
    });
  }
}
