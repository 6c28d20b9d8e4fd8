// Watches leaderships and assignments during the run, to measure how long takeovers take.

import { type Event, EventType, type Keys } from '../../src/client/index.js';
import type { Drivers } from './drivers.js';
import { type Assignment, type Place, parse, placeOf } from './keys.js';
import type { Cause } from './page/city.js';
import type { Ride } from './rides.js';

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
  readonly #leaders = new Map<string, string>();
  /** When each cell that has no leader lost its last one. */
  readonly #vacantSinceMs = new Map<string, number>();
  /** The cells whose leader was affected by a fault and has not been replaced yet. */
  readonly #outages = new Map<string, Outage>();
  /** The unassigned rides and the times of their requests. */
  readonly #requested = new Map<string, { readonly ride: Ride; readonly sinceMs: number }>();
  /** The driver of each ride in progress. */
  readonly #driverOf = new Map<string, string>();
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
  /** The rides whose driver was paid or whose rider got a refund. */
  billed = 0;
  readonly #drivers: Drivers;
  readonly #led: (cell: string, cause?: Cause) => void;

  /** `drivers` is notified of assignments and completions. `led` is called when a cell's leader changes or has a fault. */
  constructor(drivers: Drivers, led: (cell: string, cause?: Cause) => void) {
    this.#drivers = drivers;
    this.#led = led;
  }

  /** Watches `prefixes` from revision `from` until the client is closed. Events of different prefixes come in any order. */
  async follow(client: Keys, from: number, prefixes: readonly string[] = ['']): Promise<void> {
    const follow = async (prefix: string): Promise<void> => {
      for await (const { events } of client.watch.prefix(prefix, { startRevision: from }))
        for (const event of events) this.#apply(event);
    };
    await Promise.all(prefixes.map(follow));
  }

  #apply(event: Event): void {
    if (event.kv === undefined) return;
    const place = placeOf(event.kv.key);
    if (place?.kind === 'leader') this.#ownership(place.cell, event);
    else if (place?.kind === 'assigned') this.#assignment(place, parse(event.kv.value));
    else if (place?.kind === 'finished') this.#completion(place);
    else if (place?.kind === 'payout' || place?.kind === 'refund') this.billed++;
  }

  /** Call it when the request has been stored, before it is sent to a dispatcher. */
  requested(ride: Ride): void {
    this.rides++;
    this.#requested.set(ride.id, { ride, sinceMs: performance.now() });
  }

  #completion({ id }: Place): void {
    this.finished++;
    this.#drivers.finished(this.#driverOf.get(id) ?? '', id);
    this.#driverOf.delete(id);
  }

  #assignment({ id }: Place, { driver }: Assignment): void {
    const now = performance.now();
    this.assigned++;
    this.#driverOf.set(id, driver);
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

  /** The rides that have no driver yet. */
  get waiting(): Ride[] {
    return [...this.#requested.values()].map(({ ride }) => ride);
  }

  leaderOf(cell: string): string | undefined {
    return this.#leaders.get(cell);
  }

  cellsOf(dispatcher: string): string[] {
    return [...this.#leaders].filter(([, leader]) => leader === dispatcher).map(([cell]) => cell);
  }

  get ledCells(): number {
    return this.#leaders.size;
  }

  /** @deprecated Use `ledCells`. */
  get candidacies(): number {
    return this.ledCells;
  }

  #ownership(cell: string, { type, kv }: Event): void {
    const [nowMs, outage, vacantSinceMs] = [performance.now(), this.#outages.get(cell), this.#vacantSinceMs.get(cell)];
    if (type === EventType.DELETE) {
      this.#leaders.delete(cell);
      this.#vacantSinceMs.set(cell, nowMs);
      this.#led(cell, outage && { reason: outage.fault });
      return;
    }
    this.#leaders.set(cell, Buffer.from(kv?.value ?? []).toString('utf8'));
    this.#vacantSinceMs.delete(cell);
    if (outage !== undefined) this.#endOutage(cell, outage, nowMs);
    else if (vacantSinceMs === undefined) this.#led(cell);
    else this.#led(cell, { reason: 'handover', tookMs: nowMs - vacantSinceMs });
  }

  #endOutage(cell: string, { fault, sinceMs }: Outage, nowMs: number): void {
    this.#outages.delete(cell);
    const times = this.takeovers.get(fault) ?? [];
    this.takeovers.set(fault, times);
    times.push(nowMs - sinceMs);
    this.#led(cell, { reason: fault, tookMs: nowMs - sinceMs });
  }

  /** Starts timing the takeover of the cells of `dispatcher`, just before a fault. Returns the number of cells. */
  faultAt(dispatcher: string, fault: string): number {
    const cells = this.cellsOf(dispatcher);
    for (const cell of cells) {
      this.#outages.set(cell, { fault, sinceMs: performance.now(), dispatcher });
      this.#led(cell, { reason: fault });
    }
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
}
