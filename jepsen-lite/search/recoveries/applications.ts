// Applications that keep running while their cluster goes back in time: each owns cells, takes a lock, caches keys and
// writes rides.

import type { KeyValue } from '../../../proto/gen/kv.js';
import {
  type Held,
  type NearCache,
  type OwnedResource,
  op,
  RegionalClient,
  type Session,
  textOf,
} from '../../../src/client/index.js';
import { APPLICATION } from '../../sim/authentication.js';
import type { Scene } from '../library/scene.js';
import { Fares, LEDGERS } from './fares.js';
import { RIDES, Rides } from './rides.js';
import type { Site } from './site.js';
import { Traffic } from './traffic.js';

const CELLS = ['a', 'b', 'c', 'd'];
const GROUP = 'eu/cells';
/** Longer than any outage of a run, so that only the client's checks can end what is held. */
const TTL_SECONDS = 120;
const CLIENTS_MAX = 3;
/** A new client waits a second for a standby that does not respond. */
const FIRST_RIDE_MS = 3_000;

type Holding = Pick<Held | OwnedResource, 'held' | 'token'>;

export interface Stall {
  readonly site: Site;
  readonly ms: number;
}

export class Applications {
  readonly rides: Rides;
  readonly traffic: Traffic;
  readonly hasGrace: boolean;
  readonly fares: Fares[] = [];
  readonly #scene: Scene;
  readonly #standby: readonly string[] | undefined;
  readonly #sessions: Session[] = [];
  readonly #clients: RegionalClient[] = [];
  readonly #retired: RegionalClient[] = [];
  readonly #caches: NearCache[] = [];
  /** The newest holder of each cell and of the lock, as an external system that checks tokens sees it. */
  readonly #holders = new Map<string, Holding>();
  #isClosed = false;

  constructor(scene: Scene, standby?: readonly string[], hasGrace = false) {
    this.rides = new Rides(scene);
    this.traffic = new Traffic(scene);
    this.hasGrace = hasGrace;
    this.#scene = scene;
    this.#standby = standby;
  }

  #connect(machine: string): RegionalClient {
    const scene = this.#scene;
    const options = scene.cluster.connectionOptions(machine, {
      retryWrites: true,
      callTimeoutMs: 10_000,
      pipelining: scene.chance(0.7),
      routing: scene.chance(0.5),
      ...(scene.hasUsers && { credentials: APPLICATION }),
    });
    const eu = { ...options, prefixes: ['eu/', 'G', ...LEDGERS], ...(this.#standby && { standby: this.#standby }) };
    return new RegionalClient({ local: 'eu', regions: { eu }, onStandbyProblem: () => {} });
  }

  async start(name: string): Promise<void> {
    const client = this.#connect(name);
    this.#clients.push(client);
    const { local } = client;
    const guarded = this.#scene.chance(0.5);
    const grace = this.hasGrace ? { graceMs: 250 } : {};
    const session = async (): Promise<Session> => {
      const opened = await local.lease.session(TTL_SECONDS, { guarded, ...grace });
      this.#sessions.push(opened);
      return opened;
    };
    this.#caches.push(await local.cache(RIDES, { onError: () => {} }));
    await local.ownership.group(GROUP).join({ name, session, onError: () => {} }, (cell) => this.#admit(cell.id, cell));
    void this.#repeat(async () => {
      const own = await session();
      try {
        const lock = await local.lock.acquire('eu/lock', own);
        this.#admit('the lock', lock);
        if (lock.held) await new Promise((resolve) => lock.signal.addEventListener('abort', resolve));
      } finally {
        await own.close();
      }
    });
    this.traffic.add(() => this.rides.write(this.#scene.pick(this.#clients)));
    if (this.#standby === undefined) return;
    const fares = new Fares(this.#scene, client);
    this.fares.push(fares);
    this.traffic.add(() => fares.charge());
  }

  /**
   * Starts a process that knows nothing of earlier procedures. Once it has written a ride, it takes a share of the others
   * and contends for locks. Resolves to the reason if that first ride fails. For `stall.ms`, `stall.site` does not respond to it.
   */
  async startLateClient(stall?: Stall): Promise<string | undefined> {
    const name = `late${this.#scene.nextId()}`;
    this.#scene.trace?.(`the client ${name} starts${stall ? ` during a stall of ${stall.site.names}` : ''}`);
    const client = this.#connect(name);
    if (stall !== undefined) for (const member of stall.site.names) stall.site.network.stall(name, member, stall.ms);
    try {
      await this.rides.attempt(client, { timeoutMs: FIRST_RIDE_MS + (stall?.ms ?? 0) });
    } catch (error) {
      client.close();
      return String(error);
    }
    // The oldest of them may still finish its requests.
    if (this.#clients.length === CLIENTS_MAX) this.#retired.push(...this.#clients.splice(this.#caches.length, 1));
    this.#clients.push(client);
    return undefined;
  }

  /** Call it while no request is in progress. */
  async rideWithEachClient(): Promise<void> {
    for (const client of this.#retired.splice(0)) client.close();
    await Promise.all(this.#clients.map((client) => this.rides.write(client)));
  }

  /** All clients try to take a new lock. Resolves to whether one has got it. */
  async contend(): Promise<boolean> {
    const name = `eu/contests/${this.#scene.nextId()}`;
    const sessions: Session[] = [];
    const attempts = this.#clients.map(async ({ local }) => {
      const session = await local.lease.session(TTL_SECONDS);
      sessions.push(session);
      return local.lock.tryAcquire(name, session);
    });
    const locks = await Promise.all(attempts.map((attempt) => attempt.catch(() => undefined)));
    const holders = locks.flatMap((lock) => (lock?.held ? [lock] : []));
    const tokens = holders.map(({ token }) => token);
    this.#scene.expect(holders.length <= 1, `two clients hold one lock, with the tokens ${tokens.join(' and ')}`);
    for (const holder of holders) this.#admit('the contested locks', holder);
    await Promise.allSettled(sessions.map((session) => session.close()));
    return holders.length > 0;
  }

  /** Attaches keys in several partitions to a lease. The result revokes it, which must delete them all. */
  async beginShift(): Promise<(after: string) => Promise<void>> {
    const { lease, kv } = this.#first.local;
    const session = await lease.session(TTL_SECONDS);
    const keys = LEDGERS.map((ledger) => `${ledger}shift-${this.#scene.nextId()}`);
    await kv
      .txn()
      .do(...keys.map((key) => op.put(key, '', { lease: session.lease })))
      .commit();
    const count = async (): Promise<number> =>
      (await Promise.all(keys.map((key) => kv.get(key)))).filter(Boolean).length;
    return async (after) => {
      this.#scene.expect((await count()) === keys.length, `${after} has deleted keys of a live lease`);
      await session.close();
      this.#scene.expect((await count()) === 0, `after ${after}, keys outlive the revocation of their lease`);
    };
  }

  get #first(): RegionalClient {
    return this.#clients[0] as RegionalClient;
  }

  async read(prefix: string): Promise<readonly KeyValue[]> {
    return (await this.#first.kv.prefix(prefix)).kvs;
  }

  /** A restore can bring these leases back. No client remembers them, so they last for their TTL unless revoked. */
  get endedLeases(): bigint[] {
    return this.#sessions.filter(({ alive }) => !alive).map(({ lease }) => lease);
  }

  async revoke(leases: readonly bigint[]): Promise<void> {
    await Promise.allSettled(leases.map((id) => this.#first.local.lease.revoke(id)));
  }

  async #repeat(step: () => Promise<void>): Promise<void> {
    while (!this.#isClosed) {
      await step().catch(() => {});
      await this.#scene.sleep(50 + this.#scene.random.below(200));
    }
  }

  #admit(name: string, holding: Holding): void {
    if (!holding.held) return;
    const { token = 0 } = this.#holders.get(name) ?? {};
    this.#scene.trace?.(`${name} has the token ${holding.token}`);
    this.#scene.expect(holding.token > token, `the token of ${name} went from ${token} to ${holding.token}`);
    this.#holders.set(name, holding);
    this.#scene.operations++;
  }

  get held(): Holding[] {
    return [...this.#holders.values()].filter(({ held }) => held);
  }

  /** For a rollback that no procedure has accompanied, after which tokens are issued again. */
  forgetTokens(): void {
    this.#holders.clear();
  }

  /** Resolves to the stored rides, once every cache has them, and every cell and the lock have a current holder. */
  async settle(): Promise<string[]> {
    const scene = this.#scene;
    const client = this.#first;
    let rides: string[] = [];
    const isSettled = async (): Promise<boolean> => {
      // The cells may have been lost with a partition.
      await client.local.ownership.group(GROUP).add(CELLS);
      if (this.held.length <= CELLS.length) return false;
      rides = (await client.kv.prefix(RIDES)).kvs.map(({ key }) => textOf(key));
      const tokens = [...(await client.kv.prefix(`${GROUP}/`)).kvs, ...(await client.kv.prefix('eu/lock/')).kvs].map(
        ({ createRevision }) => createRevision,
      );
      const current = this.held.filter(({ token }) => tokens.includes(token));
      const isCached = (cache: NearCache): boolean =>
        cache.size === rides.length && rides.every((key) => cache.get(key) !== undefined);
      scene.trace?.(
        `${current.length} holders; ${rides.length} rides, of which ${this.#caches.map((c) => c.size)} cached`,
      );
      return current.length === CELLS.length + 1 && this.#caches.every(isCached);
    };
    await scene.until(() => isSettled().catch(() => false));
    return rides;
  }

  close(): void {
    this.#isClosed = true;
    for (const client of [...this.#clients, ...this.#retired]) client.close();
  }
}
