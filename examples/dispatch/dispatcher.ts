// A dispatcher process. It assigns the rides that it receives for its cells, and bills completed rides. Every assignment is a
// transaction guarded by the fencing token, so a dispatcher that has lost a cell without noticing, for example during a
// long pause, cannot assign rides there.

import { once } from 'node:events';
import {
  Client,
  Code,
  type Keys,
  type KeyValue,
  type OwnedResource,
  op,
  type RpcError,
  type Session,
  when,
} from '../../src/client/index.js';
import { pause } from '../../src/timer.js';
import { Billing } from './billing.js';
import { districtOf, isFrom, untagged } from './districts.js';
import { type Assignment, assignedKey, driverKey, finishedKey, GROUP, resourceOf } from './keys.js';
import type { Arrival, FromDispatcher, Positions, Start, ToDispatcher } from './messages.js';
import { Nearby } from './nearby.js';
import type { Ride } from './rides.js';
import { type RoutedRide, serveRides } from './routing.js';

const RETRY_MS = 100;

const report = (message: FromDispatcher): void => void process.send?.(message);

interface Lead {
  readonly cell: OwnedResource;
  /** The assignments in progress. */
  readonly attempts: Set<Promise<unknown>>;
}

class Dispatcher {
  readonly #start: Start;
  readonly #client: Client;
  readonly #city: Keys;
  /** The billing of each district. */
  readonly #billings: ReadonlyMap<string, Billing>;
  #latestSession: Session | undefined;
  /** The latest acquisition of each cell, even if it has ended. */
  readonly #leads = new Map<string, Lead>();
  /** The rides whose completion is being written. */
  readonly #ending = new Set<string>();
  readonly #nearby = new Nearby();
  readonly #onError = (error: unknown): void =>
    report({ type: 'trouble', text: `${this.#start.name}: ${error instanceof Error ? error.message : error}` });

  constructor(start: Start) {
    this.#start = start;
    this.#client = new Client({ endpoints: start.endpoints });
    this.#city = start.prefix === '' ? this.#client : this.#client.namespace(start.prefix);
    this.#billings = new Map(
      start.billingCells
        .map(districtOf)
        .map((district) => [district, new Billing(this.#city, this.#onError, district)]),
    );
  }

  /** Retries until the dispatcher has joined and added its cells. From then on, the worker recovers from errors by itself. */
  async join(): Promise<void> {
    const address = await serveRides((routed) => this.#received(routed));
    const options = {
      name: this.#start.name,
      address,
      session: () => this.#session(),
      // A new process knows no drivers yet, so the previous leader of a cell keeps assigning its rides until it does.
      prepare: () => this.#nearby.loaded,
      onError: this.#onError,
    };
    const group = this.#city.ownership.group(GROUP);
    while (!(await group.join(options, (cell) => this.#serve(cell)).catch(this.#onError))) await pause(RETRY_MS);
    while (!(await group.add(this.#start.cells.map(resourceOf)).then(() => true, this.#onError))) await pause(RETRY_MS);
  }

  async #session(): Promise<Session> {
    const { lease } = this.#client;
    const { prefix, session: times } = this.#start;
    // Every write checks the fencing token in its transaction, so the session does not need to expire by the local
    // clock. `home` keeps the lease in the city's region.
    const options = { guarded: true, ...(prefix !== '' && { home: prefix }) };
    const session = await lease
      .session(times.ttlSeconds, { ...options, graceMs: times.graceMs })
      .catch((error: RpcError) => {
        // etcd does not support `graceMs`.
        if (error.code === Code.unimplemented) return lease.session(times.ttlSeconds, options);
        throw error;
      });
    report({ type: 'session', lease: session.lease.toString(16) });
    this.#latestSession = session;
    return session;
  }

  /** Leads a cell until its signal aborts, and then finishes the assignments in progress. */
  async #serve(cell: OwnedResource): Promise<void> {
    const attempts = new Set<Promise<unknown>>();
    const id = untagged(cell.id);
    this.#leads.set(id, { cell, attempts });
    if (this.#start.billingCells.includes(id)) this.#billingOf(id).work(this.#latestSession as Session, cell.signal);
    if (!cell.signal.aborted) await once(cell.signal, 'abort');
    await Promise.all(attempts);
  }

  #billingOf(cell: string): Billing {
    return this.#billings.get(districtOf(cell)) as Billing;
  }

  /** This deliberately does not check `cell.held`, to show that the guard is sufficient. */
  async #received({ ride, token }: RoutedRide): Promise<boolean> {
    const lead = this.#leads.get(ride.cell);
    if (lead?.cell.token !== token) return false;
    lead.cell.countLoad();
    const attempt = this.#assign(lead.cell, ride).finally(() => lead.attempts.delete(attempt));
    lead.attempts.add(attempt);
    return attempt;
  }

  /** Resolves to whether the ride has a driver. It gives up when the cell is lost. */
  async #assign(cell: OwnedResource, ride: Ride): Promise<boolean> {
    const { id, pickup } = ride;
    const [key, district] = [assignedKey(ride.cell, id), districtOf(ride.cell)];
    do {
      const driver = this.#nearby.take(pickup, district);
      if (driver === undefined) {
        await pause(RETRY_MS);
        continue;
      }
      const assignment: Assignment = { dispatcher: this.#start.name, token: cell.token, driver };
      const beganMs = performance.now();
      const response = await this.#city.kv
        .txn()
        .if(cell.guard(), when.missing(key), when.missing(driverKey(driver)))
        .do(op.put(key, JSON.stringify(assignment)), op.put(driverKey(driver), id))
        .else(op.get(cell.key), op.get(key))
        .commit()
        .catch(this.#onError);
      // After an error the outcome is unknown. The comparisons make a retry safe.
      if (response === undefined) {
        await pause(RETRY_MS);
        continue;
      }
      if (response.succeeded) {
        report({
          type: 'assigned',
          writeMs: performance.now() - beganMs,
          isAcrossDistricts: !isFrom(district, driver),
        });
        return true;
      }
      const [owner, existing] = response.responses.map(({ responseRange }) => responseRange?.kvs[0]);
      if (this.#isRefused(cell, id, owner) || existing !== undefined) return existing !== undefined;
      report({ type: 'taken', driver });
    } while (!cell.signal.aborted);
    return false;
  }

  /** Completes a ride and starts its billing. The driver repeats the report until then, so a new owner can do it. */
  async #finish(arrival: Arrival): Promise<void> {
    const { ride, driver } = arrival;
    const cell = this.#leads.get(arrival.cell)?.cell;
    if (cell?.held !== true || this.#ending.has(ride)) return;
    this.#ending.add(ride);
    try {
      const signature = JSON.stringify({ dispatcher: this.#start.name, token: cell.token });
      const bill = this.#billingOf(arrival.cell).startOp(arrival);
      const { succeeded, responses } = await this.#city.kv
        .txn()
        .if(cell.guard(), when.value(driverKey(driver), '=', ride))
        .do(op.put(finishedKey(arrival.cell, ride), signature), op.delete(driverKey(driver)), bill)
        .else(op.get(cell.key))
        .commit();
      if (!succeeded) this.#isRefused(cell, ride, responses[0]?.responseRange?.kvs[0]);
    } finally {
      this.#ending.delete(ride);
    }
  }

  /** Returns whether a write failed because the cell was lost, and reports that. `owner` is the cell's owner key. */
  #isRefused({ id, token }: OwnedResource, ride: string, owner: KeyValue | undefined): boolean {
    if (owner?.createRevision === token) return false;
    report({ type: 'refused', dispatcher: this.#start.name, cell: untagged(id), ride, token });
    return true;
  }

  heard({ free, arrived }: Positions): void {
    this.#nearby.update(free);
    for (const arrival of arrived) this.#finish(arrival).catch(this.#onError);
  }
}

let dispatcher: Dispatcher | undefined;
process.on('message', (message: ToDispatcher) => {
  if (message.type === 'positions') dispatcher?.heard(message);
  else if (dispatcher === undefined) {
    dispatcher = new Dispatcher(message);
    void dispatcher.join();
  }
});
report({ type: 'ready' });
// Exits when the parent is gone, because nothing else would stop this process.
process.on('disconnect', () => process.exit(0));
process.on('error', () => process.exit(0));
