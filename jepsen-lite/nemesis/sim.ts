// Injects a schedule of faults into a simulated cluster, and ends each of them.

import type { GroupHandle } from '../../src/multiraft/group-handle.js';
import { sleep } from '../../src/runtime/sleep.js';
import type { FaultBand } from '../report/types.js';
import { SimRandom } from '../runtime/random.js';
import type { SimCluster } from '../sim/cluster.js';
import { stepClocks } from './clock-step.js';
import { breakDisk, disksHaveRecovered, holdUpDisk } from './disks.js';
import { emptyMajority } from './empty-majority.js';
import type { SimJoining } from './joining.js';
import { maintain } from './maintenance.js';
import { type Mangling, mangler } from './mangle.js';
import { moveBoth } from './move-both.js';
import { startPartialFault } from './partial.js';
import { type Pair, partition, shuffled } from './partitions.js';
import { PasswordChanges } from './passwords.js';
import { changeRules, moveSlots, settle } from './rules.js';
import { SimMembers } from './sim-members.js';
import { failIo, flap } from './transient.js';
import { type Fault, type FaultKind, MANUAL_FAULTS, REPLICA_MOVED_WITH_KEYS, STARTED_ON_EMPTY_DISK } from './types.js';
import { cloneVolume } from './volumes.js';

/** Clock drift within the supported bound: the rates of two clocks differ by at most 4%. */
const DRIFT = 0.02;
const WILD_DRIFT = 0.6;
/** Number of revisions that a compaction retains. */
const KEPT_REVISIONS = 40;

/** Maximum number of times that a node's writes alternate between its on-disk stores before the node is crashed. */
const BETWEEN_WRITES_MAX = 20;

/** A description of a started fault, and the function that ends it. */
type StartedFault = readonly [what: string, end: (() => void) | undefined];

/** A fault that switches a condition on now, and off when it ends. */
function during(what: string, set: (isOn: boolean) => void): StartedFault {
  set(true);
  return [what, () => set(false)];
}

export class SimNemesis {
  readonly bands: FaultBand[] = [];
  readonly #cluster: SimCluster;
  readonly #beginMs: number;
  readonly #onFault: ((band: FaultBand, begins: boolean) => void) | undefined;
  readonly #lost = new Set<string>();
  readonly #mangling: Mangling = { duplicate: 0, reorder: 0, lateOutcomes: 0, lost: this.#lost };
  readonly #open = new Set<() => void>();
  readonly members: SimMembers;
  readonly #joining: SimJoining | undefined;
  readonly #passwords: PasswordChanges;
  #healed = false;
  /** Set by the fault `emptyMajority`, which is deferred until `finish`. */
  #lastFault: SimRandom | undefined;

  constructor(cluster: SimCluster, onFault?: (band: FaultBand, begins: boolean) => void, joining?: SimJoining) {
    this.#joining = joining;
    this.#cluster = cluster;
    this.#onFault = onFault;
    this.#passwords = new PasswordChanges(cluster);
    this.#beginMs = cluster.world.nowMs;
    this.members = new SimMembers(cluster, (name) => this.#note(STARTED_ON_EMPTY_DISK, name));
    const isNode = (name: string): boolean => cluster.nodes.has(name);
    cluster.network.mangle = mangler(this.#mangling, cluster.world.randomOf('mangler'), isNode);
  }

  schedule(faults: readonly Fault[]): void {
    for (const fault of faults) this.#cluster.world.after(fault.atMs, () => this.begin(fault));
  }

  /** `victim` replaces the random member of a crash, freeze, isolation, reset, slow disk or leadership transfer. */
  begin(fault: Omit<Fault, 'atMs'>, victim?: string): void {
    if (this.#healed || (this.#joining !== undefined && MANUAL_FAULTS.includes(fault.kind))) return;
    const random = new SimRandom(fault.seed);
    const started = this.#start(fault.kind, random, victim);
    if (started === undefined) return;
    const [what, end] = started;
    const { world } = this.#cluster;
    const startMs = world.nowMs - this.#beginMs;
    const at = this.bands.length;
    this.bands.push({ kind: fault.kind, startMs, endMs: startMs + fault.forMs, what });
    this.#onFault?.(this.bands[at] as FaultBand, true);
    const finish = (): void => {
      if (!this.#open.delete(finish)) return;
      end?.();
      this.bands[at] = { kind: fault.kind, startMs, endMs: world.nowMs - this.#beginMs, what };
      if (fault.forMs > 0) this.#onFault?.(this.bands[at] as FaultBand, false);
    };
    this.#open.add(finish);
    world.after(fault.forMs, finish);
  }

  /** True if no change of members or of a password is in progress, and no member still acts on a hung or full disk. */
  get idle(): boolean {
    const areChangesDone = this.members.idle && this.#joining?.idle !== false && this.#passwords.idle;
    return areChangesDone && disksHaveRecovered(this.#cluster);
  }

  /** Ends all faults, prevents new ones, and restarts the nodes that are down. */
  heal(): void {
    this.#healed = true;
    for (const finish of [...this.#open]) finish();
    const { network, names, nodes } = this.#cluster;
    network.healAll();
    for (const name of names) {
      const machine = nodes.get(name);
      while (machine?.isFrozen === true) machine.thaw();
      if (!this.#cluster.runs(name)) void this.#cluster.start(name);
    }
  }

  /**
   * Runs `emptyMajority`, which inherently loses acknowledged data and so has to wait until the workloads have ended.
   * Resolves to whether the schedule contained it. Rejects if a check fails.
   */
  async finish(): Promise<boolean> {
    await this.#joining?.finish((what) => this.#note('emptyQuorum', what));
    if (this.#lastFault === undefined) return false;
    await emptyMajority(this.#cluster, this.#lastFault, (what) => this.#note('emptyMajority', what));
    return true;
  }

  #note(kind: string, what: string): void {
    const startMs = this.#cluster.world.nowMs - this.#beginMs;
    const band = { kind, startMs, endMs: startMs, what };
    this.bands.push(band);
    this.#onFault?.(band, true);
  }

  #start(kind: FaultKind, random: SimRandom, victim: string | undefined): StartedFault | undefined {
    const { names, leader } = this.#cluster;
    switch (kind) {
      case 'isolate':
        return this.#isolate(victim ?? this.#any(random));
      case 'isolateLeader':
        return this.#isolate(leader ?? this.#any(random));
      case 'halves':
      case 'majorityRing':
      case 'bridge':
        return this.#cut(partition(kind, names, random));
      case 'oneWay':
        return this.#oneWay(random);
      case 'delay':
        return this.#delay(random);
      case 'reset':
        return this.#reset(victim ?? this.#any(random));
      case 'duplicate':
      case 'reorder':
      case 'lateOutcomes':
        return this.#mangle(kind, random);
      case 'clientsCut':
        return this.#cutClients(random);
      case 'clientsDelay':
        return this.#delayClients(random);
      case 'drift':
      case 'wildDrift':
        return this.#drift(kind === 'drift' ? DRIFT : WILD_DRIFT, random);
      case 'clockJump':
        return this.#jump(random);
      case 'clockStep':
        return stepClocks(this.#cluster, random);
      case 'flapping':
        return flap(this.#cluster, random);
      case 'ioErrors':
        return failIo(this.#cluster, random);
      case 'freeze':
      case 'longPause':
        return this.#freeze(victim ?? (random.float() < 0.5 ? undefined : leader) ?? this.#any(random));
      case 'freezeClient': {
        const { clientMachines } = this.#cluster;
        const name = clientMachines[random.below(clientMachines.length)];
        return name === undefined ? undefined : this.#freeze(name);
      }
      case 'block':
        return this.#block(random);
      case 'crash':
        return this.#crash([victim ?? this.#any(random)]);
      case 'crashLeader':
        return this.#crash([leader ?? this.#any(random)]);
      case 'crashSome':
        return this.#crash(shuffled(names, random).slice(0, 1 + Math.ceil(names.length / 2)));
      case 'crashAll':
        return this.#crash(names);
      case 'crashLoop':
        return this.#crashLoop(random);
      case 'crashBetweenWrites':
        return this.#crashBetweenWrites(random);
      case 'slowDisk': {
        const name = victim ?? this.#any(random);
        const { disk } = this.#cluster.machine(name);
        const slowness = Math.round(10 ** (1 + random.float() * 2));
        return during(`${name}, ${slowness} times`, (isOn) => {
          disk.slowness = isOn ? slowness : 1;
        });
      }
      case 'fullDisk':
      case 'failSync':
      case 'flipBit':
      case 'misdirect':
        return breakDisk(this.#cluster, this.#any(random), kind, random);
      case 'hungDisk':
      case 'diskFills':
        return holdUpDisk(this.#cluster, (random.float() < 0.6 && leader) || this.#any(random), kind, random);
      case 'moveLeader':
        return this.#moveLeader(random, victim);
      case 'compact':
        return this.#compact(random);
      case 'changePassword':
        return this.#passwords.begin(random);
      case 'replaceMember':
      case 'loseMember':
      case 'extraMember':
      case 'moveReplica':
      case 'refactor':
      case 'emptyDisk':
      case 'replaceChain':
        return this.members.begin(kind, random);
      case 'reroute':
        return changeRules(this.#cluster, random);
      case 'settle':
        return settle(this.#cluster, random);
      case 'moveSlots':
        return moveSlots(this.#cluster, random);
      case 'moveBoth':
        return moveBoth(this.#cluster, random, (what) => this.#note(REPLICA_MOVED_WITH_KEYS, what));
      case 'maintain':
        return this.#maintain(random);
      case 'loseVolume':
      case 'rescale':
      case 'emptyQuorum':
        return void this.#joining?.begin(kind, random, (what) => this.#note(kind, what));
      case 'rollBackVolume':
        return void (this.#joining ?? this.members).rollBack(random, (what) => this.#note(kind, what));
      case 'cloneVolume':
        return cloneVolume(this.#cluster, random);
      case 'emptyMajority':
        this.#lastFault = random;
        return undefined;
      default:
        return startPartialFault(this.#cluster, kind, random);
    }
  }

  /** In half of the cases the member restarts afterwards: some damage shows only when the stores are reopened. */
  #maintain(random: SimRandom): StartedFault {
    const cluster = this.#cluster;
    const name = this.#any(random);
    const client = cluster.client('nemesis', { endpoints: [`${name}:2379`] });
    const restarts = random.float() < 0.5;
    const stop = maintain(
      { client, sleep: (ms) => sleep(cluster.world, ms), rotateKey: (isNew) => cluster.rotateKey(name, isNew) },
      random,
    );
    const end = (): void => {
      stop();
      client.close();
      if (restarts && cluster.names.includes(name)) this.#crash([name])[1]?.();
    };
    return [`${name}${restarts ? ', which then restarts' : ''}`, end];
  }

  #any(random: SimRandom): string {
    const { names } = this.#cluster;
    return names[random.below(names.length)] as string;
  }

  /** Disconnects the pairs, and reconnects exactly those when the fault ends. */
  #cut(pairs: readonly Pair[], what = pairs.map(([a, b]) => `${a}|${b}`).join(', ')): StartedFault {
    const { network } = this.#cluster;
    return during(what, (isOn) => {
      for (const [a, b] of pairs) network[isOn ? 'cut' : 'heal'](a, b);
    });
  }

  #isolate(victim: string): StartedFault {
    const others = this.#cluster.names.filter((n) => n !== victim);
    return this.#cut(
      others.map((n): Pair => [victim, n]),
      `${victim} from ${others.join(', ')}`,
    );
  }

  #oneWay(random: SimRandom): StartedFault {
    const [from, ...others] = shuffled(this.#cluster.names, random) as [string, ...string[]];
    const outgoing = random.float() < 0.5;
    const ways = others.map((other) => (outgoing ? `${from}>${other}` : `${other}>${from}`));
    return during(outgoing ? `messages from ${from}` : `messages to ${from}`, (isOn) => {
      for (const way of ways) this.#lost[isOn ? 'add' : 'delete'](way);
    });
  }

  /** Multiplies the latency of each direction in `ways` by `factor`. */
  #slow(what: string, ways: readonly Pair[], factor: number): StartedFault {
    return during(`${what}, ${factor} times`, (isOn) => {
      for (const [from, to] of ways) this.#cluster.network.slow(from, to, isOn ? factor : 1);
    });
  }

  #delay(random: SimRandom): StartedFault {
    const [a, ...others] = shuffled(this.#cluster.names, random) as [string, ...string[]];
    const ways = others.flatMap((b): Pair[] => [
      [a, b],
      [b, a],
    ]);
    return this.#slow(a, ways, Math.round(3 + 10 ** (random.float() * 2.3)));
  }

  #delayClients(random: SimRandom): StartedFault {
    const { names, clientMachines } = this.#cluster;
    const clients = clientMachines.filter(() => random.float() < 0.6);
    const nodes = names.filter(() => random.float() < 0.6);
    const factor = 20 + random.below(5_000);
    const way = ['requests', 'responses', 'both ways'][random.below(3)] as string;
    const pairs = clients.flatMap((client) => nodes.map((node): Pair => [client, node]));
    const ways = [
      ...(way === 'responses' ? [] : pairs),
      ...(way === 'requests' ? [] : pairs.map(([client, node]): Pair => [node, client])),
    ];
    return this.#slow(`${way} of ${clients.join(', ')} and ${nodes.join(', ')}`, ways, factor);
  }

  #reset(victim: string): StartedFault {
    const { names, network, clientMachines } = this.#cluster;
    for (const other of [...names, ...clientMachines]) network.reset(victim, other);
    return [`all of ${victim}`, undefined];
  }

  #mangle(kind: 'duplicate' | 'reorder' | 'lateOutcomes', random: SimRandom): StartedFault {
    const chance = (0.05 + random.float() * 0.3) * (kind === 'lateOutcomes' ? 2 : 1);
    return during(`${Math.round(chance * 100)} %`, (isOn) => {
      this.#mangling[kind] = isOn ? chance : 0;
    });
  }

  #cutClients(random: SimRandom): StartedFault {
    const clients = this.#cluster.clientMachines.filter(() => random.float() < 0.6);
    // Cutting all nodes simulates a machine without a network. Cutting only some makes its clients fail over.
    const share = random.float() < 0.5 ? 1 : 0.6;
    const nodes = this.#cluster.names.filter(() => random.float() < share);
    const pairs = clients.flatMap((c) => nodes.map((n): Pair => [c, n]));
    return this.#cut(pairs, `${clients.join(', ')} from ${nodes.join(', ')}`);
  }

  #drift(bound: number, random: SimRandom): StartedFault {
    const { names, clientMachines } = this.#cluster;
    const machines = [...names, ...clientMachines].map((name) => this.#cluster.machine(name));
    return during(`up to ${bound * 100} %`, (isOn) => {
      for (const { clock } of machines) clock.rate = isOn ? 1 + (random.float() * 2 - 1) * bound : 1;
    });
  }

  #jump(random: SimRandom): StartedFault {
    const victim = this.#any(random);
    const hours = Math.round((random.float() * 2 - 1) * 48);
    this.#cluster.machine(victim).clock.wallOffsetMs += hours * 3_600_000;
    return [`${victim} by ${hours} h`, undefined];
  }

  #freeze(name: string): readonly [string, () => void] {
    const machine = this.#cluster.machine(name);
    const { life } = machine;
    machine.freeze();
    const thaw = (): void => {
      // If the process has restarted since, it is no longer frozen.
      if (machine.life === life) machine.thaw();
    };
    return [name, thaw];
  }

  /** Calls `act`, which schedules its own next run through `again`, until the fault ends. */
  #repeatedly(name: string, act: (isOn: () => boolean, again: () => void) => void): StartedFault {
    let isOn = true;
    const again = (): void => {
      if (isOn) act(() => isOn, again);
    };
    again();
    return [
      name,
      () => {
        isOn = false;
      },
    ];
  }

  /** Freezes a node briefly and repeatedly. */
  #block(random: SimRandom): StartedFault {
    const name = this.#any(random);
    const { world } = this.#cluster;
    return this.#repeatedly(name, (_, again) => {
      const [, thaw] = this.#freeze(name);
      world.after(20 + random.float() * 400, () => {
        thaw();
        world.after(random.float() * 200, again);
      });
    });
  }

  #startAll(names: readonly string[]): void {
    for (const name of names) void this.#cluster.start(name);
  }

  #crash(names: readonly string[]): StartedFault {
    const victims = names.filter((name) => this.#cluster.runs(name));
    for (const name of victims) this.#cluster.crash(name);
    return [victims.join(', '), () => this.#startAll(victims)];
  }

  /** Simulates a supervisor that restarts the process at once, so that messages for one process reach its successor. */
  #crashLoop(random: SimRandom): StartedFault {
    const name = this.#any(random);
    const { world } = this.#cluster;
    const [, stop] = this.#repeatedly(name, (isOn, again) => {
      if (!this.#cluster.names.includes(name)) return;
      if (this.#cluster.runs(name)) this.#cluster.crash(name);
      world.after(10 + random.float() * 100, () => {
        if (!isOn()) return;
        this.#startAll([name]);
        world.after(50 + random.float() * 900, again);
      });
    });
    const end = (): void => {
      stop?.();
      if (!this.#cluster.runs(name)) this.#startAll([name]);
    };
    return [name, end];
  }

  /** Crashes a node when its writes switch to another store: an operation that spans stores has no atomic commit. */
  #crashBetweenWrites(random: SimRandom): StartedFault {
    const name = this.#any(random);
    const { disk } = this.#cluster.machine(name);
    const replicationFactor = this.#cluster.node(name)?.services.router.system.store.placement.replicationFactor ?? 0;
    const powerFails = random.float() < 0.5;
    const when = random.float() < 0.5 ? 'before' : 'after';
    let left = 1 + random.below(BETWEEN_WRITES_MAX);
    let last: string | undefined;
    disk.stop = {
      when,
      isAt: (store) => {
        if (last !== undefined && store !== last) left--;
        last = store;
        return left <= 0;
      },
      end: () => this.#cluster.crash(name, powerFails),
    };
    const end = (): void => {
      disk.stop = undefined;
      // With fewer than three replicas, a member that is being removed must return to hand its partitions over.
      const isNeeded = this.#cluster.names.includes(name) || (replicationFactor > 0 && replicationFactor < 3);
      if (isNeeded && !this.#cluster.runs(name)) this.#startAll([name]);
    };
    return [`${name}, ${when} a write${powerFails ? ', with a power failure' : ''}`, end];
  }

  /**
   * Transfers the leadership of the system group or of a random partition. Returns undefined if that is not possible.
   */
  #moveLeader(random: SimRandom, victim: string | undefined): StartedFault | undefined {
    const running = this.#cluster.names.flatMap((name) => {
      const services = this.#cluster.node(name)?.services;
      return services === undefined ? [] : [{ name, services }];
    });
    const partitions = running[0]?.services.router.groups.length ?? 0;
    const groups = running.find(({ name }) => name === victim)?.services.router.groups ?? [];
    const led = groups.flatMap(({ leadership }, at) => (leadership.isLeader ? [at] : []));
    const at = shuffled(led, random)[0] ?? (random.float() < 0.5 ? -1 : random.below(partitions));
    const groupOf = ({ services: { router } }: (typeof running)[number]): GroupHandle =>
      at < 0 ? router.system : (router.groups[at] as GroupHandle);
    const from = running.find((node) => groupOf(node).leadership.isLeader);
    const others = running.filter((node) => node !== from && groupOf(node).isHere);
    const to = others[random.below(others.length)];
    if (from === undefined || to === undefined) return undefined;
    const group = groupOf(from);
    group.transferLeadership(to.services.memberId).catch(() => {});
    return [`group ${group.id} from ${from.name} to ${to.name}`, undefined];
  }

  #compact(random: SimRandom): StartedFault | undefined {
    const node = this.#cluster.names.map((n) => this.#cluster.node(n)).find((n) => n !== undefined);
    const now = Math.max(0, ...(node?.services.router.groups ?? []).map(({ store }) => store.revision));
    const revision = now - random.below(KEPT_REVISIONS);
    if (revision <= 1) return undefined;
    const client = this.#cluster.client('nemesis');
    client.kv
      .compact(revision)
      .catch(() => {})
      .finally(() => client.close());
    return [`below ${revision}`, undefined];
  }
}
