// A dispatcher process. It campaigns for its cells and assigns the rides of those that it leads. Every assignment is a
// transaction guarded by the fencing token, so a dispatcher that has lost a cell without noticing, for example during a
// long pause, cannot assign rides there.

import {
  Client,
  Code,
  type KeyValue,
  type Leadership,
  op,
  type RpcError,
  type Session,
  when,
} from '../../src/client/index.js';
import {
  type Assignment,
  assignedKey,
  driverKey,
  electionName,
  finishedKey,
  parse,
  placeOf,
  rideKey,
  type Signature,
} from './keys.js';
import type { Arrival, FromDispatcher, Positions, Stand, Start, ToDispatcher } from './messages.js';
import { Nearby } from './nearby.js';
import type { Ride } from './rides.js';

/** The number of elections joined concurrently. With more, the process may be too busy to renew its session. */
const CONCURRENT_CAMPAIGNS_MAX = 8;
const RETRY_MS = 100;
/** The simulated time to choose a driver. A pause during this time is what produces a stale write. */
const MATCHING_MS = 120;

/** How often a standby that leads a cell checks whether a preferred dispatcher has returned. */
const HAND_BACK_EVERY_MS = 4_000;
/** Added to that interval for each cell that the dispatcher leads, which bounds the total rate of checks. */
const HAND_BACK_MS_A_CELL = 100;

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
const report = (message: FromDispatcher): void => {
  process.send?.(message);
};

class Dispatcher {
  readonly #name: string;
  readonly #client: Client;
  readonly #stands: readonly Stand[];
  readonly #times: Start['session'];
  readonly #led = new Map<string, Leadership>();
  /** Rides that are being assigned, by cell. */
  readonly #busy = new Map<string, Set<string>>();
  /** The rides whose completion is being written. */
  readonly #ending = new Set<string>();
  readonly #nearby = new Nearby();
  readonly #mayStandBy: Promise<void>;
  /** Called when all dispatchers have campaigned for their preferred cells, which allows standby campaigns to start. */
  standBy: () => void = () => {};

  constructor({ name, endpoints, session, cells }: Start) {
    this.#name = name;
    this.#client = new Client({ endpoints });
    this.#stands = cells;
    this.#times = session;
    this.#mayStandBy = new Promise((resolve) => {
      this.standBy = resolve;
    });
    for (const { cell } of cells) this.#busy.set(cell, new Set());
  }

  async run(): Promise<void> {
    for (;;) {
      try {
        await this.#serve(await this.#session());
      } catch (error) {
        this.#reportError('session', error);
      }
      await pause(RETRY_MS);
    }
  }

  #session(): Promise<Session> {
    const { lease } = this.#client;
    const { ttlSeconds, graceMs } = this.#times;
    // Every write checks the fencing token in its transaction, so the session does not need to expire by the local
    // clock.
    return lease.session(ttlSeconds, { graceMs, guarded: true }).catch((error: RpcError) => {
      // etcd does not support `graceMs`.
      if (error.code === Code.unimplemented) return lease.session(ttlSeconds, { guarded: true });
      throw error;
    });
  }

  #reportError(what: string, error: unknown): void {
    report({ type: 'trouble', text: `${this.#name}: ${what}: ${error instanceof Error ? error.message : error}` });
  }

  /** Campaigns for all cells under one session, preferred cells first, and resolves when the session is lost. */
  async #serve(session: Session): Promise<void> {
    const { signal } = session;
    report({ type: 'session', lease: session.lease.toString(16) });
    const isLost = new Promise<void>((lost) => {
      if (signal.aborted) lost();
      else signal.addEventListener('abort', () => lost(), { once: true });
    });
    await this.#campaignForAll((stand) => stand.before.length === 0, session);
    if (!signal.aborted) report({ type: 'standing' });
    await Promise.race([this.#mayStandBy, isLost]);
    await this.#campaignForAll((stand) => stand.before.length > 0, session);
    await isLost;
    this.#reportError('session', signal.reason);
    this.#led.clear();
  }

  /** Resolves when the dispatcher is a candidate for each of the selected cells. */
  async #campaignForAll(which: (stand: Stand) => boolean, session: Session): Promise<void> {
    const left = this.#stands.filter(which);
    const enterNext = async (): Promise<void> => {
      for (let stand = left.pop(); stand !== undefined && !session.signal.aborted; stand = left.pop()) {
        await this.#enter(stand, session);
      }
    };
    await Promise.all(Array.from({ length: CONCURRENT_CAMPAIGNS_MAX }, enterNext));
  }

  #enter(stand: Stand, session: Session): Promise<void> {
    return new Promise((resolve) => {
      void this.#campaign(stand, session, resolve).finally(resolve);
    });
  }

  async #campaign({ cell, before }: Stand, session: Session, onQueued: () => void): Promise<void> {
    while (!session.signal.aborted) {
      try {
        const leadership = await this.#client.election.campaign(electionName(cell), this.#name, session, { onQueued });
        this.#led.set(cell, leadership);
        void this.#lead(cell, leadership);
        if (before.length === 0) return;
        await this.#handBack(cell, before, leadership);
      } catch (error) {
        if (session.signal.aborted) return;
        this.#reportError(`cell ${cell}`, error);
        await pause(RETRY_MS);
      }
    }
  }

  /**
   * Leads the cell until a dispatcher that takes precedence (`before`) is a candidate and no assignment is in progress.
   * It then resigns, and the caller rejoins at the end of the queue. This restores the intended distribution of cells
   * after a fault.
   */
  async #handBack(cell: string, before: readonly string[], leadership: Leadership): Promise<void> {
    while (leadership.held) {
      await pause((HAND_BACK_EVERY_MS + this.#led.size * HAND_BACK_MS_A_CELL) * (0.5 + Math.random()));
      const queue = await this.#client.kv.prefix(`${electionName(cell)}/`).catch(() => undefined);
      if (!queue?.kvs.some(({ value }) => before.includes(Buffer.from(value).toString()))) continue;
      this.#led.delete(cell);
      while (this.#busy.get(cell)?.size) await pause(RETRY_MS);
      await leadership.resign();
      return;
    }
  }

  /** Assigns the pending and new rides of a cell for as long as the dispatcher leads it. */
  async #lead(cell: string, leadership: Leadership): Promise<void> {
    const { signal } = leadership;
    while (leadership.held) {
      try {
        const { kvs, watch } = await this.#client.snapshotThenWatch(rideKey(cell, ''), { signal });
        if (kvs.length > 0) await this.#assignWaiting(cell, kvs, signal);
        for await (const { events } of watch) {
          for (const { kv } of events) if (kv !== undefined) void this.#assign(parse<Ride>(kv.value));
        }
      } catch (error) {
        if (!leadership.held) return;
        this.#reportError(`rides of ${cell}`, error);
        await pause(RETRY_MS);
      }
    }
  }

  async #assignWaiting(cell: string, rides: readonly KeyValue[], signal: AbortSignal): Promise<void> {
    const assigned = await this.#client.kv.prefix(assignedKey(cell, ''), { keysOnly: true, signal });
    const done = new Set(assigned.kvs.map(({ key }) => placeOf(key)?.id));
    for (const { key, value } of rides) if (!done.has(placeOf(key)?.id)) void this.#assign(parse<Ride>(value));
  }

  async #assign(ride: Ride): Promise<void> {
    const busy = this.#busy.get(ride.cell);
    if (busy === undefined || busy.has(ride.id)) return;
    busy.add(ride.id);
    try {
      while (await this.#tryAssign(ride)) await pause(RETRY_MS);
    } finally {
      busy.delete(ride.id);
    }
  }

  /** Resolves to true if the assignment should be retried. */
  async #tryAssign({ cell, id, pickup }: Ride): Promise<boolean> {
    const leadership = this.#led.get(cell);
    if (leadership === undefined) return false;
    await pause(MATCHING_MS);
    const driver = this.#nearby.take(pickup);
    if (driver === undefined) return true;
    const assignment: Assignment = { ...this.#signature(leadership), driver };
    const key = assignedKey(cell, id);
    try {
      // This deliberately does not check `leadership.held`, to show that the transaction's leadership comparison
      // (`guard()`) is sufficient.
      const { succeeded, responses } = await this.#client.kv
        .txn()
        .if(leadership.guard(), when.missing(key), when.missing(driverKey(driver)))
        .do(op.put(key, JSON.stringify(assignment)), op.put(driverKey(driver), id))
        .else(op.get(leadership.key), op.get(key))
        .commit();
      if (succeeded || this.#isRefused(leadership, cell, id, responses[0]?.responseRange?.kvs[0])) return false;
      if (responses[1]?.responseRange?.kvs[0] !== undefined) return false;
      report({ type: 'taken', driver });
      return true;
    } catch {
      // The outcome is unknown. The comparisons make a retry safe.
      return true;
    }
  }

  /**
   * Records the completion of a ride. The driver repeats the report until it is recorded, so a new leader can do it.
   */
  async #finish({ cell, ride, driver }: Arrival): Promise<void> {
    const leadership = this.#led.get(cell);
    if (leadership === undefined || this.#ending.has(ride)) return;
    this.#ending.add(ride);
    try {
      const { succeeded, responses } = await this.#client.kv
        .txn()
        .if(leadership.guard(), when.value(driverKey(driver), '=', ride))
        .do(op.put(finishedKey(cell, ride), JSON.stringify(this.#signature(leadership))), op.delete(driverKey(driver)))
        .else(op.get(leadership.key))
        .commit();
      if (!succeeded) this.#isRefused(leadership, cell, ride, responses[0]?.responseRange?.kvs[0]);
    } catch (error) {
      this.#reportError(`end of ${ride}`, error);
    } finally {
      this.#ending.delete(ride);
    }
  }

  #signature({ token }: Leadership): Signature {
    return { dispatcher: this.#name, token };
  }

  /**
   * Returns whether a write failed because the leadership is lost, and reports that. `now` is the current state of this
   * dispatcher's election key.
   */
  #isRefused({ token }: Leadership, cell: string, ride: string, now: KeyValue | undefined): boolean {
    if (now?.createRevision === token) return false;
    report({ type: 'refused', dispatcher: this.#name, cell, ride, token });
    return true;
  }

  heard({ free, arrived }: Positions): void {
    this.#nearby.update(free);
    for (const arrival of arrived) void this.#finish(arrival);
  }
}

let dispatcher: Dispatcher | undefined;
process.on('message', (message: ToDispatcher) => {
  if (message.type === 'positions') {
    dispatcher?.heard(message);
    return;
  }
  if (message.type === 'standby') {
    dispatcher?.standBy();
    return;
  }
  if (dispatcher !== undefined) return;
  dispatcher = new Dispatcher(message);
  void dispatcher.run();
});
report({ type: 'ready' });
// Exits when the parent is gone, because nothing else would stop this process.
process.on('disconnect', () => process.exit(0));
process.on('error', () => process.exit(0));
