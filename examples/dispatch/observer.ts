// Watches the owners of the lanes, who lead their cells, and the ledger during the run. It measures how long takeovers and offers take.

import { type Event, EventType, type Keys, textOf, type Watcher } from '../../src/client/index.js';
import { LANES, laneOf } from '../../src/client/recipes/ownership/lanes.js';
import { LEDGER, ownerKey, parseKey } from './keys.js';
import type { Cause } from './page/city.js';

interface Fault {
  readonly fault: string;
  readonly sinceMs: number;
}

interface Outage extends Fault {
  /** The leader of the cell that the fault affected. */
  readonly dispatcher: string;
}

/** Gaps between offers are attributed to a node fault for this long after it. */
const NODE_FAULT_MS = 4_000;

export class Observer {
  /** The owner of each lane that has one, also of those without cells. */
  readonly #owners = new Map<string, string>();
  readonly #leaders = new Map<string, string>();
  /** When each cell that has no leader lost its last one. */
  readonly #vacantSinceMs = new Map<string, number>();
  /** The cells whose leader was affected by a fault and has not been replaced yet. */
  readonly #outages = new Map<string, Outage>();
  #nodeFault: Fault | undefined;
  #lastOfferMs = 0;
  /** The milliseconds from a fault until each affected cell had a working leader, by kind of fault. */
  readonly takeovers = new Map<string, number[]>();
  /** The longest gap between offers after each node fault, in milliseconds, by kind of fault. */
  readonly stalls = new Map<string, number[]>();
  /** The milliseconds from each request until its rider saw the first offer. */
  readonly waits: number[] = [];
  /** Those of `waits` that overlapped no fault. */
  readonly waitsOutsideFaults: number[] = [];
  /** When the last fault ended. It is infinite during a fault. */
  faultlessSinceMs = 0;
  /** The rides whose driver was paid or whose rider got a refund. */
  billed = 0;
  readonly #led: (cell: string, cause?: Cause) => void;

  /** `led` is called when a cell's leader changes or has a fault. */
  constructor(led: (cell: string, cause?: Cause) => void) {
    this.#led = led;
  }

  /**
   * Watches from revision `from` until the client is closed. Each watch is in one partition. That of a wider prefix would
   * ask all partitions to confirm each event's place in the order, which costs more than the write itself.
   */
  async follow({ watch }: Keys, from: number, cells: readonly string[]): Promise<void> {
    const cellsByLane = Map.groupBy(cells, laneOf);
    const follow = async (watcher: Watcher): Promise<void> => {
      for await (const { events } of watcher) for (const event of events) this.#apply(event, cellsByLane);
    };
    const options = { startRevision: from };
    const owners = LANES.map((lane) => watch.key(ownerKey(lane), options));
    await Promise.all([...owners, watch.prefix(LEDGER, options)].map(follow));
  }

  #apply({ type, kv }: Event, cellsByLane: ReadonlyMap<string, readonly string[]>): void {
    if (kv === undefined) return;
    const key = parseKey(kv.key);
    if (key?.kind === 'payout' || key?.kind === 'refund') this.billed++;
    if (key?.kind !== 'owner') return;
    const owner = type === EventType.DELETE ? undefined : textOf(kv.value);
    if (owner === undefined) this.#owners.delete(key.lane);
    else this.#owners.set(key.lane, owner);
    for (const cell of cellsByLane.get(key.lane) ?? []) this.#setLeader(cell, owner);
  }

  /** Call it when a ride that was requested at `requestedMs` has its first offer. */
  offered(requestedMs: number): void {
    const now = performance.now();
    this.waits.push(now - requestedMs);
    if (requestedMs >= this.faultlessSinceMs) this.waitsOutsideFaults.push(now - requestedMs);
    const fault = this.#nodeFault;
    if (fault !== undefined) {
      const stalls = this.stalls.get(fault.fault) as number[];
      const gap = now - Math.max(this.#lastOfferMs, fault.sinceMs);
      stalls.push(Math.max(stalls.pop() ?? 0, gap));
      if (now - fault.sinceMs > NODE_FAULT_MS) this.#nodeFault = undefined;
    }
    this.#lastOfferMs = now;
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

  /** The number of dispatchers that own a lane. */
  get owners(): number {
    return new Set(this.#owners.values()).size;
  }

  #setLeader(cell: string, leader: string | undefined): void {
    const [nowMs, outage, vacantSinceMs] = [performance.now(), this.#outages.get(cell), this.#vacantSinceMs.get(cell)];
    if (leader === undefined) {
      this.#leaders.delete(cell);
      this.#vacantSinceMs.set(cell, nowMs);
      this.#led(cell, outage && { reason: outage.fault });
      return;
    }
    this.#leaders.set(cell, leader);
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

  /** Starts measuring gaps between offers, just before a node fault. */
  nodeFault(fault: string): void {
    this.#nodeFault = { fault, sinceMs: performance.now() };
    this.stalls.set(fault, [...(this.stalls.get(fault) ?? []), 0]);
  }
}
