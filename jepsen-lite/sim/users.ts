// Users whose rights come and go, in a whole cluster whose members are cut off, stand still and lead in turn. Once a change is
// acknowledged, nobody gets an answer, an event or a lock by the rights before it.

import { type Client, RpcError } from '../../src/client/index.js';
import type { SimRandom } from '../runtime/random.js';
import { SimCluster } from './cluster.js';
import { type SeedSummary, summaryOf } from './summary.js';
import { IN_FLIGHT_MS, InFlightWorld } from './users-in-flight.js';

const LENGTH_MS = 30_000;
const START_MS = 20_000;
const NODES = 3;
/** A change waits for members that do not answer. */
const CHANGE_MS = 15_000;
const TURN_MS = 2_000;

const PASSWORDS = { root: 'r00t', bob: 'b0b' };
export const as = (username: keyof typeof PASSWORDS) => ({ credentials: { username, password: PASSWORDS[username] } });
const SHARED = { prefix: 'dir/' };

/** Starts the cluster. Bob may do everything below `dir/`; what is returned may do anything. */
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
  /** Since when bob may do nothing, as the administrator knows. */
  #deniedSinceMs = Number.POSITIVE_INFINITY;
  #written = 0;
  /** Numbers from here on were written while bob had no rights. */
  #hiddenFrom = Number.POSITIVE_INFINITY;

  constructor(seed: number) {
    this.cluster = new SimCluster(seed, NODES, { partitions: seed % 2 === 0 ? 3 : 1 });
    this.#random = this.cluster.world.randomOf('users');
  }

  async run(): Promise<void> {
    const { world, names } = this.cluster;
    const root = await withUsers(this.cluster);
    const all = [
      ...names.flatMap((name) => [this.#work(name), this.#watch(name)]),
      this.#write(root),
      this.#change(root),
      this.#trouble(),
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

  /** What he asks of one member. */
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
        if (nowMs > this.#deniedSinceMs) this.problems.add(`a ${what} was served after the right to it had gone`);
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
          if (isHidden) this.problems.add('a change was shown that was made after the right to see it had gone');
        }
      } catch {
        // He may not have it, or his token is void.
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
      await this.#pause(TURN_MS);
      this.#deniedSinceMs = Number.POSITIVE_INFINITY;
      this.#hiddenFrom = Number.POSITIVE_INFINITY;
      await roles.grant('r', 'readwrite', SHARED, options).catch(() => {});
      await this.#pause(TURN_MS);
    }
  }

  async #trouble(): Promise<void> {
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

/** With a session of its own, which keeps a lease alive meanwhile. */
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
