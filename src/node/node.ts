// Wires a node together, and starts and stops it: data directory, Raft groups, services and listeners.

import type { MemberAnswerInit, MemberQuery, PeerLineage } from '../../proto/gen/peer.js';
import { FIRST_PARTITION, SYSTEM_GROUP } from '../../proto/slots.js';
import { requireAuthentication } from '../auth/initial-root.js';
import { MemberBackup, type MemberBackupSettings } from '../backup/continuous/member-backup.js';
import { forceIfRequested } from '../backup/offline/force-new-cluster.js';
import { applyPasswordReset } from '../backup/offline/password-reset.js';
import { skipAtFirstStart } from '../backup/restoring/first-skip.js';
import type { StandbySource } from '../backup/standby/follower.js';
import { followPromotions } from '../backup/standby/roles.js';
import { Standby } from '../backup/standby/standby.js';
import { addressOf, type NodeConfig } from '../config.js';
import type { DataDirectory } from '../data-directory/data-directory.js';
import { IdentityFile } from '../data-directory/identity-file.js';
import { formatOf, foundersOf, type Identity } from '../data-directory/member-identity.js';
import { DivergenceChecker } from '../divergence/checker.js';
import { followCorruptAlarm } from '../divergence/quarantine.js';
import { isFailedRead } from '../errors/failed-reads.js';
import { MisledError, REOPENS_MISLED } from '../errors/repair-errors.js';
import { UPGRADING } from '../errors/waiting-reasons.js';
import { ConfigError, REMOVED, RemovedError } from '../errors.js';
import { startCompaction } from '../kv/compaction.js';
import { startIdempotencyExpiry } from '../kv/idempotency-retention.js';
import type { NodeServices } from '../kv/node-services.js';
import { limits } from '../limits.js';
import type { MembershipManager } from '../membership/automatic/manager.js';
import { publishSelf } from '../membership/join.js';
import { waitUntilVoting } from '../membership/joining.js';
import type { Membership } from '../membership/membership.js';
import type { MembershipWatcher } from '../membership/membership-watcher.js';
import { openMigratedDirectory } from '../migrations/migrated-directory.js';
import { MultiRaft } from '../multiraft/host.js';
import type { Group } from '../multiraft/replica/group.js';
import { openGroup } from '../multiraft/replica/open.js';
import { firstTable } from '../mvcc/tables/routing-record.js';
import { Diagnostics } from '../observability/diagnostics/diagnostics.js';
import type { Machine } from '../observability/metrics/figures.js';
import { PeerProbes } from '../observability/metrics/peer-probes.js';
import { createMetrics } from '../observability/metrics.js';
import { observeRequests, type RequestObservation } from '../observability/requests/observe-requests.js';
import { ClusterUsage } from '../observability/usage/cluster-usage.js';
import { checkRegion, publishRegion } from '../placement/regions/member-region.js';
import { agreeOnRules, parseRules } from '../placement/routing/routing-rules.js';
import { RoutingView } from '../placement/routing/routing-view.js';
import type { Link, ProcessInspector, Runtime } from '../runtime/ports.js';
import { Revisions } from '../sequencer/sequencer.js';
import { Health } from '../server/health.js';
import { type ListenerDeps, type Server, startServer } from '../server/server.js';
import { DiskMonitor, ReopenError } from '../storage/disk-monitor.js';
import { LogBudget } from '../storage/log-budget.js';
import { minorOf, reportedBy } from '../version.js';
import { checkedRuntime } from './checked-runtime.js';
import { watchMembership } from './cluster-membership.js';
import { createServices } from './create-services.js';
import { PeerLogin } from './peer-login.js';
import { type Node, startReopening } from './reopening-node.js';
import { RepairSource } from './repair/repair-source.js';
import { RepairWatcher } from './repair/repair-watcher.js';
import { needsRepair, StateRepair } from './repair/state-repair.js';
import { whileServingProbes } from './waiting-listeners.js';

export type { NodeConfig } from '../config.js';
export type { Node } from './reopening-node.js';

/** How long RPCs in flight may continue during a graceful stop. */
const STOP_GRACE_MS = 1_000;
/** How long a removed member keeps running, as in etcd. */
const REMOVED_GRACE_MS = 1_000;

export interface NodeDeps extends ListenerDeps, RequestObservation {
  /** Whether to export `process_*` metrics. Disable it if several nodes share a process. Default true. */
  readonly processMetrics?: boolean;
  /**
   * Enables the metrics of disk space and certificate expiry, and the probes of peers. Simulated members have none.
   * @internal
   */
  readonly machine?: Machine;
  /** Enables CPU profiles, and the periodic samples of the Diagnostics service. @internal */
  readonly inspector?: ProcessInspector;
  /** Makes the member take part in a continuous backup. @internal */
  readonly backup?: MemberBackupSettings | undefined;
  /** Makes a new or restored cluster a standby of this source. It has no effect after promotion. @internal */
  readonly standbyOf?: StandbySource | undefined;
  /** Reaches the other cluster of a failover at the client URLs that it has advertised. @internal */
  readonly counterpartAt?: ((urls: readonly string[]) => StandbySource) | undefined;
  /** Enables authentication before the member serves clients. A missing user root is created with this password. */
  readonly rootPassword?: string | undefined;
  /** Ends a repair or a conversion that delays the start, which then rejects with the signal's reason. @internal */
  readonly signal?: AbortSignal;
  /** @internal */
  readonly joinHooks?: JoinHooks;
}

/** What automatic membership adds to a node. `runMember` provides it. */
export interface JoinHooks {
  /** Whether the member can join again after its removal, which is then no error. */
  readonly rejoins: boolean;
  /** The current join tokens. */
  readonly tokens: () => readonly string[];
  /** Founds or joins a cluster. Called if the data directory is empty. */
  firstIdentity(): Promise<Identity>;
  /** Called under the lock of the data directory, once the identity is durable. */
  identified(identity: Identity): Promise<void>;
  manage(services: NodeServices, host: MultiRaft, identity: Identity): MembershipManager;
}

/**
 * Starts a node. Rejects with ConfigError or CorruptionError, without changing any data, if the configuration is
 * invalid, the data directory is locked or damaged beyond a repair from peers, or a port is in use. Rejects with TypeError
 * if the runtime is incomplete. With data of a cluster version that is too old to be served, it resolves only once a quorum
 * of the members has been started.
 */
export async function startNode(config: NodeConfig, given: Runtime, deps: NodeDeps): Promise<Node> {
  checkRegion(config.region);
  const runtime = checkedRuntime(given);
  const repair = new StateRepair(config, runtime, joinTokensOf(deps));
  return startReopening(config, runtime, { ...deps, repair }, (each) => openNode(each, runtime, deps, repair));
}

async function openNode(config: NodeConfig, runtime: Runtime, deps: NodeDeps, repair: StateRepair): Promise<Node> {
  const { joinHooks, createFront, signal } = deps;
  const data = await openMigratedDirectory(runtime, {
    config,
    signal,
    firstIdentity: joinHooks && (() => joinHooks.firstIdentity()),
    async prepare(identity, closed) {
      await joinHooks?.identified(identity);
      return forceIfRequested(config, config.forceNewCluster === true, identity, closed);
    },
    whileServingProbes: (work) => whileServingProbes(config, { createFront, logger: runtime.logger }, UPGRADING, work),
  });
  const node = new RunningNode(config, data, deps);
  // A failed disk write never settles, so `start` alone could hang. Race it against the node's failure.
  const failed = node.stopped.then((reason) => Promise.reject(reason));
  try {
    await Promise.race([node.start(repair), failed]);
  } catch (error) {
    await node.stop();
    // The start may have failed only because the node had closed its stores.
    throw (await node.stopped) ?? error;
  }
  return node;
}

const joinTokensOf = ({ joinHooks }: NodeDeps): JoinHooks['tokens'] => joinHooks?.tokens ?? (() => []);

/** Selects a group's initial leader: groups with the same number are first led by the same voter. */
const candidacyNumber = (group: number, grows: boolean, { gatherLeaders }: NodeConfig): number => {
  // The system group starts with the same leader as the first partition, so that requests involve only one node.
  if (grows) return Math.max(group, FIRST_PARTITION);
  // Unless `gatherLeaders` is false, all groups start with the same node as their leader (S6).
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
  readonly #identityFile: IdentityFile;
  readonly #host: MultiRaft;
  readonly #disk: DiskMonitor;
  /** Components with timers or streams, in order of creation. They are closed in reverse order. */
  readonly #components: { close(): void }[] = [];
  #services: NodeServices | undefined;
  #membership: Membership | undefined;
  #watcher: MembershipWatcher | undefined;
  #manager: MembershipManager | undefined;
  #repairSource: RepairSource | undefined;
  #standby: Standby | undefined;
  #server: Server | undefined;
  #diagnostics: Diagnostics | undefined;
  #backup: MemberBackup | undefined;
  #clientAddresses: readonly string[] = [];
  #stopping: Promise<void> | undefined;
  readonly #ready = Promise.withResolvers<void>();
  readonly #stopped = Promise.withResolvers<Error | undefined>();

  constructor(config: NodeConfig, data: DataDirectory, deps: NodeDeps) {
    const { runtime, identity, stores } = data;
    this.#config = config;
    this.#runtime = runtime;
    this.#deps = deps;
    this.#identity = identity;
    this.#identityFile = new IdentityFile(config, runtime, identity);
    this.#data = data;
    this.ready = this.#ready.promise;
    this.ready.catch(() => {});
    this.stopped = this.#stopped.promise;
    const onReopen = (reason: Error): void => this.#host.fail(reason);
    const disk = new DiskMonitor({ stores, reserve: data.reserve, config, logger: runtime.logger, onReopen });
    this.#disk = disk;
    stores.log.onFailure((error) => disk.hold(error) ?? this.#failed(error));
    stores.state.holdFailedWrites((error) => disk.hold(error));
    stores.state.onFailure((error) => this.#failed(error));
    this.#host = new MultiRaft({
      self: identity.memberId,
      clusterId: identity.clusterId,
      partitions: identity.partitions,
      grows: identity.grows,
      runtime,
      config,
      disk,
      logBudget: new LogBudget(stores.log, data.reserve, config.catchUpEntries),
      tracer: deps.tracer,
      onFailure: (error) => this.#failed(error),
      onQuery: (query, link, lineage) => this.#respond(query, link, lineage),
      onRemoved: (by) => this.#watcher?.toldRemoved(by),
    });
  }

  #respond(query: MemberQuery, link: Link, lineage: PeerLineage | undefined): MemberAnswerInit | undefined {
    const [watcher, source] = [this.#watcher, this.#repairSource];
    if (watcher === undefined || source === undefined) return { refused: 'this member is starting; retry' };
    if (query.repair?.copies) return void source.send(query, link);
    const joinAnswer = query.join && this.#manager?.respond(query.join);
    if (joinAnswer !== undefined) return joinAnswer;
    watcher.contacted(query, lineage);
    const dataFormat = query.clusterId === this.#identity.clusterId ? formatOf(this.#identityFile.durable) : 0;
    return { ...watcher.answer(query), offers: source.offers(query), dataFormat };
  }

  get services(): NodeServices {
    if (this.#services === undefined) throw new Error('the node has not started');
    return this.#services;
  }

  get clientAddresses(): readonly string[] {
    return this.#clientAddresses;
  }

  async start(repair: StateRepair): Promise<void> {
    const { partitions } = this.#identity;
    const { clock, timers } = this.#runtime;
    const revisions = partitions > 1 ? new Revisions(this.#host.seen, timers, () => clock.monotonicMs()) : undefined;
    const groups: Group[] = [];
    for (let id = FIRST_PARTITION; id <= partitions; id++) groups.push(await this.#openGroup(id, revisions));
    const system = revisions === undefined ? (groups[0] as Group) : await this.#openGroup(SYSTEM_GROUP, undefined);
    revisions?.connect(system);
    // Damage that was found meanwhile has closed the node, so nothing would close what follows.
    if (this.#stopping !== undefined) throw await this.stopped;
    const parts = {
      config: this.#config,
      data: this.#data,
      identityFile: this.#identityFile,
      host: this.#host,
      system,
    };
    const { services, membership } = createServices({
      ...parts,
      groups,
      revisions,
      hasSource: this.#deps.standbyOf !== undefined,
      register: (component) => {
        this.#components.push(component);
        return component;
      },
    });
    this.#services = services;
    this.#membership = membership;
    const { backup } = this.#deps;
    this.#backup = backup && new MemberBackup(services, backup, (id) => this.#host.peer(id)?.up === true);
    const health = new Health(this.#services, false);
    const checks = new DivergenceChecker(this.#host, this.#services.router, this.#config);
    this.#components.push(checks);
    this.#standby = new Standby(services, this.#deps);
    this.#components.push(this.#standby);
    followPromotions(services);
    followCorruptAlarm(this.#host, system, () => health.quarantined());
    this.#repairSource = new RepairSource(this.#host, system, this.#identity.clusterId);
    this.#components.push(this.#repairSource, new RepairWatcher({ ...parts, jobs: services.jobs, repair }));
    const watcher = this.#watchMembership(system);
    this.#guardPeerPort(system, watcher, this.#repairSource);
    this.#manager = this.#deps.joinHooks?.manage(services, this.#host, this.#identity);
    if (this.#manager !== undefined) this.#components.push(this.#manager);
    this.#disk.start();
    await this.#host.start(this.#config.listenPeerUrls.map(addressOf), watcher.peers());
    if (this.#stopping !== undefined) throw await this.stopped;
    watcher.start();
    await this.#listen(this.#services, health, checks);
    this.#join(system, this.#services, health, checks).catch((error) => {
      // A stop interrupts the join and rejects `ready` itself, so that error is not a failure.
      if (this.#stopping === undefined) this.#failed(error);
    });
  }

  /** `revisions` assigns the revisions of the group's writes. If it is undefined, the group assigns them itself. */
  #openGroup(id: number, revisions: Revisions | undefined): Promise<Group> {
    const { partitions, grows } = this.#identity;
    const founders = foundersOf(this.#identity);
    return openGroup({
      id,
      // With automatic partitioning, the other groups are created only when they receive keys.
      voters: grows && id > FIRST_PARTITION ? [] : founders.map((m) => m.ID),
      members: revisions === undefined ? founders : undefined,
      config: this.#config,
      ...this.#data.stores,
      host: this.#host,
      routing: firstTable([], grows),
      sequenced: partitions > 1,
      requestRevisions: revisions && ((count, traces) => revisions.take(count, traces)),
      candidacyNumber: candidacyNumber(id, grows, this.#config),
      keyOwnershipOf: (table) => new RoutingView(partitions, table).belongingTo(id),
    });
  }

  /** Creates the watcher that keeps the node's peers in sync with the member table. */
  #watchMembership(system: Group): MembershipWatcher {
    const host = this.#host;
    const watcher = watchMembership({
      config: this.#config,
      runtime: this.#runtime,
      identity: this.#identity,
      identityFile: this.#identityFile,
      host,
      system,
      onLeaving: () => {
        // Prevent other members from transferring leaderships back to this one.
        host.leave();
        // Send clients to other members. Their requests in flight finish first, while this member is still in its groups.
        void this.#server?.clients.close(limits.requestTimeoutMs);
      },
      onRemoved: () => this.#removed(),
    });
    this.#watcher = watcher;
    this.#components.push(watcher);
    return watcher;
  }

  /** Makes the peer port demand proofs while the cluster has a login. */
  #guardPeerPort(system: Group, watcher: MembershipWatcher, repairSource: RepairSource): void {
    const { transport } = this.#host;
    const login = new PeerLogin({
      system,
      runtime: this.#runtime,
      isRequired: this.#deps.rootPassword !== undefined,
      isSoleVoter: () => transport.admission?.place?.isSoleVoter === true,
      joinTokens: joinTokensOf(this.#deps),
      onProofNeeded: () => {
        watcher.distrustLearnedAddresses();
        repairSource.endTransfers();
        transport.dropUnproven();
      },
    });
    this.#components.push(login);
    transport.guardBy(login);
  }

  /**
   * Called when this member's removal is committed. The member keeps running briefly, because peers may still need to
   * learn of the commit from it.
   */
  #removed(): void {
    this.#runtime.logger.warn({}, REMOVED);
    this.#membership?.wasRemoved();
    const error = new RemovedError(this.#identity.memberId.toString(16), this.#config.dataDir);
    this.#runtime.timers.after(REMOVED_GRACE_MS, () => this.#host.fail(error));
  }

  /** Opens the client and metrics listeners, so that probes and scrapes work while the member waits for a quorum. */
  async #listen(services: NodeServices, health: Health, checks: DivergenceChecker): Promise<void> {
    const { machine } = this.#deps;
    const probes = machine && new PeerProbes(this.#host.transport.peers, this.#runtime);
    if (probes !== undefined) this.#components.push(probes);
    const requests = observeRequests(this.#runtime, this.#host.groups, this.#deps);
    const metrics = createMetrics(services, {
      slowRequests: requests.slow,
      tracer: this.#deps.tracer,
      machine,
      probed: probes?.figures,
      health,
      checks,
      repairs: this.#data.repairs,
      backup: this.#backup?.stats,
      standby: this.#standby,
      groups: [...this.#host.groups],
      transport: this.#host.transport,
      log: this.#data.stores.log,
      state: this.#data.stores.state,
      ticks: this.#host,
      process: this.#deps.processMetrics ?? true,
      auditFile: this.#deps.auditFile,
      encryption: this.#data.keys,
    });
    const usage = new ClusterUsage(services);
    this.#components.push(usage);
    const diagnostics = new Diagnostics(services, {
      figures: metrics.figures,
      metricsText: () => metrics.text(),
      usage,
      slowRequests: requests.slow,
      log: this.#data.stores.log,
      backup: this.#backup && { stats: this.#backup.stats, schedule: this.#deps.backup, keys: this.#backup.repository },
      repairs: { ...this.#data.repairs, oldStatePath: this.#data.damagedState },
      inspector: this.#deps.inspector,
      standby: this.#standby,
    });
    this.#components.push(diagnostics);
    this.#diagnostics = diagnostics;
    const requestObservers = [...requests.observers, diagnostics.observer, ...(this.#deps.requestObservers ?? [])];
    const deps = { ...this.#deps, diagnostics, usage, requestObservers };
    this.#server = await startServer(services, metrics, deps, health);
    // A stop during `startServer` found no server to close, so close it here.
    if (this.#stopping !== undefined) await this.#server.close(0);
  }

  /** Serves clients once the node knows a leader and has published its name and client URLs. */
  async #join(system: Group, services: NodeServices, health: Health, checks: DivergenceChecker): Promise<void> {
    const { clusterId, memberId, foundsRules: founds, proposedSkip } = this.#identity;
    const { name, routingRules, advertiseClientUrls } = this.#config;
    const runtime = this.#runtime;
    const isStopping = (): boolean => this.#stopping !== undefined;
    if (proposedSkip !== undefined) await skipAtFirstStart(services, proposedSkip, isStopping);
    if (this.#deps.standbyOf !== undefined) await this.#standby?.beginIfRestored(this.#deps.standbyOf.urls);
    await publishSelf(system, memberId, this.#config, runtime);
    // A member that serves has the cluster's incarnation and version on disk.
    await this.#host.transport.admission?.saving;
    await publishRegion(system, memberId, this.#config.region, runtime);
    await waitUntilVoting(services.router, services.space, memberId, runtime, isStopping);
    if (this.#deps.standbyOf !== undefined) await this.#standby?.begin();
    if (routingRules !== undefined)
      await agreeOnRules({ system, given: parseRules(routingRules.join()), founds, runtime });
    if (this.#manager !== undefined) {
      // Only after the checks of the flags above: a voter that exits because of them may cost the cluster its quorum.
      await this.#manager.promoteSelf();
      await waitUntilVoting(services.router, services.space, memberId, runtime, isStopping);
    }
    // Try only once to catch up with each group: a partition without a leader must not keep the others from being served.
    const awaited = new Set([system, ...services.router.inUse]);
    const isAwaited = (group: Group): boolean => awaited.has(group);
    const groups = [...this.#host.groups];
    await Promise.all(groups.filter(isAwaited).map((group) => group.readIndex().catch(() => 0)));
    if (this.#standby?.mayBeSuperseded === true) await this.#standby.awaitCounterparts();
    await checks.start(services.jobs);
    if (this.#deps.rootPassword !== undefined)
      await requireAuthentication(this.#deps.rootPassword, services.auth, system.store, runtime, isStopping);
    if (this.#data.passwordReset !== undefined) await applyPasswordReset(this.#data.passwordReset, services);
    if (this.#stopping !== undefined || this.#server === undefined) return;
    health.joined();
    this.#diagnostics?.joined();
    this.#clientAddresses = this.#server.clients.addresses;
    startCompaction(services);
    startIdempotencyExpiry(services.router, runtime.clock, services.jobs);
    if (this.#backup !== undefined) this.#components.push(this.#backup.start());
    // These log lines match etcd's, because scripts wait for them before they connect.
    const published = `published {Name:${name} ClientURLs:[${advertiseClientUrls.join(' ')}]} to cluster`;
    const { logger } = runtime;
    logger.info({ name, 'cluster-id': clusterId.toString(16) }, published);
    logger.info({ 'cluster-version': minorOf(reportedBy(this.#config)) }, 'enabled capabilities for version');
    const { addresses, connectionsMax } = this.#server.clients;
    logger.info({ addresses, connectionsMax }, 'ready to serve client requests');
    this.#ready.resolve();
  }

  #failed(error: Error): void {
    const { logger } = this.#runtime;
    if (error instanceof RemovedError && this.#deps.joinHooks?.rejoins) logger.info({}, 'stopping the removed node');
    else if (error instanceof ReopenError)
      logger.warn({}, 'reopening the stores after a write failed on the full disk');
    else if (error instanceof MisledError) logger.error({ error: error.message }, REOPENS_MISLED);
    else if (isFailedRead(error)) logger.warn({}, 'stopping the node: it cannot continue after a failed read');
    else if (needsRepair(error, this.#config.dataDir)) logger.warn({}, 'stopping the node: its state needs a repair');
    else if (error instanceof ConfigError || error instanceof RemovedError)
      logger.error(
        { error: error.message },
        'stopping the node: its configuration is invalid or it was removed from the cluster',
      );
    else logger.error({ error: error.message, stack: error.stack }, 'stopping the node after a fatal error');
    this.#ready.reject(error);
    this.#stopping ??= this.#shutDown(error);
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#shutDown(undefined);
    return this.#stopping;
  }

  async #shutDown(reason: Error | undefined): Promise<void> {
    if (reason === undefined) await this.#host.handOver();
    this.#ready.reject(new Error('the node was stopped'));
    await this.#server?.close(reason === undefined ? STOP_GRACE_MS : 0);
    if (reason === undefined) await this.#backup?.complete((id) => this.#host.liveness(id)?.leaving === true);
    for (const component of this.#components.reverse()) component.close();
    const logCloseError = (error: unknown): void => {
      if (reason === undefined) this.#runtime.logger.warn({ error: String(error) }, 'error while closing the node');
    };
    this.#disk.close();
    await this.#host.close().catch(logCloseError);
    await this.#data.close(logCloseError);
    this.#stopped.resolve(reason);
  }
}
