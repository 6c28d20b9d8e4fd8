// Replays the cluster's history, without relying on the dispatchers' reports, and verifies that each assignment was
// written once, with the token of the cell's leader at that revision.

import { type Event, EventType, type Keys } from '../../src/client/index.js';
import { isInCell } from './city.js';
import { type Assignment, type Place, parse, placeOf, type Signature } from './keys.js';
import type { Ride } from './rides.js';

/** The timeout of a read of all keys, whose duration depends on the machine and the length of the run. */
export const SCAN_TIMEOUT_MS = 300_000;

export interface Proof {
  readonly rides: number;
  readonly assigned: number;
  /** The number of rides that one leader assigned and another completed. */
  readonly handedOver: number;
  readonly leaderChanges: number;
  /** The number of events in the history. */
  readonly events: number;
  /** Empty if the history is correct. */
  readonly violations: readonly string[];
}

/** The create revision of a cell's owner key, or those of its candidates by lease ID. The smallest is the leader's. */
type Queue = Map<string, number>;

/** The assignment and completion of a ride. The driver's key must be created and deleted at the same two revisions. */
interface RideRecord {
  readonly name: string;
  readonly token: number;
  readonly driver: string;
  readonly assignedAt: number;
  finishedAt?: number;
}

/** Verifies a history. It must receive every event in order, from the first revision on. */
export class Replay {
  readonly #queues = new Map<string, Queue>();
  readonly #rides = new Set<string>();
  readonly #records = new Map<string, RideRecord>();
  /** The current ride of each busy driver, and the revision at which it was assigned. */
  readonly #drivers = new Map<string, { readonly ride: string; readonly since: number }>();
  /** For each completed ride, its driver and the revisions between which the driver had it. */
  readonly #driven = new Map<string, string>();
  #handedOver = 0;
  readonly #violations: string[] = [];
  #leaderChanges = 0;
  #events = 0;
  #revision = 0;

  apply(event: Event): void {
    const kv = event.kv;
    if (kv === undefined) return;
    this.#events++;
    if (kv.modRevision < this.#revision) this.#violations.push(`revision ${kv.modRevision} after ${this.#revision}`);
    this.#revision = kv.modRevision;
    const place = placeOf(kv.key);
    if (place?.kind === 'leader') this.#candidacy(place, event);
    else if (place?.kind === 'ride') this.#ride(place, event);
    else if (place?.kind === 'assigned') this.#assignment(place, event);
    else if (place?.kind === 'finished') this.#end(place, event);
    else if (place?.kind === 'driver') this.#driver(place.id, event);
  }

  #leader(cell: string): number {
    return Math.min(...(this.#queues.get(cell)?.values() ?? []), Number.POSITIVE_INFINITY);
  }

  #candidacy({ cell, id }: Place, event: Event): void {
    const before = this.#leader(cell);
    const queue = this.#queues.get(cell) ?? new Map();
    this.#queues.set(cell, queue);
    if (event.type === EventType.PUT) queue.set(id, event.kv?.createRevision ?? 0);
    else queue.delete(id);
    const after = this.#leader(cell);
    if (after !== before && Number.isFinite(after)) this.#leaderChanges++;
  }

  #ride(place: Place, event: Event): void {
    const name = `${place.cell}/${place.id}`;
    if (event.type !== EventType.PUT || event.kv?.version !== 1) {
      this.#violations.push(`${name}: the request was changed`);
      return;
    }
    this.#rides.add(name);
    const { cell, pickup } = parse<Ride>(event.kv.value);
    if (place.cell !== cell || !isInCell(pickup, cell)) this.#violations.push(`${name}: its pickup is in another cell`);
  }

  #assignment({ cell, id }: Place, event: Event): void {
    const name = `${cell}/${id}`;
    if (event.type !== EventType.PUT || event.kv === undefined) {
      this.#violations.push(`${name}: its assignment was deleted`);
      return;
    }
    if (this.#records.has(id) || event.kv.version !== 1) this.#violations.push(`${name}: assigned twice`);
    if (!this.#rides.has(name)) this.#violations.push(`${name}: assigned, but never requested`);
    const { token, dispatcher, driver } = parse<Assignment>(event.kv.value);
    this.#records.set(id, { name, token, driver, assignedAt: event.kv.modRevision });
    this.#checkToken(cell, name, { token, dispatcher }, event.kv.modRevision);
  }

  #end({ cell, id }: Place, event: Event): void {
    const name = `${cell}/${id}`;
    const record = this.#records.get(id);
    if (event.type !== EventType.PUT || event.kv?.version !== 1) {
      this.#violations.push(`${name}: its end was changed`);
      return;
    }
    if (record === undefined) {
      this.#violations.push(`${name}: ended, but was never assigned`);
      return;
    }
    record.finishedAt = event.kv.modRevision;
    const signature = parse<Signature>(event.kv.value);
    if (signature.token !== record.token) this.#handedOver++;
    this.#checkToken(cell, name, signature, event.kv.modRevision);
  }

  #checkToken(cell: string, name: string, { token, dispatcher }: Signature, revision: number): void {
    const leader = this.#leader(cell);
    if (token === leader) return;
    this.#violations.push(
      `${name}: ${dispatcher} wrote with token ${token} while ${leader} led, at revision ${revision}`,
    );
  }

  #driver(id: string, { type, kv }: Event): void {
    const before = this.#drivers.get(id);
    const revision = kv?.modRevision ?? 0;
    if (type === EventType.PUT) {
      const ride = Buffer.from(kv?.value ?? []).toString('utf8');
      if (before !== undefined) this.#violations.push(`${id}: got ${ride} while it had ${before.ride}`);
      this.#drivers.set(id, { ride, since: revision });
    } else if (before !== undefined) {
      this.#drivers.delete(id);
      this.#driven.set(before.ride, `${id} from ${before.since} to ${revision}`);
    }
  }

  /** Finds violations that only the complete history shows. `stored` lists acknowledged requests as `CELL/RIDE`. */
  #unfinished(stored: Iterable<string>): string[] {
    const lost = [...stored].filter((name) => !this.#rides.has(name));
    const open = [...this.#rides].filter((name) => !this.#records.has(name.slice(name.indexOf('/') + 1)));
    const mismatches = [...this.#records].flatMap(([id, { name, driver, assignedAt, finishedAt }]) => {
      if (finishedAt === undefined) return [`${name}: never ended`];
      const [written, driven] = [`${driver} from ${assignedAt} to ${finishedAt}`, this.#driven.get(id)];
      return written === driven
        ? []
        : [`${name}: its cell records ${written}, but its driver records ${driven ?? 'nothing'}`];
    });
    const unassigned = open.map((name) => `${name}: never assigned`);
    return [
      ...lost.map((name) => `${name}: its request was acknowledged, but is not in the history`),
      ...unassigned,
      ...mismatches,
    ];
  }

  result(stored: Iterable<string> = []): Proof {
    return {
      rides: this.#rides.size,
      assigned: this.#records.size,
      handedOver: this.#handedOver,
      leaderChanges: this.#leaderChanges,
      events: this.#events,
      violations: [...this.#violations, ...this.#unfinished(stored)],
    };
  }
}

/**
 * Verifies the history of a cluster that was empty before revision `from`. It also compares the result with the current
 * keys and with the acknowledged requests in `stored`.
 */
export async function prove(client: Keys, from: number, stored: Iterable<string>): Promise<Proof> {
  const { kvs } = await client.kv.prefix('', { keysOnly: true, timeoutMs: SCAN_TIMEOUT_MS });
  const assigned = kvs.filter((kv) => placeOf(kv.key)?.kind === 'assigned').length;
  // Replays up to the last modified key, because the revision in a header may have no event.
  const last = kvs.reduce((newest, { modRevision }) => Math.max(newest, modRevision), 0);
  const replay = new Replay();
  if (last > 0) {
    for await (const batch of client.watch.prefix('', { startRevision: from })) {
      for (const event of batch.events) if ((event.kv?.modRevision ?? 0) <= last) replay.apply(event);
      if ((batch.events.at(-1)?.kv?.modRevision ?? 0) >= last) break;
    }
  }
  const proof = replay.result(stored);
  if (proof.assigned === assigned) return proof;
  const lost = `the store holds ${assigned} assignments, its history has ${proof.assigned}`;
  return { ...proof, violations: [...proof.violations, lost] };
}
