// Applications that keep running while their cluster goes back in time: each owns cells, takes a lock, caches keys and
// writes rides.

import { type Held, type NearCache, type OwnedResource, RegionalClient, textOf } from '../../../src/client/index.js';
import type { Scene } from '../library/scene.js';
import { Fares, LEDGERS } from './fares.js';

const CELLS = ['a', 'b', 'c', 'd'];
const GROUP = 'eu/cells';
const RIDES = 'eu/rides/';
/** Longer than any outage of a run, so that only the client's checks can end what is held. */
const TTL_SECONDS = 120;

type Holding = Pick<Held | OwnedResource, 'held' | 'token'>;

export class Applications {
  /** The rides that were acknowledged, and the errors of the others. */
  readonly rides = { written: [] as string[], failures: [] as string[] };
  readonly fares: Fares[] = [];
  readonly #scene: Scene;
  readonly #standby: readonly string[] | undefined;
  readonly #hasGrace: boolean;
  readonly #clients: RegionalClient[] = [];
  readonly #caches: NearCache[] = [];
  /** The newest holder of each cell and of the lock, as an external system that checks tokens sees it. */
  readonly #holders = new Map<string, Holding>();
  #isWriting = false;
  #writes = 0;
  #isClosed = false;

  constructor(scene: Scene, standby?: readonly string[], hasGrace = false) {
    this.#hasGrace = hasGrace;
    this.#scene = scene;
    this.#standby = standby;
  }

  connect(machine: string): RegionalClient {
    const scene = this.#scene;
    const options = scene.cluster.connectionOptions(machine, {
      detectRestores: true,
      retryWrites: true,
      callTimeoutMs: 10_000,
      pipelining: scene.chance(0.7),
      routing: scene.chance(0.5),
    });
    const eu = { ...options, prefixes: ['eu/', ...LEDGERS], ...(this.#standby && { standby: this.#standby }) };
    const client = new RegionalClient({ local: 'eu', regions: { eu } });
    this.#clients.push(client);
    return client;
  }

  async start(name: string): Promise<void> {
    const client = this.connect(name);
    const { local } = client;
    const guarded = this.#scene.chance(0.5);
    const grace = this.#hasGrace ? { graceMs: 250 } : {};
    const session = () => local.lease.session(TTL_SECONDS, { guarded, ...grace });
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
    this.#keepWriting(() => {
      const key = `${RIDES}${this.#scene.nextId()}`;
      return local.kv.put(key, '').then(
        () => this.rides.written.push(key),
        (error: unknown) => this.rides.failures.push(String(error)),
      );
    });
    if (this.#standby === undefined) return;
    const fares = new Fares(this.#scene, client);
    this.fares.push(fares);
    this.#keepWriting(() => fares.charge());
  }

  #keepWriting(write: () => Promise<unknown>): void {
    void this.#repeat(async () => {
      if (!this.#isWriting) return;
      this.#writes++;
      await write().finally(() => this.#writes--);
    });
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

  /** Writes rides until `action` has ended, and for a moment before and after it. */
  async whileWriting(action: () => Promise<unknown>): Promise<void> {
    this.#isWriting = true;
    await this.#scene.sleep(600);
    await action();
    await this.#scene.sleep(600);
    this.#isWriting = false;
    await this.#scene.until(() => this.#writes === 0);
  }

  /** Resolves to the stored rides, once every cache has them, and every cell and the lock have a current holder. */
  async settle(): Promise<string[]> {
    const scene = this.#scene;
    const client = this.connect('operator');
    let rides: string[] = [];
    const isSettled = async (): Promise<boolean> => {
      // The cells may have been lost with a partition.
      await client.local.ownership.group(GROUP).add(CELLS);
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
    client.close();
    return rides;
  }

  close(): void {
    this.#isClosed = true;
    for (const client of this.#clients) client.close();
  }
}
