// Changes permissions while requests are in flight over temporarily slow links. Checks that a request takes effect only
// if it is permitted at its position in the log (rules U5 to U7 of docs/design/rules.md).

import { type Client, op } from '../../src/client/index.js';
import type { MvccStore } from '../../src/mvcc/state-machine.js';
import type { SimRandom } from '../runtime/random.js';
import { SimCluster } from './cluster.js';

export const IN_FLIGHT_MS = 8_000;
const WAIT_MS = 30_000;
const PATIENT = { timeoutMs: 15_000 };
/** Shorter than the delay of a slow link, so the caller times out while the write is still in flight. */
const IMPATIENT = { timeoutMs: 40 };
const SLOWNESS_MAX = 1_500;
const USERS = ['bob', 'eve', 'carol', 'admin'] as const;

const succeeds = (request: Promise<unknown>): Promise<boolean> =>
  request.then(
    () => true,
    () => false,
  );

/**
 * Each user starts with read and write permission on the keys that begin with the user's name. `bob` repeatedly loses
 * and regains that permission, and `admin` repeatedly loses and regains the root role.
 */
export class InFlightWorld {
  readonly problems = new Set<string>();
  /** Counts of the events that the checks examined. */
  readonly seen = { revocations: 0, writes: 0, roles: 0, leasesRevoked: 0, leasesKept: 0 };
  readonly #cluster: SimCluster;
  readonly #random: SimRandom;
  /** Revision intervals (exclusive) in which bob had no write permission. */
  readonly #forbidden: (readonly [from: number, to: number])[] = [];
  #next = 0;
  #isOver = false;

  constructor(seed: number) {
    this.#cluster = new SimCluster(seed, 3, { partitions: seed % 2 === 0 ? 3 : 1 });
    this.#random = this.#cluster.world.randomOf('in flight');
  }

  async run(): Promise<void> {
    const cluster = this.#cluster;
    const { world, names } = cluster;
    await cluster.startAll();
    const root = this.#client('root');
    await world.wait(this.#setUp(root), WAIT_MS);
    for (const name of names) this.#followLog(cluster.node(name)?.services.router.system.store as MvccStore);
    const all = [
      ...names.flatMap((name) => [this.#write(name), this.#administer(name)]),
      this.#raceForLeases(),
      this.#raceForLeases(),
      this.#change(root),
      this.#slowLinks(),
    ];
    await world.advance(IN_FLIGHT_MS);
    this.#isOver = true;
    await world.wait(Promise.all(all), 4 * WAIT_MS);
    await world.wait(this.#checkWrites(root), WAIT_MS);
    cluster.closeClients();
    for (const failure of cluster.failures) this.problems.add(failure);
  }

  #client(username: string, member = this.#cluster.names[this.#random.below(3)]): Client {
    const credentials = { username, password: username };
    return this.#cluster.client(`${username}-${member}`, { credentials, endpoints: [`${member}:2379`] });
  }

  async #setUp({ users, roles }: Client): Promise<void> {
    await users.add('root', 'root');
    await users.grantRole('root', 'root');
    for (const name of USERS) {
      await users.add(name, name);
      await roles.add(name);
      await roles.grant(name, 'readwrite', { prefix: name });
      await users.grantRole(name, name);
    }
    await users.grantRole('admin', 'root');
    await users.enable();
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#cluster.world.after(ms, resolve));
  }

  /** Returns a new key. Its first path segment determines the partition. */
  #keyOf(user: string): string {
    return `${user}${this.#next++}/k`;
  }

  /**
   * Checks, as the system group applies them, that bob's writes and admin's new roles are permitted by the user table
   * at that moment.
   */
  #followLog(store: MvccStore): void {
    const { users } = store;
    const has = (user: string, role: string): boolean => users.users.get(user)?.roles.includes(role) === true;
    store.onEvents(({ events }) => {
      const isBobs = events.some(({ kv }) => String(kv.key).startsWith('bob'));
      if (isBobs && !has('bob', 'bob')) this.problems.add('a write was applied after its permission was revoked');
    });
    let before = { revision: users.revision, roles: users.roles.size };
    users.onChange(() => {
      const isAdded = users.revision === before.revision + 1 && users.roles.size > before.roles;
      before = { revision: users.revision, roles: users.roles.size };
      if (!isAdded) return;
      this.seen.roles++;
      if (!has('admin', 'root')) this.problems.add('a role was added after its caller lost the root role');
    });
  }

  async #write(member: string): Promise<void> {
    const { kv } = this.#client('bob', member);
    const written: string[] = [];
    const key = (): string => {
      written.push(this.#keyOf('bob'));
      return written.at(-1) as string;
    };
    const writes = [
      () => kv.put(key(), 'v', IMPATIENT),
      () => kv.txn().do(op.put(key(), 'v'), op.put(key(), 'v')).commit(IMPATIENT),
      () => kv.delete(written[this.#random.below(written.length)] ?? key(), IMPATIENT),
    ];
    while (!this.#isOver) {
      await succeeds((writes[this.#random.below(writes.length)] as () => Promise<unknown>)());
      await this.#pause(60);
    }
  }

  async #administer(member: string): Promise<void> {
    const { roles } = this.#client('admin', member);
    while (!this.#isOver) {
      await succeeds(roles.add(`added-${this.#next++}`, IMPATIENT));
      await this.#pause(250);
    }
  }

  /** Eve revokes her lease and lists its keys while carol attaches a key to it. */
  async #raceForLeases(): Promise<void> {
    const [eve, carol] = [this.#client('eve'), this.#client('carol')];
    const soon = (request: () => Promise<unknown>): Promise<boolean> =>
      succeeds(this.#pause(6 * this.#random.float()).then(request));
    const race = async (): Promise<void> => {
      const { id: lease } = await eve.lease.grant(600);
      for (let keys = this.#random.below(4); keys > 0; keys--) await eve.kv.put(this.#keyOf('eve'), 'v', { lease });
      const list = async (): Promise<void> => {
        const keys = (await eve.lease.timeToLive(lease, { keys: true }))?.keys ?? [];
        if (keys.some((key) => String(key).startsWith('carol'))) this.problems.add("a lease showed another user's key");
      };
      const [isAttached, isRevoked] = await Promise.all([
        soon(() => carol.kv.put(this.#keyOf('carol'), 'v', { lease })),
        soon(() => eve.lease.revoke(lease)),
        soon(list),
      ]);
      if (isAttached && isRevoked) this.problems.add("a lease revocation deleted another user's key");
      if (isAttached) this.seen.leasesKept++;
      if (isRevoked) this.seen.leasesRevoked++;
    };
    while (!this.#isOver) {
      await succeeds(race());
      await this.#pause(100);
    }
  }

  async #change({ users, kv }: Client): Promise<void> {
    const mark = async (): Promise<number> => (await kv.put('mark', '', PATIENT)).revision;
    const forbidWrites = async (): Promise<void> => {
      await users.revokeRole('bob', 'bob', PATIENT);
      const from = await mark();
      await this.#pause(600);
      this.#forbidden.push([from, await mark()]);
    };
    while (!this.#isOver) {
      await Promise.all([succeeds(forbidWrites()), succeeds(users.revokeRole('admin', 'root', PATIENT))]);
      await Promise.all(
        [users.grantRole('bob', 'bob', PATIENT), users.grantRole('admin', 'root', PATIENT)].map(succeeds),
      );
      await this.#pause(400);
    }
  }

  /** Slows one direction of one link at a time, so that messages between the other members overtake a write. */
  async #slowLinks(): Promise<void> {
    const { names, network } = this.#cluster;
    while (!this.#isOver) {
      const from = this.#random.below(3);
      const to = (from + 1 + this.#random.below(2)) % 3;
      this.#moveSystemLeader(names[3 - from - to] as string);
      network.slow(names[from] as string, names[to] as string, 2 + SLOWNESS_MAX * this.#random.float());
      await this.#pause(700);
      network.healAll();
      await this.#pause(300 * this.#random.float());
    }
  }

  /**
   * Moves the system group's leader, so that permission changes can bypass the slow link that delays a partition's
   * writes.
   */
  #moveSystemLeader(name: string): void {
    const cluster = this.#cluster;
    const to = cluster.node(name)?.services.memberId ?? 0n;
    if (cluster.partitions === 1) return;
    for (const other of cluster.names) {
      void cluster
        .node(other)
        ?.services.router.system.transferLeadership(to)
        .catch(() => {});
    }
  }

  /** Revision order matches real time across partitions, so it shows which writes followed a revocation. */
  async #checkWrites({ kv, watch }: Client): Promise<void> {
    // Deletions are visible only in the history. A put of a key just after bob's keys marks the end of that history.
    await kv.put('boc', '', PATIENT);
    const revisions: number[] = [];
    for await (const { events } of watch.prefix('bo', { startRevision: 1 })) {
      for (const { kv } of events) if (String(kv?.key).startsWith('bob')) revisions.push(kv?.modRevision ?? 0);
      if (events.some(({ kv }) => String(kv?.key) === 'boc')) break;
    }
    this.seen.writes = revisions.length;
    this.seen.revocations = this.#forbidden.length;
    if (revisions.some((revision) => this.#forbidden.some(([from, to]) => from < revision && revision < to))) {
      this.problems.add('a write took effect after the revocation of its permission was acknowledged');
    }
  }
}
