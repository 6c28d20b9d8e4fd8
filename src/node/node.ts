// The one place that wires a node: stores, groups, services, front.

import { FIRST_PARTITION, SYSTEM_GROUP } from '../../proto/slots.js';
import { Auth } from '../auth/auth.js';
import { addressOf, minTtlSeconds, type NodeConfig } from '../config.js';
import { type DataDirectory, openDataDirectory } from '../data-directory/data-directory.js';
import { foundersOf, type Identity } from '../data-directory/member-identity.js';
import { DivergenceChecker } from '../divergence/checker.js';
import { followCorruptAlarm } from '../divergence/quarantine.js';
import { ConfigError, REMOVED, RemovedError } from '../errors.js';
import { startCompaction } from '../kv/compaction.js';
import { retainAnswers } from '../kv/idempotency-retention.js';
import type { NodeServices } from '../kv/node-services.js';
import { createKeyMover } from '../lease/key-mover.js';
import { createLessor } from '../lease/lessor.js';
import { limits } from '../limits.js';
import { MultiRaft } from '../multiraft/host.js';
import { LogVersion } from '../multiraft/log-version.js';
import { findUnsupportingMember } from '../multiraft/log-version-check.js';
import type { Group } from '../multiraft/replica/group.js';
import { openGroup } from '../multiraft/replica/open.js';
import { firstTable } from '../mvcc/tables/routing-record.js';
import { createMetrics } from '../observability/metrics.js';
import { publishSelf } from '../placement/members/join.js';
import { hasCaughtUp, votesWhereNeeded, waitUntilVoting } from '../placement/members/joining.js';
import { Membership } from '../placement/members/membership.js';
import type { MembershipWatcher } from '../placement/members/membership-watcher.js';
import { followRules, RuleChanges } from '../placement/migration/rule-changes.js';
import { Placement } from '../placement/placement.js';
import { failuresTolerated } from '../placement/replicas/failure-tolerance.js';
import { createRouter, Rerouting } from '../placement/routing/router.js';
import { agreeOnRules, parseRules } from '../placement/routing/routing-rules.js';
import { RoutingView } from '../placement/routing/routing-view.js';
import { Growth } from '../placement/splits/growth.js';
import type { Runtime } from '../runtime/ports.js';
import { Revisions, Sequencer } from '../sequencer/sequencer.js';
import { Health } from '../server/health.js';
import { type Doors, type Server, startServer } from '../server/server.js';
import { Transactions } from '../txn/coordinator.js';
import { minorOf, reportedBy } from '../version.js';
import { createWatchHub } from '../watch/hub.js';
import { watchMembership } from './cluster-membership.js';

export type { NodeConfig } from '../config.js';

/** How long calls in flight may go on after a stop was asked for. */
const STOP_GRACE_MS = 1_000;
/** How long a member that was removed goes on (etcd's figure). */
const REMOVED_GRACE_MS = 1_000;

export interface NodeDeps extends Doors {
  /** `process_*` metrics: not wanted where many nodes share a process. Default true. */
  readonly processMetrics?: boolean;
}

export interface Node {
  readonly services: NodeServices;
  /** Resolves when the node has joined its cluster and serves clients; rejects when it stopped before. */
  readonly ready: Promise<void>;
  /** Resolves when the node has stopped: undefined after `stop`, else why it could not go on. */
  readonly stopped: Promise<Error | undefined>;
  /** `host:port` of the client port; empty until ready. */
  readonly clientAddresses: readonly string[];
  /** Hands leadership over, lets calls in flight finish, closes everything. Idempotent. */
  stop(): Promise<void>;
}

/**
 * Starts a node. Rejects with ConfigError or CorruptionError, having changed nothing, when it can
 * not start: wrong configuration, a data directory in use or damaged, a port in use.
 */
export async function startNode(config: NodeConfig, runtime: Runtime, deps: NodeDeps): Promise<Node> {
  const node = new RunningNode(config, await openDataDirectory(config, runtime), deps);
  // Whoever waits for a write that has failed waits for ever.
  const failed = node.stopped.then((reason) => Promise.reject(reason));
  try {
    await Promise.race([node.start(), failed]);
  } catch (error) {
    await node.stop();
    throw error;
  }
  return node;
}

/** Groups with the same number are first led by the same voter. */
const candidacyNumber = (group: number, grows: boolean, { gatherLeaders }: NodeConfig): number => {
  // Whoever leads the only partition in use leads the system group, too: clients and members ask one node.
  if (grows) return Math.max(group, FIRST_PARTITION);
  // S6
  return gatherLeaders === false ? group : FIRST_PARTITION;
};

class RunningNode implements Node {
  readonly ready: Promise<void>;
  readonly stopped: Promise<Error | undefined>;
  readonly #config: NodeConfig;
  readonly #runtime: Runtime;
  readonly #deps: NodeDeps;
  readonly #data: DataDirectory;
  readonly #identity: Identity;
  readonly #host: MultiRaft;
  /** What has timers or streams, in the order in which it was made. */
  readonly #parts: { close(): void }[] = [];
  #services: NodeServices | undefined;
  #membership: Membership | undefined;
  #watcher: MembershipWatcher | undefined;
  #server: Server | undefined;
  #clientAddresses: readonly string[] = [];
  #stopping: Promise<void> | undefined;
  #serves!: () => void;
  #servesNot!: (reason: Error) => void;
  #hasStopped!: (reason: Error | undefined) => void;

  constructor(config: NodeConfig, data: DataDirectory, deps: NodeDeps) {
    const { runtime, identity, stores } = data;
    this.#config = config;
    this.#runtime = runtime;
    this.#deps = deps;
    this.#identity = identity;
    this.#data = data;
    this.ready = new Promise((resolve, reject) => {
      this.#serves = resolve;
      this.#servesNot = reject;
    });
    this.ready.catch(() => {});
    this.stopped = new Promise((resolve) => {
      this.#hasStopped = resolve;
    });
    for (const store of [stores.log, stores.state]) store.onFailure((error) => this.#failed(error));
    this.#host = new MultiRaft({
      self: identity.memberId,
      clusterId: identity.clusterId,
      partitions: identity.partitions,
      grows: identity.grows,
      runtime,
      config,
      onFailure: (error) => this.#failed(error),
      onQuery: (query) => this.#watcher?.answer(query) ?? { refused: 'this member is starting: ask again' },
      onRemoved: () => this.#watcher?.wasRemoved(),
    });
  }

  get services(): NodeServices {
    if (this.#services === undefined) throw new Error('the node has not started');
    return this.#services;
  }

  get clientAddresses(): readonly string[] {
    return this.#clientAddresses;
  }

  async start(): Promise<void> {
    const { partitions } = this.#identity;
    const revisions = partitions > 1 ? new Revisions(this.#host.seen, this.#runtime.timers) : undefined;
    const groups: Group[] = [];
    for (let id = FIRST_PARTITION; id <= partitions; id++) groups.push(await this.#openGroup(id, revisions));
    const system = revisions === undefined ? (groups[0] as Group) : await this.#openGroup(SYSTEM_GROUP, undefined);
    revisions?.connect(system);
    this.#services = this.#createServices(groups, system, revisions);
    const health = new Health(this.#services, false);
    const checks = new DivergenceChecker(this.#host, this.#services.router, this.#config);
    this.#parts.push(checks);
    followCorruptAlarm(this.#host, system, () => health.quarantined());
    const watcher = this.#watchMembership(system);
    await this.#host.start(this.#config.listenPeerUrls.map(addressOf), watcher.peers());
    watcher.start();
    await this.#listen(this.#services, health, checks);
    this.#join(system, this.#services, health, checks).catch((error) => {
      // A stop interrupts the join and tells `ready` by itself.
      if (this.#stopping === undefined) this.#failed(error);
    });
  }

  /** `revisions`: where those of its writes come from; undefined: from itself. */
  #openGroup(id: number, revisions: Revisions | undefined): Promise<Group> {
    const { partitions, grows } = this.#identity;
    const founders = foundersOf(this.#identity);
    return openGroup({
      id,
      // In a cluster that grows, the other groups are created when they get keys.
      voters: grows && id > FIRST_PARTITION ? [] : founders.map((m) => m.ID),
      members: revisions === undefined ? founders : undefined,
      config: this.#config,
      ...this.#data.stores,
      host: this.#host,
      routing: firstTable([], grows),
      sequenced: partitions > 1,
      askRevisions: revisions && ((count) => revisions.take(count)),
      candidacyNumber: candidacyNumber(id, grows, this.#config),
      belongingBy: (table) => new RoutingView(partitions, table).belongingTo(id),
    });
  }

  #createServices(groups: readonly Group[], system: Group, revisions: Revisions | undefined): NodeServices {
    const { clusterId, memberId: self } = this.#identity;
    const config = this.#config;
    const runtime = this.#runtime;
    const host = this.#host;
    const fail = (error: unknown): void => host.fail(error);
    const part = <T extends { close(): void }>(made: T): T => {
      this.#parts.push(made);
      return made;
    };
    if (revisions !== undefined) new Sequencer({ system, seen: host.seen, fail });
    const router = createRouter(groups, system, host.seen);
    revisions?.follow(router);
    for (const group of groups) followRules(group, groups.length);
    const watch = part(
      createWatchHub({
        router,
        runtime,
        known: revisions && (() => revisions.known),
        progressIntervalMs: config.watchProgressIntervalMs,
      }),
    );
    const transactions = revisions && part(new Transactions({ groups, system, router, revisions, runtime }));
    const lessor = part(
      createLessor({ router, runtime, minTtlSeconds: minTtlSeconds(config), transactions, revisions }),
    );
    const understands = (id: bigint, version: number): boolean => (host.peer(id)?.logVersion ?? 0) >= version;
    const auth = part(
      new Auth({
        system,
        partitions: { groups, exists: (partition): boolean => placement.existing.has(partition) },
        self,
        clusterId,
        config,
        runtime,
        understands: (id) => understands(id, LogVersion.users),
      }),
    );
    // From then on nobody is talked to who would stop at such entries, or overlook what they say.
    const requireVersion = (): void => {
      const { users, routing, limits: callLimits } = system.store;
      if (users.revision > 1) host.transport.logVersionMin = LogVersion.users;
      if (routing.table.hasMoved) host.transport.logVersionMin = LogVersion.movingKeys;
      if (callLimits.revision > 0) host.transport.logVersionMin = LogVersion.limits;
      if (routing.table.holdersKnown) host.transport.logVersionMin = LogVersion.holders;
    };
    system.store.users.onChange(requireVersion);
    system.store.routing.onChange(requireVersion);
    system.store.limits.onChange(requireVersion);
    requireVersion();
    const allKnow = (version: number): boolean =>
      findUnsupportingMember(system, self, (id) => understands(id, version)) === undefined;
    const isPossible = (): boolean => allKnow(LogVersion.movingKeys);
    // H8: a member that was added a moment ago has no known version yet. A table without holders would name groups that do not exist.
    const supportsHolders = (): boolean => system.store.memberTable.incarnation !== 0n || allKnow(LogVersion.holders);
    const mover = transactions && createKeyMover({ transactions, lessor, isPossible, supportsHolders });
    const isConnected = (id: bigint): boolean => host.peer(id)?.up === true;
    const { grows } = this.#identity;
    const placement = part(
      new Placement({
        groups,
        system,
        owners: () => router.routes.view.owners,
        self,
        runtime,
        intervalMs: config.heartbeatMs,
        fail,
        grows,
        replicationFactor: config.replicationFactor,
        replaceAfterMs: config.replaceAfterMs ?? limits.replaceAfterMsDefault,
        isConnected,
      }),
    );
    const { creator } = placement;
    part(new RuleChanges({ groups, system, runtime, mover, creator }));
    if (grows && config.autoSplit !== false && creator !== undefined)
      part(new Growth({ router, creator, self, runtime, isConnected }));
    const membership = new Membership({
      system,
      self,
      runtime,
      strict: config.strictReconfigCheck ?? true,
      learnersMax: config.learnersMax ?? limits.learnersMax,
      connectedSinceMs: (id) => {
        const peer = host.peer(id);
        return peer?.up === true ? peer.upSinceMs : undefined;
      },
      hasCaughtUp: (id) => hasCaughtUp(router, placement.operations, id),
      votes: (id) => votesWhereNeeded(router, id),
      kick: () => placement.kick(),
    });
    this.#membership = membership;
    return {
      clusterId,
      memberId: self,
      config,
      runtime,
      router,
      rerouting: new Rerouting(router, runtime),
      revisions,
      transactions,
      watch,
      lessor,
      auth,
      understands: (id) => understands(id, LogVersion.limits),
      membership,
      placement: placement.operations,
      hasGroup: (partition) => placement.existing.has(partition),
      failuresTolerated: () => failuresTolerated(router, (id) => id === self || isConnected(id)),
      diskBytes: () => this.#data.usedBytes(),
    };
  }

  /** From here on the node talks to whom the member table names. */
  #watchMembership(system: Group): MembershipWatcher {
    const host = this.#host;
    const watcher = watchMembership({
      config: this.#config,
      runtime: this.#runtime,
      identity: this.#identity,
      host,
      system,
      onLeaving: () => {
        // Nobody hands groups back to it that are taken from it.
        host.leave();
        // Clients go to others: what they have asked for is done first, while this member still takes part.
        void this.#server?.clients.close(limits.requestTimeoutMs);
      },
      onRemoved: () => this.#removed(),
    });
    this.#watcher = watcher;
    this.#parts.push(watcher);
    return watcher;
  }

  /** Its removal is decided. It goes on for a moment: others may still have to hear of that from it. */
  #removed(): void {
    this.#runtime.logger.warn({}, REMOVED);
    this.#membership?.wasRemoved();
    const error = new RemovedError(this.#identity.memberId.toString(16), this.#config.dataDir);
    this.#runtime.timers.after(REMOVED_GRACE_MS, () => this.#host.fail(error));
  }

  /** Opens the client and metrics listeners, so that probes and scrapes work while the member waits for a quorum. */
  async #listen(services: NodeServices, health: Health, checks: DivergenceChecker): Promise<void> {
    const metrics = createMetrics(services, {
      health,
      checks,
      groups: [...this.#host.groups],
      transport: this.#host.transport,
      log: this.#data.stores.log,
      ticks: this.#host,
      process: this.#deps.processMetrics ?? true,
      auditFile: this.#deps.auditFile,
      encryption: this.#data.keys,
    });
    this.#server = await startServer(services, metrics, this.#deps, health);
    // A stop that came meanwhile has found no server.
    if (this.#stopping !== undefined) await this.#server.close(0);
  }

  /** Serves clients once the node knows a leader and has told the cluster its name and client URLs. */
  async #join(system: Group, services: NodeServices, health: Health, checks: DivergenceChecker): Promise<void> {
    const { clusterId, memberId, foundsRules: founds } = this.#identity;
    const { name, routingRules, advertiseClientUrls } = this.#config;
    const runtime = this.#runtime;
    const isNewCluster = (): boolean => this.#host.transport.admission?.lineage.legacy === false;
    await publishSelf(system, memberId, this.#config, runtime, isNewCluster);
    await waitUntilVoting(services.router, memberId, runtime, () => this.#stopping !== undefined);
    if (routingRules !== undefined)
      await agreeOnRules({ system, given: parseRules(routingRules.join()), founds, runtime });
    // A partition that no leader can be found for is no reason not to serve the others: one attempt.
    const awaited = new Set([system, ...services.router.inUse]);
    const isAwaited = (group: Group): boolean => awaited.has(group);
    const groups = [...this.#host.groups];
    await Promise.all(groups.filter(isAwaited).map((group) => group.readIndex().catch(() => 0)));
    await checks.start();
    if (this.#stopping !== undefined || this.#server === undefined) return;
    health.joined();
    this.#clientAddresses = this.#server.clients.addresses;
    this.#parts.push(startCompaction(services), retainAnswers(services.router, runtime));
    // Scripts wait for etcd's lines, and connect then.
    const published = `published {Name:${name} ClientURLs:[${advertiseClientUrls.join(' ')}]} to cluster`;
    const { logger } = runtime;
    logger.info({ name, 'cluster-id': clusterId.toString(16) }, published);
    logger.info({ 'cluster-version': minorOf(reportedBy(this.#config)) }, 'enabled capabilities for version');
    const { addresses, connectionsMax } = this.#server.clients;
    logger.info({ addresses, connectionsMax }, 'ready to serve client requests');
    this.#serves();
  }

  #failed(error: Error): void {
    const { logger } = this.#runtime;
    if (error instanceof ConfigError || error instanceof RemovedError)
      logger.error({ error: error.message }, 'the node stops: it can not run as it is set up');
    else logger.error({ error: error.message, stack: error.stack }, 'the node stops: it can not go on safely');
    this.#servesNot(error);
    this.#stopping ??= this.#shutDown(error);
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#shutDown(undefined);
    return this.#stopping;
  }

  async #shutDown(reason: Error | undefined): Promise<void> {
    if (reason === undefined) await this.#host.handOver();
    this.#servesNot(new Error('the node was stopped'));
    await this.#server?.close(reason === undefined ? STOP_GRACE_MS : 0);
    for (const part of this.#parts.reverse()) part.close();
    const quiet = (error: unknown): void => {
      if (reason === undefined) this.#runtime.logger.warn({ error: String(error) }, 'closing');
    };
    await this.#host.close().catch(quiet);
    await this.#data.close(quiet);
    this.#hasStopped(reason);
  }
}
