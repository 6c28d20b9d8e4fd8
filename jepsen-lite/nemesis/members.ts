// Members that come and go while everything else goes on, in simulated and in real clusters. A change that has begun is
// brought to its end, also after all faults have ended: half of it is not a state to be judged.

import type { Client } from '../../src/client/index.js';
import type { RpcError } from '../../src/errors.js';
import type { SimRandom } from '../../src/runtime/sim/random.js';

const PAUSE_MS = 200;
const NODES_MIN = 3;
const NODES_MAX = 6;
/** A chain replaces each member up to this many times. */
const CHAIN_ROUNDS_MAX = 3;

/** A cluster in the hands of its operator. */
export interface Operated {
  /** Of its members, those whose removal has begun not included. */
  readonly names: readonly string[];
  sleep(ms: number): Promise<void>;
  client(): Client;
  /** Where other members reach a node of that name, which may not be there yet. */
  peerUrl(name: string): string | Promise<string>;
  /** It is a member now: its node can be started. */
  addNode(name: string, id: bigint): void;
  start(name: string): void;
  /** It is to be a member no more: its node is expected to end by itself. */
  forget(name: string): void;
}

/** Takes a member's node out of service. What it resolves to is called once the member has been removed. */
export type Lose = (victim: string) => Promise<(() => unknown) | undefined>;

/** Until a member that was added runs. */
const delay = (random: SimRandom): number => (random.float() < 0.5 ? 0 : random.below(1_500));

const STRICT_REFUSALS = ['unhealthy cluster', 'not enough started members'];

const saysThat = (error: unknown, text: string): boolean => (error as RpcError).message.endsWith(text);

export class MemberChanges {
  readonly #cluster: Operated;
  readonly #founders: ReadonlySet<string>;
  readonly #going = new Set<string>();
  /** So many of those that the cluster began with stay. */
  readonly #foundersMin: number;
  #client: Client | undefined;
  #next: number;
  #tail: Promise<void> = Promise.resolve();
  #open = 0;
  #isClosed = false;
  /** While a chain runs it alone chooses who goes. */
  #isChaining = false;

  constructor(cluster: Operated, foundersMin: number) {
    this.#cluster = cluster;
    this.#founders = new Set(cluster.names);
    this.#foundersMin = foundersMin;
    this.#next = cluster.names.length + 1;
  }

  /** Gives up what is under way: there is no cluster any more. */
  close(): void {
    this.#isClosed = true;
  }

  /** Changes that are under way or wait for their turn. */
  get open(): number {
    return this.#open;
  }

  get idle(): boolean {
    return this.#open === 0;
  }

  /** One member goes, `victim` if it may, and another one comes: in this order, or first the new one. */
  replace(random: SimRandom, victim = this.#victim(random)): string | undefined {
    if (victim === undefined || !this.#mayGo(victim)) return undefined;
    this.#going.add(victim);
    const comer = `n${this.#next++}`;
    const first = random.float() < 0.5;
    const startsAfterMs = delay(random);
    this.#enqueue(async () => {
      if (first) await this.#add(comer, false, startsAfterMs);
      await this.#remove(victim);
      if (!first) await this.#add(comer, false, startsAfterMs);
    });
    return first ? `${comer} comes, ${victim} goes` : `${victim} goes, ${comer} comes`;
  }

  /** `lose` ends the node of a member when nobody needs it any more; then the member goes, and another one comes. */
  replaceLost(random: SimRandom, lose: Lose): string | undefined {
    const victim = this.#victim(random);
    if (victim === undefined) return undefined;
    this.#going.add(victim);
    const comer = `n${this.#next++}`;
    const startsAfterMs = delay(random);
    this.#enqueue(async () => {
      const cleanUp = await lose(victim);
      await this.#remove(victim);
      await cleanUp?.();
      await this.#add(comer, false, startsAfterMs);
    });
    return `${victim} is lost, ${comer} comes`;
  }

  /**
   * Replaces the oldest member again and again, so that soon no founder is left. `lose` is applied to about half of them
   * first. It starts only when no other change is queued, and stops early once `isOn` returns false.
   */
  replaceInTurn(random: SimRandom, lose: Lose, isOn: () => boolean = () => true): string | undefined {
    const { length } = this.#cluster.names;
    if (!this.idle || this.#staying.length < length || length < NODES_MIN || this.#foundersMin > 0) return undefined;
    const count = length + random.below((CHAIN_ROUNDS_MAX - 1) * length + 1);
    this.#isChaining = true;
    this.#enqueue(async () => {
      for (let done = 0; done < count && isOn() && !this.#isClosed; done++) {
        const victim = this.#cluster.names[0] as string;
        const comer = `n${this.#next++}`;
        const isLost = random.float() < 0.5;
        const addsFirst = !isLost && random.float() < 0.5;
        const cleanUp = isLost ? await lose(victim) : undefined;
        if (addsFirst) await this.#add(comer, false, delay(random));
        await this.#remove(victim);
        await cleanUp?.();
        if (!addsFirst) await this.#add(comer, false, delay(random));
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

  /** Returns what it does, and what removes the member again. */
  extra(random: SimRandom): readonly [string, () => void] | undefined {
    if (this.#cluster.names.length >= NODES_MAX) return undefined;
    const comer = `n${this.#next++}`;
    // It goes again: whoever took its place would stay.
    this.#going.add(comer);
    const learner = random.float() < 0.5;
    const startsAfterMs = delay(random);
    this.#enqueue(() => this.#add(comer, learner, startsAfterMs));
    return [`${comer}${learner ? ' as learner' : ''}`, () => this.#enqueue(() => this.#remove(comer))];
  }

  #victim(random: SimRandom): string | undefined {
    const may = this.#staying.filter((name) => this.#mayGo(name));
    return may[random.below(may.length)];
  }

  /** Those whose turn to go is still to come count as gone: else the last founder might go. */
  get #staying(): readonly string[] {
    return this.#cluster.names.filter((name) => !this.#going.has(name));
  }

  #mayGo(name: string): boolean {
    const names = this.#staying;
    const founders = names.filter((n) => this.#founders.has(n));
    const stays = this.#founders.has(name) && founders.length <= this.#foundersMin;
    return !this.#isChaining && names.includes(name) && names.length >= NODES_MIN && !stays;
  }

  /** One after another, as an operator would. Once it is closed nothing begins, and what is under way may fail. */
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

  /** Until `attempt` says that it is done: outcomes may stay open. */
  async #until(attempt: (client: Client) => Promise<boolean>): Promise<void> {
    this.#client ??= this.#cluster.client();
    while (!this.#isClosed) {
      try {
        if (await attempt(this.#client)) return;
      } catch {
        // Tried again below.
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
        // Too many learners: the one before it is still there, and goes later.
        if (saysThat(error, 'too many learner members in cluster')) return true;
        if (saysThat(error, 'Peer URLs already exists')) return true;
        if (!STRICT_REFUSALS.some((text) => saysThat(error, text))) {
          mayBeAdded = true;
          return false;
        }
        // As in etcd, a member that was added by a request without a response makes the strict check refuse the retry.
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
