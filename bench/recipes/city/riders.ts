// The riders of one gateway: each requests a ride and follows it to its end, and some cancel.

import { cellOf, type cityOf } from '../../../examples/dispatch/city-service.js';
import { Area } from './plan.js';
import type { Parent } from './processes.js';
import { countFailure } from './tally.js';
import { between, type Traffic } from './traffic.js';

export const CANCELLED_SHARE = 0.05;

export class Riders {
  readonly #parent: Parent;
  readonly #cells: ReturnType<typeof cityOf>['cells'];
  readonly #traffic: Traffic;
  readonly #area: Area;
  /** When each ride that has had no offer was due to be requested. */
  readonly #waitingSinceMs = new Map<string, number>();

  constructor(parent: Parent, { cells }: ReturnType<typeof cityOf>, traffic: Traffic) {
    this.#parent = parent;
    this.#cells = cells;
    this.#traffic = traffic;
    this.#area = new Area(parent.plan.drivers);
  }

  start(beginMs: number): void {
    const { plan, index } = this.#parent;
    const gapMs = 1_000 / plan.rides;
    this.#traffic.every(gapMs * plan.gateways, beginMs + plan.arrivalMs + index * gapMs, (count, dueMs) =>
      this.#request(`ride-${count * plan.gateways + index}`, dueMs),
    );
  }

  /** A ride without an offer counts with its wait so far. */
  stop(): void {
    for (const id of this.#waitingSinceMs.keys()) this.#endWait(id);
  }

  #request(id: string, dueMs: number): void {
    const traffic = this.#traffic;
    const at = this.#area.randomPosition();
    const cell = cellOf(at);
    this.#parent.observed.tally.counts.requests++;
    this.#waitingSinceMs.set(id, dueMs);
    traffic.insist('request', () => this.#cells.at(cell).request({ id, at }, { id }));
    void this.#follow(cell, id);
    if (Math.random() < CANCELLED_SHARE)
      traffic.after(between(1_000, 10_000), () => traffic.insist('cancel', () => this.#cells.at(cell).cancel(id)));
  }

  async #follow(cell: string, id: string): Promise<void> {
    try {
      for await (const ride of this.#cells.collections(cell).rides.follow(id)) {
        if (ride === undefined || (ride.status === 'waiting' && ride.asked.length === 0)) continue;
        this.#endWait(id);
        if (ride.status !== 'finished' && ride.status !== 'cancelled') continue;
        const { tally, finished } = this.#parent.observed;
        tally.counts[ride.status]++;
        if (ride.status === 'finished') finished.push(id);
        return;
      }
    } catch (error) {
      countFailure(this.#parent.observed.tally, 'follow', error);
      this.#traffic.after(1_000, () => void this.#follow(cell, id));
    }
  }

  #endWait(id: string): void {
    const sinceMs = this.#waitingSinceMs.get(id);
    if (sinceMs !== undefined) this.#parent.observed.tally.offerMs.push(performance.now() - sinceMs);
    this.#waitingSinceMs.delete(id);
  }
}
