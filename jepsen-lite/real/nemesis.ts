// Injects a schedule of faults into a real cluster, and ends each fault.

import { Client } from '../../src/client/index.js';
import { maintain } from '../nemesis/maintenance.js';
import { type Pair, partition, shuffled } from '../nemesis/partitions.js';
import type { FaultBand } from '../report/types.js';
import { SimRandom } from '../runtime/random.js';
import type { NodeDisk } from './disk/types.js';
import type { PlannedFault, RealFaultKind } from './faults.js';
import { isMembershipFault, type Membership, type MembershipFault } from './membership.js';
import type { Release } from './network/faults.js';
import type { Observer } from './observer.js';
import { isPartialFault, PartialFaults, type PartialKind } from './partial.js';
import type { Target } from './target.js';
import { becomes, sleep } from './wait.js';

/** Number of revisions that a compaction keeps. */
const KEPT_REVISIONS = 40;
const CALL_MS = 2_000;
/** How long a node may take to exit after its disk has failed. */
const GRACE_MS = 5_000;
const RESTART_MS = 300;

/** An injected fault: its description, and the function that ends it. */
interface Begun {
  readonly what: string;
  /** May resolve to text to append to `what`. */
  readonly end?: () => Promise<unknown>;
}

interface Open {
  finish(): Promise<void>;
}

interface NemesisOptions {
  readonly target: Target;
  readonly observer: Observer;
  /** Undefined if the target does not support membership changes. */
  readonly membership: Membership | undefined;
  /** A node that no fault ends or defragments. It may still be paused or cut off. */
  readonly spared?: string | undefined;
  /** Ms since the workloads began. */
  readonly nowMs: () => number;
  /** Names of the client machines. */
  readonly machines: () => readonly string[];
  /** Reports a failure: a node exited unexpectedly, or a fault could not be injected or ended. */
  readonly onFailure: (why: string) => void;
}

export class Nemesis {
  readonly bands: FaultBand[] = [];
  readonly #options: NemesisOptions;
  readonly #target: Target;
  readonly #partial: PartialFaults;
  readonly #open = new Set<Open>();
  /** Nodes whose disk is failing. They may exit, and are restarted when the fault ends. */
  readonly #failingDisks = new Set<string>();
  /** Per node, until when it may still exit because of a disk fault that has ended. */
  readonly #recoveringUntilMs = new Map<string, number>();
  readonly #founders: ReadonlySet<string>;
  #healed = false;

  constructor(options: NemesisOptions) {
    this.#options = options;
    this.#target = options.target;
    this.#partial = new PartialFaults(options.target);
    this.#founders = new Set(options.target.names);
    options.target.onEnded((name, how, lastLines) => this.#ended(name, how, lastLines));
  }

  /** Resolves once all faults have started, or on `heal`. Timers end the faults. */
  async run(faults: readonly PlannedFault[]): Promise<void> {
    for (const fault of faults) {
      while (!this.#healed && this.#options.nowMs() < fault.atMs) await sleep(10);
      if (this.#healed) return;
      await this.#inject(fault);
    }
  }

  /**
   * Like `run`, but only the faults that overlap in the schedule overlap on a slow machine. The others wait for the
   * earlier ones to end and for `recovered`, and delay the rest of the schedule. Resolves once all faults have ended.
   */
  async runAll(faults: readonly PlannedFault[], recovered: () => Promise<void>): Promise<void> {
    const ended = async (): Promise<void> => {
      while (this.#open.size > 0) await sleep(10);
    };
    let [plannedEndMs, delayMs] = [0, 0];
    for (const fault of faults) {
      if (fault.atMs >= plannedEndMs) await ended().then(recovered);
      plannedEndMs = Math.max(plannedEndMs, fault.atMs + fault.forMs);
      delayMs = Math.max(delayMs, this.#options.nowMs() - fault.atMs);
      await this.run([{ ...fault, atMs: fault.atMs + delayMs }]);
    }
    await ended();
  }

  async #inject(fault: PlannedFault): Promise<void> {
    const { nowMs, onFailure } = this.#options;
    const startMs = nowMs();
    let begun: Begun | undefined;
    try {
      begun = await this.#begin(fault);
    } catch (error) {
      onFailure(`${fault.kind} could not be injected: ${(error as Error).message}`);
    }
    if (begun === undefined) return;
    const { what, end } = begun;
    const at = this.bands.length;
    this.bands.push({ kind: fault.kind, startMs, endMs: startMs + fault.forMs, what });
    let finishing: Promise<void> | undefined;
    const open: Open = {
      finish: () => {
        finishing ??= (async () => {
          clearTimeout(timer);
          const more = await end?.().catch((error: Error) => {
            onFailure(`${fault.kind} could not be ended: ${error.message}`);
          });
          this.bands[at] = {
            kind: fault.kind,
            startMs,
            endMs: nowMs(),
            what: what + (typeof more === 'string' ? more : ''),
          };
          this.#open.delete(open);
        })();
        return finishing;
      },
    };
    this.#open.add(open);
    const timer = setTimeout(() => void open.finish(), Math.max(0, startMs + fault.forMs - nowMs()));
  }

  /** Ends all faults, prevents further ones, and starts the nodes that are down. */
  async heal(): Promise<void> {
    this.#healed = true;
    await Promise.all([...this.#open].map((open) => open.finish()));
    await this.#target.network?.heal();
    // A removed member exits on its own once it is resumed and learns of its removal.
    for (const name of this.#options.membership?.gone ?? []) await this.#target.processes?.resume(name);
    for (const name of this.#target.names) {
      await this.#target.processes?.resume(name);
      await this.#target.processes?.start(name);
    }
  }

  #ended(name: string, how: string, lastLines: string): void {
    const { nowMs, observer, membership } = this.#options;
    if (this.#failingDisks.has(name) || membership?.gone.has(name) === true) return;
    // A new node may exit before it has managed to join. An operator would start it again.
    const joins = observer.memberId(name) === 0n && !this.#founders.has(name);
    if (joins || nowMs() < (this.#recoveringUntilMs.get(name) ?? 0)) {
      setTimeout(() => void this.#target.processes?.start(name), RESTART_MS);
      return;
    }
    this.#options.onFailure(`${name} exited unexpectedly (${how}):\n${lastLines}`);
  }

  async #begin({ kind, seed }: PlannedFault): Promise<Begun | undefined> {
    const random = new SimRandom(seed);
    if (isPartialFault(kind)) return this.#partial.begin(kind, random);
    return isMembershipFault(kind) ? this.#options.membership?.begin(kind, random) : this.#disturb(kind, random);
  }

  #disturb(kind: Exclude<RealFaultKind, MembershipFault | PartialKind>, random: SimRandom): Promise<Begun | undefined> {
    const { names } = this.#target;
    switch (kind) {
      case 'kill':
        return this.#kill(this.#pick(random, this.#unspared));
      case 'killLeader':
        return this.#kill(this.#leaderOr(random));
      case 'killAll':
        return this.#kill(names);
      case 'pause':
        return this.#pause(this.#pick(random));
      case 'pauseLeader':
        return this.#pause(this.#leaderOr(random));
      case 'isolate':
        return this.#isolate(shuffled(names, random)[0] as string);
      case 'isolateLeader':
        return this.#isolate(this.#options.observer.leader ?? (names[0] as string));
      case 'halves':
      case 'majorityRing':
      case 'bridge':
        return this.#cut(partition(kind, names, random));
      case 'oneWay':
        return this.#oneWay(random);
      case 'delay':
        return this.#delay(random);
      case 'clientsCut':
        return this.#cutClients(random);
      case 'slowDisk':
        return this.#slowDisk(random);
      case 'failSync':
      case 'fullDisk':
        return this.#failDisk(kind, random);
      case 'powerLoss':
        return this.#powerLoss(random);
      case 'moveLeader':
        return this.#moveLeader(random);
      case 'compact':
        return this.#compact();
      case 'maintain':
        return this.#maintain(random);
    }
  }

  get #unspared(): string[] {
    return this.#target.names.filter((n) => n !== this.#options.spared);
  }

  /** Picks one running, unpaused node with a healthy disk. Returns an empty list if there is none. */
  #pick(random: SimRandom, names = this.#target.names): string[] {
    const fit = names.filter(
      (n) => this.#target.isRunning(n) && !this.#target.isPaused(n) && !this.#failingDisks.has(n),
    );
    return shuffled(fit, random).slice(0, 1);
  }

  #leaderOr(random: SimRandom): string[] {
    const { leader } = this.#options.observer;
    return leader !== undefined && this.#target.isRunning(leader) ? [leader] : this.#pick(random);
  }

  async #kill(names: readonly string[]): Promise<Begun | undefined> {
    const { processes } = this.#target;
    const victims = names.filter((n) => n !== this.#options.spared && this.#target.isRunning(n));
    if (processes === undefined || victims.length === 0) return undefined;
    await Promise.all(victims.map((n) => processes.kill(n)));
    return { what: victims.join(', '), end: () => this.#startAll(victims) };
  }

  async #startAll(names: readonly string[]): Promise<void> {
    const { processes } = this.#target;
    // A node with a failing disk is started when the disk is repaired. A node that is being removed is started, because
    // its removal may need it; otherwise it exits on its own.
    const may = names.filter((n) => !this.#failingDisks.has(n) && this.#options.membership?.lost.has(n) !== true);
    await Promise.all(may.map((n) => processes?.start(n)));
  }

  async #pause([victim]: readonly string[]): Promise<Begun | undefined> {
    const { processes } = this.#target;
    if (processes === undefined || victim === undefined || this.#target.isPaused(victim)) return undefined;
    await processes.pause(victim);
    return { what: victim, end: () => processes.resume(victim) };
  }

  #isolate(victim: string): Promise<Begun | undefined> {
    const others = this.#target.names.filter((n) => n !== victim);
    return this.#cut(
      others.map((n): Pair => [victim, n]),
      `${victim} from ${others.join(', ')}`,
    );
  }

  async #cut(pairs: readonly Pair[], what = pairs.map(([a, b]) => `${a}|${b}`).join(', ')) {
    const { network } = this.#target;
    if (network === undefined || pairs.length === 0) return undefined;
    return releasing(what, await Promise.all(pairs.map(([a, b]) => network.cut(a, b))));
  }

  async #oneWay(random: SimRandom): Promise<Begun | undefined> {
    const { network, names } = this.#target;
    if (network === undefined) return undefined;
    const [one = '', ...others] = shuffled(names, random);
    const outgoing = random.float() < 0.5;
    const releases = others.map((n) => (outgoing ? network.cutOneWay(one, n) : network.cutOneWay(n, one)));
    return releasing(outgoing ? `traffic from ${one}` : `traffic to ${one}`, await Promise.all(releases));
  }

  async #delay(random: SimRandom): Promise<Begun | undefined> {
    const { network, names } = this.#target;
    if (network === undefined) return undefined;
    const [one = '', ...others] = shuffled(names, random);
    const ms = Math.round(5 * 10 ** (random.float() * 2));
    return releasing(`${one}, by ${ms} ms`, await Promise.all(others.map((n) => network.delay(one, n, ms))));
  }

  async #cutClients(random: SimRandom): Promise<Begun | undefined> {
    const { network, doors, names } = this.#target;
    if (network === undefined || doors === undefined) return undefined;
    if (random.float() < 0.4) {
      const node = shuffled(names, random)[0] as string;
      return releasing(`all clients from ${node}`, [await network.cutClients(node)]);
    }
    const machines = this.#options.machines().filter(() => random.float() < 0.5);
    const nodes = names.filter(() => random.float() < 0.6);
    if (machines.length === 0 || nodes.length === 0) return undefined;
    const set = async (cut: boolean): Promise<void> => {
      for (const machine of machines) {
        for (const node of nodes) {
          await doors.setCut(machine, node, cut);
          await doors.setCut(node, machine, cut);
        }
      }
    };
    await set(true);
    return { what: `${machines.join(', ')} from ${nodes.join(', ')}`, end: () => set(false) };
  }

  #diskOf(random: SimRandom): readonly [string, NodeDisk] | undefined {
    const [name] = this.#pick(random, this.#unspared);
    const disk = name === undefined ? undefined : this.#target.disks?.disk(name);
    return name === undefined || disk === undefined ? undefined : [name, disk];
  }

  async #slowDisk(random: SimRandom): Promise<Begun | undefined> {
    const found = this.#diskOf(random);
    if (found === undefined) return undefined;
    const [name, disk] = found;
    const ms = Math.round(10 ** (1 + random.float() * 2));
    disk.slow(ms);
    return { what: `${name}, syncs take ${ms} ms longer`, end: async () => disk.slow(0) };
  }

  async #failDisk(kind: 'failSync' | 'fullDisk', random: SimRandom): Promise<Begun | undefined> {
    const found = this.#diskOf(random);
    // Two failing disks could legitimately cost the quorum.
    if (found === undefined || this.#failingDisks.size > 0) return undefined;
    const [name, disk] = found;
    const set = (fails: boolean): void => (kind === 'failSync' ? disk.failSyncs(fails) : disk.full(fails));
    const { nowMs } = this.#options;
    const failedBefore = disk.failedSyncs;
    this.#failingDisks.add(name);
    set(true);
    const end = async (): Promise<string> => {
      // A node syncs nothing while there is no leader. Wait for a failed sync, or the fault would have no effect.
      if (kind === 'failSync') await becomes(() => disk.failedSyncs > failedBefore, GRACE_MS);
      // Syncs keep failing while the node is given time to exit. The first failure may be that of a background sync,
      // which the node reports only when it comes to depend on that file.
      const what = kind === 'failSync' ? await this.#afterFailedSyncs(name, disk.failedSyncs - failedBefore) : '';
      set(false);
      this.#recoveringUntilMs.set(name, nowMs() + GRACE_MS);
      this.#failingDisks.delete(name);
      const ended = !this.#target.isRunning(name);
      // The kernel drops dirty pages that it failed to write.
      if (kind === 'failSync' && ended) await this.#target.disks?.powerLoss(name, () => random.float());
      await this.#target.processes?.start(name);
      return what || (ended ? ', which exited' : ', which kept running');
    };
    return { what: name, end };
  }

  /** A node must exit after a failed sync. A node that had nothing to sync may keep running. */
  async #afterFailedSyncs(name: string, failed: number): Promise<string> {
    if (failed === 0) return ', which had nothing to sync';
    if (await becomes(() => !this.#target.isRunning(name), GRACE_MS))
      return `, which exited after ${failed} failed syncs`;
    // A paused process cannot exit until it is resumed.
    if (this.#target.isPaused(name)) return `, which is paused after ${failed} failed syncs`;
    this.#options.onFailure(`${name} keeps running although ${failed} of its syncs failed`);
    return `, which kept running after ${failed} failed syncs`;
  }

  /** Cuts the power of one machine, or of all. */
  async #powerLoss(random: SimRandom): Promise<Begun | undefined> {
    const { disks } = this.#target;
    const names = this.#unspared;
    if (disks === undefined) return undefined;
    const victims = random.float() < 0.6 ? names : shuffled(names, random).slice(0, 1);
    const lost = await Promise.all(victims.map((n) => disks.powerLoss(n, () => random.float())));
    const what = victims.map((n, i) => `${n} (${lost[i]})`).join(', ');
    return { what, end: () => this.#startAll(victims) };
  }

  async #moveLeader(random: SimRandom): Promise<Begun | undefined> {
    const { observer } = this.#options;
    const { leader } = observer;
    const [to] = shuffled(
      this.#target.names.filter((n) => n !== leader && observer.memberId(n) !== 0n),
      random,
    );
    if (leader === undefined || to === undefined) return undefined;
    const { maintenance } = observer.client(leader);
    const done = await succeeds(maintenance.moveLeader(observer.memberId(to), { timeoutMs: CALL_MS }));
    return { what: `${leader} to ${to}${done ? '' : ' (refused)'}` };
  }

  /**
   * Runs overlapping maintenance operations on one member. In half of the cases it restarts afterwards: some damage
   * shows only when the stores are reopened.
   */
  async #maintain(random: SimRandom): Promise<Begun | undefined> {
    const [name] = this.#pick(random, this.#unspared);
    if (name === undefined) return undefined;
    const { security } = this.#target;
    const client = new Client({ endpoints: [this.#target.address(name)], ...security?.operator });
    const restarts = random.float() < 0.5;
    const stop = maintain({ client, sleep, rotateKey: () => security?.rotateKey() }, random);
    const end = async (): Promise<void> => {
      stop();
      client.close();
      if (restarts) await (await this.#kill([name]))?.end?.();
    };
    return { what: `${name}${restarts ? ', which then restarts' : ''}`, end };
  }

  async #compact(): Promise<Begun | undefined> {
    const { observer } = this.#options;
    const client: Client = observer.client(observer.leader ?? (this.#target.names[0] as string));
    const status = await client.maintenance.status({ timeoutMs: CALL_MS }).catch(() => undefined);
    const revision = (status?.header?.revision ?? 0) - KEPT_REVISIONS;
    if (revision < 1) return undefined;
    const done = await succeeds(client.kv.compact(revision, { timeoutMs: CALL_MS }));
    return { what: `up to revision ${revision}${done ? '' : ' (no response)'}` };
  }
}

const succeeds = (promise: Promise<unknown>): Promise<boolean> =>
  promise.then(
    () => true,
    () => false,
  );

const releasing = (what: string, releases: readonly Release[]): Begun => ({
  what,
  end: async () => {
    for (const release of releases) await release();
  },
});
