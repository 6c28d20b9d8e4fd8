// Two replicas of one state machine as a target of the workload, and the maintenance and faults that they undergo. Only
// the follower crashes or skips entries, so the leader can report every event.

import { Event } from '../../../proto/gen/kv.js';
import { KVService, LeaseService, WatchService } from '../../../proto/gen/rpc.js';
import { ClusterVersionChange } from '../../../proto/gen/upgrade.js';
import { Code, errors, RpcError } from '../../../src/errors.js';
import { NEWEST_CLUSTER_VERSION, oldEntryRules } from '../../../src/features.js';
import { limits } from '../../../src/limits.js';
import { CommandKind, type HashResult } from '../../../src/mvcc/state-machine-types.js';
import { NO_NODE, type NodeId } from '../../../src/raft/raft-types.js';
import { sleep } from '../../../src/runtime/sleep.js';
import { toWireEvent } from '../../../src/watch/response.js';
import { Availability } from '../../checking/availability/availability.js';
import { checkStore, differences, type StoreReport } from '../../checking/store.js';
import type { SimWorld } from '../../runtime/sim-world.js';
import { EVERYTHING } from '../model/history.js';
import type { Dice } from '../model/profile.js';
import type { Metadata, Request, Response, Target, WatchConnection, WatchListener } from '../model/target.js';
import { Host } from './host.js';
import { FOLLOWER, LEADER, SharedLog } from './log-group.js';
import { Replica } from './replica.js';

/** How often a typical seed starts each action. */
export const ACTION_RATES = {
  crash: 3,
  restart: 1,
  snapshot: 2,
  upgrade: 1.5,
  defragment: 2,
  confChange: 10,
  hash: 1,
  check: 3,
};
export type Action = keyof typeof ACTION_RATES;

const METHODS = { ...KVService, ...LeaseService };

export class ReplicaPair implements Target {
  readonly isOnePartition = true;
  readonly anomalies: string[] = [];
  /** Without elections and connections, there is no reaction time. */
  readonly #availability = new Availability(this.anomalies, 0);
  readonly #world: SimWorld;
  readonly #dice: Dice;
  readonly #log = new SharedLog();
  readonly #hosts: readonly [leader: Host, follower: Host];
  #leader!: Replica;
  /** Undefined while it is down or replays its log. */
  #follower: Replica | undefined;
  /** The actions in progress, each with the replica whose end also ends it. */
  readonly #running = new Map<Action, Replica>();

  constructor(world: SimWorld, dice: Dice) {
    this.#world = world;
    this.#dice = dice;
    this.#hosts = [new Host('leader', world, dice), new Host('follower', world, dice)];
  }

  get events(): number {
    return this.#hosts[0].events + this.#hosts[1].events;
  }

  get runningActions(): Action[] {
    return [...this.#running].filter(([, { group }]) => group.isRunning).map(([action]) => action);
  }

  /** Some seeds start with the rules under which an old log replays. The action `upgrade` ends them. */
  async start(): Promise<void> {
    this.#raiseVersion(this.#dice.chance(0.2) ? oldEntryRules.reserveDuringAlarm.since - 1 : NEWEST_CLUSTER_VERSION);
    this.#leader = await this.#start(LEADER, this.#hosts[0]);
    this.#follower = await this.#start(FOLLOWER, this.#hosts[1]);
  }

  #raiseVersion(clusterVersion: number): void {
    this.#log.append(
      CommandKind.raiseClusterVersion,
      NO_NODE,
      ClusterVersionChange.encode({ clusterVersion, incarnationId: 1n }),
    );
  }

  async #start(self: NodeId, host: Host): Promise<Replica> {
    const { life } = host;
    const failed = (error: unknown): void => void (host.life === life && this.failed(host.name, error));
    const replica = await Replica.start({ self, host, log: this.#log, dice: this.#dice, failed });
    await replica.group.readIndex();
    return replica;
  }

  failed(what: string, error: unknown): void {
    this.anomalies.push(`${what}: ${error instanceof Error ? error.stack : error}`);
  }

  #replica(number = this.#dice.below(2)): Replica {
    return (number % 2 === 1 && this.#follower) || this.#leader;
  }

  call(request: Request, metadata: Metadata, caller: number): Promise<Response> {
    const replica = this.#replica(caller);
    const response = replica.endpoint.call(request, metadata);
    const check = this.#observeCall(replica, METHODS[request.method].path);
    response.catch(request.method === 'leaseKeepAlive' ? this.#unlessLeaderLags(check) : check);
    return response;
  }

  /**
   * With tight limits, the leader's state can fall far behind the log. A keep-alive may time out if the leader needs
   * the whole request timeout to apply the entries before it, which may include the lease's grant.
   */
  #unlessLeaderLags(check: (error: unknown) => void): typeof check {
    const startMs = this.#world.nowMs;
    let lagMs = 0;
    void this.#leader.group.readIndex().then(() => (lagMs = this.#world.nowMs - startMs));
    return (error) => {
      if (!errors.timeout.is(error) || lagMs < limits.requestTimeoutMs) check(error);
    };
  }

  /** Returns the function that checks a failure. Only the follower has faults: it ends, or lags until a snapshot. */
  #observeCall(replica: Replica, path: string): (error: unknown) => void {
    const [member, startMs] = [replica.host.name, this.#world.nowMs];
    return (error) => {
      const endMs = this.#world.nowMs;
      if (replica !== this.#leader && replica !== this.#follower) this.#availability.noteFault(member, 'down', endMs);
      if (this.#running.get('snapshot') === replica) this.#noteLag(replica);
      if (error instanceof RpcError)
        this.#availability.checkCall({ client: 'caller', member, path, error, startMs, endMs });
    };
  }

  #noteLag({ host }: Replica): void {
    this.#availability.noteFault(host.name, 'lags', this.#world.nowMs);
  }

  /** ALREADY_EXISTS reports a write whose deferred reads were compacted. */
  tolerates(error: unknown): boolean {
    return errors.timeout.is(error) || (error instanceof RpcError && error.code === Code.alreadyExists);
  }

  watch(listener: WatchListener): WatchConnection {
    const replica = this.#replica();
    const onFailure = this.#observeCall(replica, WatchService.watch.path);
    const connection = replica.endpoint.watch({
      response: (response) => listener.response(response),
      ended: (error) => {
        onFailure(error);
        listener.ended();
      },
    });
    return { ...connection, skipsNoRevision: replica === this.#leader };
  }

  observe(listener: (event: Event) => void): void {
    this.#leader.endpoint.services.watch.subscribe(
      { ...EVERYTHING, startRevision: 0 },
      {
        event: (_, event) => listener(Event.decode(Event.encode(toWireEvent(event, false)))),
        compacted: (revision) => this.failed('leader', `compaction ${revision} has cancelled a watch that kept up`),
      },
    );
  }

  /** Starts an action unless it is in progress. Different actions overlap. Returns the machine's name if it has started. */
  begin(action: Action): string | undefined {
    const isRestart = action === 'crash' || action === 'restart';
    const replica = isRestart || action === 'snapshot' || action === 'hash' ? this.#follower : this.#replica();
    if (replica === undefined || this.runningActions.includes(action)) return undefined;
    const owner = isRestart ? this.#leader : replica;
    if (isRestart) this.#follower = undefined;
    this.#running.set(action, owner);
    replica.host.post(async () => {
      try {
        if (replica.group.isRunning) await this.#actions[action](replica);
      } catch (error) {
        if (owner.group.isRunning) this.failed(`${action} of the ${replica.host.name}`, error);
      }
      if (this.#running.get(action) === owner) this.#running.delete(action);
    });
    return replica.host.name;
  }

  readonly #actions: Record<Action, (replica: Replica) => Promise<unknown>> = {
    crash: (follower) => {
      follower.disconnect();
      return this.#reboot(follower.host);
    },
    restart: async (follower) => {
      await follower.shutDown();
      await this.#reboot(follower.host);
    },
    snapshot: (follower) =>
      follower.installSnapshot(this.#leader, this.#dice.scale(0, 200)).finally(() => this.#noteLag(follower)),
    upgrade: async () => this.#raiseVersion(NEWEST_CLUSTER_VERSION),
    defragment: ({ store }) => store.erase(),
    confChange: async () => this.#log.appendConfChange(),
    hash: (follower) => this.#compareHashes(follower),
    check: (replica) => this.#check(replica),
  };

  /** The machine may crash again while it recovers. */
  async #reboot(host: Host): Promise<void> {
    const [world, dice] = [this.#world, this.#dice];
    while (this.#follower === undefined) {
      await sleep(world, 0);
      this.#log.replicas.delete(FOLLOWER);
      host.crash(dice.chance(0.5));
      const started = this.#start(FOLLOWER, host);
      const interrupted = dice.chance(0.3) ? [sleep(world, dice.scale(1, 100)).then(() => undefined)] : [];
      this.#follower = await Promise.race([started, ...interrupted]);
    }
  }

  async #compareHashes(follower: Replica): Promise<void> {
    const revision = Math.min(this.#leader.store.revision, follower.store.revision);
    const hashOf = async ({ host, store }: Replica): Promise<HashResult | undefined> => {
      await host.enter();
      return store.hashKv(revision).catch((error) => (errors.compacted.is(error) ? undefined : Promise.reject(error)));
    };
    const [a, b] = await Promise.all([this.#leader, follower].map(hashOf));
    if (a?.compactRevision === b?.compactRevision && a?.hash !== b?.hash)
      this.failed('replicas', `their hashes of revision ${revision} differ`);
  }

  async #check({ host, store, group }: Replica): Promise<StoreReport> {
    const report = await checkStore(store);
    if (group.isRunning) for (const problem of report.problems) this.failed(host.name, problem);
    return report;
  }

  /** Waits for the actions and the background work, and then checks both replicas and compares them. */
  async finish(): Promise<void> {
    while (this.runningActions.length > 0) await sleep(this.#world, 100);
    const check = async (replica: Replica): Promise<StoreReport> => {
      await replica.host.enter();
      await replica.group.readIndex();
      await replica.store.backgroundWork();
      await (await replica.store.frozen()).close();
      await replica.host.enter();
      return this.#check(replica);
    };
    const follower = this.#follower as Replica;
    const reports = await Promise.all([check(this.#leader), check(follower)]);
    for (const problem of differences(...reports)) this.failed('replicas', problem);
    await this.#compareHashes(follower);
  }
}
