// Adds and removes members during a run, in simulated and in real clusters. A change that has started is always
// completed, even after all faults have ended, because the checkers cannot judge a half-finished change.

import type { Client } from '../../src/client/index.js';
import type { RpcError } from '../../src/errors.js';
import type { SimRandom } from '../runtime/random.js';

const PAUSE_MS = 200;
const NODES_MIN = 3;
const NODES_MAX = 6;
/** When members are replaced one after another, the whole membership turns over at most this many times. */
const CHAIN_ROUNDS_MAX = 3;

/** The operations that an operator can perform on a cluster. */
export interface Operated {
  /** Names of the members, excluding those whose removal has started. */
  readonly names: readonly string[];
  sleep(ms: number): Promise<void>;
  client(): Client;
  /** The peer URL of the named node, which may not exist yet. */
  peerUrl(name: string): string | Promise<string>;
  /** Registers a node whose member has been added, so that it can be started. */
  addNode(name: string, id: bigint): void;
  start(name: string): void;
  /** Marks a member as being removed. Its node is expected to stop by itself. */
  forget(name: string): void;
}

/** Takes a member's node out of service. May resolve to a cleanup function, called once the member has been removed. */
export type Lose = (victim: string) => Promise<(() => unknown) | undefined>;

/** Time between adding a member and starting its node, in ms. */
const delay = (random: SimRandom): number => (random.float() < 0.5 ? 0 : random.below(1_500));

const STRICT_REFUSALS = ['unhealthy cluster', 'not enough started members'];

const hasMessage = (error: unknown, text: string): boolean => (error as RpcError).message.endsWith(text);

export class MemberChanges {
  readonly #cluster: Operated;
  readonly #founders: ReadonlySet<string>;
  readonly #leaving = new Set<string>();
  /** Minimum number of the cluster's initial members that must remain. */
  readonly #foundersMin: number;
  #client: Client | undefined;
  #next: number;
  #tail: Promise<void> = Promise.resolve();
  #open = 0;
  #isClosed = false;
  /** True while members are being replaced one after another. No other change may then pick a member to remove. */
  #isChaining = false;

  constructor(cluster: Operated, foundersMin: number) {
    this.#cluster = cluster;
    this.#founders = new Set(cluster.names);
    this.#foundersMin = foundersMin;
    this.#next = cluster.names.length + 1;
  }

  /** Abandons the changes in progress. Called when the cluster is shut down. */
  close(): void {
    this.#isClosed = true;
  }

  /** Number of running and queued changes. */
  get open(): number {
    return this.#open;
  }

  get idle(): boolean {
    return this.#open === 0;
  }

  /**
   * Replaces `victim`, adding the new member before or after the removal. Returns a description, or undefined if
   * `victim` may not be removed.
   */
  replace(random: SimRandom, victim = this.#victim(random)): string | undefined {
    if (victim === undefined || !this.#mayRemove(victim)) return undefined;
    this.#leaving.add(victim);
    const newcomer = `n${this.#next++}`;
    const first = random.float() < 0.5;
    const startsAfterMs = delay(random);
    this.#enqueue(async () => {
      if (first) await this.#add(newcomer, false, startsAfterMs);
      await this.#remove(victim);
      if (!first) await this.#add(newcomer, false, startsAfterMs);
    });
    return first ? `add ${newcomer}, remove ${victim}` : `remove ${victim}, add ${newcomer}`;
  }

  /** Takes a member out of service with `lose`, which waits until no quorum needs it; then removes and replaces it. */
  replaceLost(random: SimRandom, lose: Lose): string | undefined {
    const victim = this.#victim(random);
    if (victim === undefined) return undefined;
    this.#leaving.add(victim);
    const newcomer = `n${this.#next++}`;
    const startsAfterMs = delay(random);
    this.#enqueue(async () => {
      const cleanUp = await lose(victim);
      await this.#remove(victim);
      await cleanUp?.();
      await this.#add(newcomer, false, startsAfterMs);
    });
    return `lose ${victim}, add ${newcomer}`;
  }

  /**
   * Replaces the oldest member repeatedly, so that soon no founder is left. About half of the members are first taken
   * out of service with `lose`. Starts only if no other change is queued, and stops early once `isOn` returns false.
   */
  replaceInTurn(random: SimRandom, lose: Lose, isOn: () => boolean = () => true): string | undefined {
    const { length } = this.#cluster.names;
    if (!this.idle || this.#staying.length < length || length < NODES_MIN || this.#foundersMin > 0) return undefined;
    const count = length + random.below((CHAIN_ROUNDS_MAX - 1) * length + 1);
    this.#isChaining = true;
    this.#enqueue(async () => {
      for (let done = 0; done < count && isOn() && !this.#isClosed; done++) {
        const victim = this.#cluster.names[0] as string;
        const newcomer = `n${this.#next++}`;
        const isLost = random.float() < 0.5;
        const addsFirst = !isLost && random.float() < 0.5;
        const cleanUp = isLost ? await lose(victim) : undefined;
        if (addsFirst) await this.#add(newcomer, false, delay(random));
        await this.#remove(victim);
        await cleanUp?.();
        if (!addsFirst) await this.#add(newcomer, false, delay(random));
      }
      this.#isChaining = false;
    });
    return `up to ${count} replacements`;
  }

  /** Adds voters one after another until the cluster has `size` members. */
  grow(size: number): void {
    this.#enqueue(async () => {
      while (this.#cluster.names.length < size && !this.#isClosed) await this.#add(`n${this.#next++}`, false, 0);
    });
  }

  /** Removes a member without a replacement, if one may be removed. */
  shrink(random: SimRandom): void {
    const victim = this.#victim(random);
    if (victim === undefined || this.#staying.length <= NODES_MIN) return;
    this.#leaving.add(victim);
    this.#enqueue(() => this.#remove(victim));
  }

  /** Adds a temporary member. Returns a description and a function that removes it, or undefined at the size limit. */
  extra(random: SimRandom): readonly [string, () => void] | undefined {
    if (this.#cluster.names.length >= NODES_MAX) return undefined;
    const newcomer = `n${this.#next++}`;
    // Never pick the temporary member for replacement: its replacement would stay permanently.
    this.#leaving.add(newcomer);
    const learner = random.float() < 0.5;
    const startsAfterMs = delay(random);
    this.#enqueue(() => this.#add(newcomer, learner, startsAfterMs));
    return [`${newcomer}${learner ? ' as learner' : ''}`, () => this.#enqueue(() => this.#remove(newcomer))];
  }

  #victim(random: SimRandom): string | undefined {
    const may = this.#staying.filter((name) => this.#mayRemove(name));
    return may[random.below(may.length)];
  }

  /** Members that are not queued for removal. Counting queued members as present could remove the last founder. */
  get #staying(): readonly string[] {
    return this.#cluster.names.filter((name) => !this.#leaving.has(name));
  }

  #mayRemove(name: string): boolean {
    const names = this.#staying;
    const founders = names.filter((n) => this.#founders.has(n));
    const stays = this.#founders.has(name) && founders.length <= this.#foundersMin;
    return !this.#isChaining && names.includes(name) && names.length >= NODES_MIN && !stays;
  }

  /** Runs changes one at a time, as an operator would. After `close`, none starts and failures are ignored. */
  #enqueue(work: () => Promise<void>): void {
    this.#open++;
    this.#tail = this.#tail
      .then(() => (this.#isClosed ? undefined : work()))
      .finally(() => {
        this.#open--;
      });
    this.#tail.catch((error: unknown) => {
      if (!this.#isClosed) throw error;
    });
  }

  #sleep(ms = PAUSE_MS): Promise<void> {
    return this.#cluster.sleep(ms);
  }

  /** Retries `attempt` until it returns true. Errors are retried too, because a request's outcome may be unknown. */
  async #until(attempt: (client: Client) => Promise<boolean>): Promise<void> {
    this.#client ??= this.#cluster.client();
    while (!this.#isClosed) {
      try {
        if (await attempt(this.#client)) return;
      } catch {
        // Retried below.
      }
      await this.#sleep();
    }
  }

  async #add(name: string, learner: boolean, startsAfterMs: number): Promise<void> {
    const url = await this.#cluster.peerUrl(name);
    let mayBeAdded = false;
    await this.#until(async (client) => {
      try {
        await client.cluster.add([url], { learner });
        return true;
      } catch (error) {
        // The previous temporary learner has not been removed yet, so skip this addition.
        if (hasMessage(error, 'too many learner members in cluster')) return true;
        if (hasMessage(error, 'Peer URLs already exists')) return true;
        if (!STRICT_REFUSALS.some((text) => hasMessage(error, text))) {
          mayBeAdded = true;
          return false;
        }
        // As in etcd, if an earlier attempt added the member but its response was lost, the strict check refuses the
        // retry.
        return mayBeAdded && (await client.cluster.members()).some((m) => m.peerURLs.includes(url));
      }
    });
    let id: bigint | undefined;
    await this.#until(async (client) => {
      const members = await client.cluster.members();
      id = members.find((m) => m.peerURLs.includes(url))?.ID;
      return true;
    });
    if (id === undefined || this.#isClosed) return;
    this.#cluster.addNode(name, id);
    await this.#sleep(startsAfterMs);
    this.#cluster.start(name);
  }

  async #remove(name: string): Promise<void> {
    if (!this.#cluster.names.includes(name)) return;
    const url = await this.#cluster.peerUrl(name);
    this.#cluster.forget(name);
    await this.#until(async (client) => {
      const member = (await client.cluster.members()).find((m) => m.peerURLs.includes(url));
      if (member === undefined) return true;
      await client.cluster.remove(member.ID);
      return false;
    });
  }
}
