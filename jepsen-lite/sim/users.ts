// Grants and revokes permissions in a cluster whose members are isolated, paused and made leader in turn. Once a
// revocation is acknowledged, no client may get a response, an event or a lock under the old permissions. A
// stranger keeps trying the peer ports, and must get nothing.

import { type Client, RpcError } from '../../src/client/index.js';
import type { SimRandom } from '../runtime/random.js';
import { SimCluster } from './cluster.js';
import { Stranger, TACTICS } from './stranger.js';
import { type SeedSummary, summaryOf } from './summary.js';
import { IN_FLIGHT_MS, InFlightWorld } from './users-in-flight.js';

const LENGTH_MS = 30_000;
const START_MS = 20_000;
const NODES = 3;
/** Timeout for a permission change, which has to wait for unresponsive members. */
const CHANGE_MS = 15_000;
const PHASE_MS = 2_000;

const PASSWORDS = { root: 'r00t', bob: 'b0b' };
export const as = (username: keyof typeof PASSWORDS) => ({ credentials: { username, password: PASSWORDS[username] } });
const SHARED = { prefix: 'dir/' };

/**
 * Starts the cluster with authentication enabled and returns a root client. Bob may read and write keys under `dir/`.
 */
export async function withUsers(cluster: SimCluster): Promise<Client> {
  await cluster.startAll(START_MS);
  const root = cluster.client('admin', as('root'));
  const setUp = async (): Promise<void> => {
    await root.users.add('root', PASSWORDS.root);
    await root.users.grantRole('root', 'root');
    await root.users.add('bob', PASSWORDS.bob);
    await root.roles.add('r');
    await root.roles.grant('r', 'readwrite', SHARED);
    await root.users.grantRole('bob', 'r');
    await root.users.enable();
  };
  await cluster.world.wait(setUp(), START_MS);
  return root;
}

class UsersWorld {
  readonly cluster: SimCluster;
  readonly problems = new Set<string>();
  readonly counts = { ok: 0, fail: 0, info: 0 };
  readonly faults = { cut: 0, freeze: 0, moveLeader: 0 };
  readonly #random: SimRandom;
  #isOver = false;
  /** When the revocation of bob's permission was acknowledged. Infinity while he may have the permission. */
  #deniedSinceMs = Number.POSITIVE_INFINITY;
  #written = 0;
  /** Counter values from this one on were written while bob had no permission. */
  #hiddenFrom = Number.POSITIVE_INFINITY;

  constructor(seed: number) {
    this.cluster = new SimCluster(seed, NODES, { partitions: seed % 2 === 0 ? 3 : 1 });
    this.#random = this.cluster.world.randomOf('users');
  }

  async run(): Promise<void> {
    const { world, names } = this.cluster;
    const root = await withUsers(this.cluster);
    const stranger = await world.wait(Stranger.of(this.cluster.machine('stranger').runtime(), 'n1'), START_MS);
    const all = [
      ...names.flatMap((name) => [this.#work(name), this.#watch(name)]),
      this.#write(root),
      this.#change(root),
      this.#injectFaults(),
      this.#intrude(stranger),
    ];
    await world.advance(LENGTH_MS);
    this.#isOver = true;
    await world.advance(CHANGE_MS);
    this.cluster.closeClients();
    await world.wait(Promise.all(all), 2 * CHANGE_MS);
    for (const failure of this.cluster.failures) this.problems.add(failure);
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.cluster.world.after(ms, resolve));
  }

  #bob(name: string): Client {
    return this.cluster.client(`bob-${name}`, { ...as('bob'), endpoints: [`${name}:2379`] });
  }

  /** Sends bob's reads, writes and lock requests to one member. */
  async #work(name: string): Promise<void> {
    const bob = this.#bob(name);
    const calls = {
      read: () => bob.kv.get('dir/n', { serializable: true }),
      write: () => bob.kv.put('dir/x', name),
      lock: () => lock(bob, name),
    };
    while (!this.#isOver) {
      const { nowMs } = this.cluster.world;
      const [what, call] = Object.entries(calls)[this.#random.below(3)] as [string, () => Promise<unknown>];
      try {
        await call();
        this.counts.ok++;
        if (nowMs > this.#deniedSinceMs) this.problems.add(`a ${what} was served after its permission was revoked`);
      } catch (error) {
        const isDenied = error instanceof RpcError && error.message.includes('permission denied');
        if (isDenied) this.counts.fail++;
        else this.counts.info++;
      }
      await this.#pause(150);
    }
  }

  async #watch(name: string): Promise<void> {
    const bob = this.#bob(name);
    while (!this.#isOver) {
      try {
        for await (const { events } of bob.watch.key('dir/n')) {
          if (this.#isOver) return;
          const isHidden = events.some(({ kv }) => Number(String(kv?.value)) >= this.#hiddenFrom);
          if (isHidden)
            this.problems.add('a watch delivered a change that was made after its read permission was revoked');
        }
      } catch {
        // Bob has no permission, or his token is no longer valid.
      }
      await this.#pause(100);
    }
  }

  async #write(root: Client): Promise<void> {
    while (!this.#isOver) {
      await root.kv.put('dir/n', String(this.#written++)).catch(() => {});
      await this.#pause(50);
    }
  }

  async #change({ roles }: Client): Promise<void> {
    const options = { timeoutMs: CHANGE_MS };
    while (!this.#isOver) {
      const isGone = await roles.revoke('r', SHARED, options).then(
        () => true,
        () => false,
      );
      if (isGone) {
        this.#deniedSinceMs = this.cluster.world.nowMs;
        this.#hiddenFrom = this.#written;
      }
      await this.#pause(PHASE_MS);
      this.#deniedSinceMs = Number.POSITIVE_INFINITY;
      this.#hiddenFrom = Number.POSITIVE_INFINITY;
      await roles.grant('r', 'readwrite', SHARED, options).catch(() => {});
      await this.#pause(PHASE_MS);
    }
  }

  async #intrude(stranger: Stranger): Promise<void> {
    const random = this.cluster.world.randomOf('stranger');
    const pick = <T>(all: readonly T[]): T => all[random.below(all.length)] as T;
    while (!this.#isOver) {
      const at = pick(this.cluster.names);
      const attempt = { at, as: pick(this.cluster.names.filter((name) => name !== at)), tactic: pick(TACTICS) };
      const [isAdmitted, copied] = await Promise.all([stranger.isAdmitted(attempt), stranger.copy(attempt)]);
      if (isAdmitted) this.problems.add('a stranger has taken the place of a member in a stream');
      if (copied.length > 0) this.problems.add('a stranger has copied the state of a member');
    }
  }

  async #injectFaults(): Promise<void> {
    const { cluster } = this;
    const { names, network } = cluster;
    while (!this.#isOver) {
      const name = names[this.#random.below(NODES)] as string;
      const others = names.filter((other) => other !== name);
      const machine = cluster.machine(name);
      const dice = this.#random.float();
      if (dice < 0.4) {
        this.faults.cut++;
        for (const other of others) network.cut(name, other);
      } else if (dice < 0.7) {
        this.faults.freeze++;
        machine.freeze();
      } else {
        this.faults.moveLeader++;
        const to = cluster.node(name)?.services.memberId ?? 0n;
        for (const other of names)
          void cluster
            .node(other)
            ?.services.router.system.transferLeadership(to)
            .catch(() => {});
      }
      await this.#pause(8_000 * this.#random.float());
      network.healAll();
      if (machine.isFrozen) machine.thaw();
      await this.#pause(1_500);
    }
  }
}

/** Acquires and releases a lock in a new session, whose lease is kept alive meanwhile. */
async function lock(client: Client, name: string): Promise<void> {
  const session = await client.lease.session(2);
  try {
    const held = await client.lock.acquire(`dir/lock-${name}`, session, { timeoutMs: 1_000 });
    await held.release();
  } finally {
    await session.close();
  }
}

export async function runUsers(seed: number): Promise<SeedSummary> {
  const begin = performance.now();
  const world = new UsersWorld(seed);
  await world.run();
  const inFlight = new InFlightWorld(seed);
  await inFlight.run();
  const { problems, counts, faults } = world;
  return summaryOf('users', 'served', seed, begin, {
    problems: [...problems, ...inFlight.problems],
    simulatedMs: LENGTH_MS + IN_FLIGHT_MS,
    counts,
    faults,
  });
}
