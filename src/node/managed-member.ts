// Runs a member with automatic membership (docs/design/membership.md): it founds or joins a cluster, serves as a node,
// and joins again if its data is out of date. With a cluster size it waits after its removal until it is wanted again.

import type { NodeConfig } from '../config.js';
import { discardMember, joinRecordIn, readJoinRecord, writeJoinRecord } from '../data-directory/join-record.js';
import { foundingIdentity, type Identity } from '../data-directory/member-identity.js';
import { STARTING } from '../errors/waiting-reasons.js';
import { invariant, RemovedError } from '../errors.js';
import type { NodeServices } from '../kv/node-services.js';
import { Candidate, type ClusterPlace, type FormerMember } from '../membership/automatic/candidate.js';
import { JoinChannel } from '../membership/automatic/channel.js';
import { MembershipManager } from '../membership/automatic/manager.js';
import type { JoinSettings } from '../membership/automatic/settings.js';
import type { MultiRaft } from '../multiraft/host.js';
import { ContradictionError } from '../multiraft/transport/place-check.js';
import type { Runtime } from '../runtime/ports.js';
import { LockedDirectory } from '../storage/locked-directory.js';
import { type JoinHooks, type Node, type NodeDeps, startNode } from './node.js';
import { forSuccessiveNodes } from './reopening-node.js';
import { whileServingProbes } from './waiting-listeners.js';

export interface ManagedMemberDeps extends NodeDeps {
  /** Called with each node that the member starts. */
  readonly onNode?: (node: Node) => void;
}

/** Starts the member and returns at once. `stopped` reports a failure to start. */
export function runMember(
  config: NodeConfig,
  runtime: Runtime,
  deps: ManagedMemberDeps,
  settings: JoinSettings,
): Pick<Node, 'ready' | 'stopped' | 'stop'> {
  return new ManagedMember(config, runtime, deps, settings);
}

/** Ends the wait for a cluster. */
class StoppedError extends Error {}

class ManagedMember {
  readonly ready: Promise<void>;
  readonly stopped: Promise<Error | undefined>;
  readonly #config: NodeConfig;
  readonly #runtime: Runtime;
  readonly #deps: ManagedMemberDeps;
  readonly #settings: JoinSettings;
  readonly #stopRequest = Promise.withResolvers<void>();
  readonly #ready = Promise.withResolvers<void>();
  #isStopped = false;
  #manager: MembershipManager | undefined;
  #member: (() => FormerMember) | undefined;
  readonly #detachKeys: () => void;

  constructor(config: NodeConfig, runtime: Runtime, deps: ManagedMemberDeps, settings: JoinSettings) {
    const { name, advertisePeerUrls: peerUrls } = config;
    const successive = forSuccessiveNodes(config);
    this.#detachKeys = successive.detach;
    this.#config = {
      ...successive.config,
      initialCluster: [{ name, peerUrls }],
      initialClusterState: 'existing',
    };
    this.#runtime = runtime;
    this.#deps = deps;
    this.#settings = settings;
    this.stopped = this.#run().then(
      () => undefined,
      (error: Error) => (error instanceof StoppedError ? undefined : error),
    );
    this.ready = this.#ready.promise;
    void this.stopped.then((reason) => this.#ready.reject(reason ?? new Error('the node was stopped')));
    this.ready.catch(() => {});
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#stopRequest.resolve();
    await this.stopped;
  }

  async #run(): Promise<void> {
    await this.#finishDiscarding();
    while (!this.#isStopped) {
      let former: FormerMember;
      try {
        return await this.#serve();
      } catch (error) {
        former = this.#memberToReplace(error);
      }
      this.#detachKeys();
      if (!this.#isStopped) await this.#rejoin(former);
    }
  }

  /** Returns the member that this node may replace after it has stopped with `error`. Otherwise throws that error. */
  #memberToReplace(error: unknown): FormerMember {
    const { logger } = this.#runtime;
    // With --force-new-cluster, the operator counts on this data.
    if (error instanceof ContradictionError && error.isReplaceable && this.#config.forceNewCluster !== true) {
      logger.warn(
        { reason: error.message },
        'the data of this member is unusable; joining the cluster as a new member',
      );
      return error.owner;
    }
    if (!(error instanceof RemovedError) || this.#settings.size === undefined) throw error;
    invariant(this.#member !== undefined, 'a member without an identity was removed');
    logger.info({}, 'this member was removed; it joins again when --cluster-size-file includes its ordinal');
    return this.#member();
  }

  /** Runs one node until it stops. Rejects with the reason if it stops by itself. */
  async #serve(): Promise<void> {
    const joinHooks: JoinHooks = {
      rejoins: this.#settings.size !== undefined,
      tokens: this.#settings.tokens,
      firstIdentity: () => this.#firstIdentity(),
      identified: (identity) => this.#identified(identity),
      manage: (services, host, identity) => this.#manage(services, host, identity),
    };
    const config = { ...this.#config, hasAutomaticMembership: true };
    const node = await startNode(config, this.#runtime, { ...this.#deps, joinHooks });
    this.#deps.onNode?.(node);
    node.ready.then(this.#ready.resolve, () => {});
    await Promise.race([node.stopped, this.#stopRequest.promise]);
    if (this.#isStopped) await Promise.race([node.stopped, this.#manager?.prepareToStop()]);
    await node.stop();
    const reason = await node.stopped;
    if (reason !== undefined) throw reason;
  }

  async #firstIdentity(): Promise<Identity> {
    const entry = await this.#findCluster(undefined);
    const { joined, clusterId, memberId } = entry;
    const fields = { 'cluster-id': clusterId.toString(16), member: memberId.toString(16) };
    this.#runtime.logger.info(fields, joined ? 'joining the cluster as a learner' : 'bootstrapping a new cluster');
    return { ...entry, changed: joined, foundsRules: !joined && this.#config.routingRules !== undefined, origin: '' };
  }

  async #identified({ clusterId, memberId, lineage }: Identity): Promise<void> {
    const { dataDir } = this.#config;
    const { disk } = this.#runtime;
    this.#member = () => ({ clusterId, memberId, incarnationId: lineage?.incarnation ?? 0n });
    // A record with another ID belongs to the next attempt to rejoin, which the cluster may have admitted already.
    if ((await readJoinRecord(dataDir, disk))?.memberId === memberId) await disk.remove(joinRecordIn(dataDir));
  }

  #manage(services: NodeServices, host: MultiRaft, identity: Identity): MembershipManager {
    const { clusterId, memberId: self, partitions, grows, joined, members, origin } = identity;
    const { router, runtime, membership } = services;
    const { admission } = host.transport;
    invariant(admission?.place !== undefined, 'a managed member does not check its peers');
    this.#member = () => ({ clusterId, memberId: self, incarnationId: admission.lineage.incarnation });
    this.#manager = new MembershipManager({
      clusterId,
      self,
      partitions,
      grows,
      founders: joined ? [] : members,
      config: this.#config,
      settings: this.#settings,
      runtime,
      router,
      membership,
      channel: new JoinChannel(runtime, this.#settings.tokens),
      place: admission.place,
      isRestored: origin !== '',
      isConnected: (id) => id === self || host.peer(id)?.up === true,
      isStalled: host.disks.isStalled,
      handOver: () => host.handOver(),
      fail: (error) => host.fail(error),
    });
    return this.#manager;
  }

  /** The caller holds the lock of the data directory. */
  async #findCluster(former: FormerMember | undefined): Promise<ClusterPlace> {
    const config = this.#config;
    const runtime = this.#runtime;
    const { partitions, grows } = foundingIdentity(config, '');
    const candidate = new Candidate({
      config,
      runtime,
      settings: this.#settings,
      layout: { partitions, grows },
      record: await readJoinRecord(config.dataDir, runtime.disk),
      save: (record) => writeJoinRecord(config.dataDir, runtime.disk, record),
      former,
      isStopped: () => this.#isStopped,
    });
    const { createFront } = this.#deps;
    const entry = await whileServingProbes(config, { createFront, logger: runtime.logger }, STARTING, () =>
      candidate.run(),
    );
    if (entry === undefined) throw new StoppedError();
    return entry;
  }

  /** Rule M17: keeps the former member's data until its cluster has admitted the node again, which takes a quorum. */
  async #rejoin(former: FormerMember): Promise<void> {
    const { logger } = this.#runtime;
    await this.#underLock(async (directory) => {
      const { memberId } = await this.#findCluster(former);
      logger.warn(
        { dataDir: directory.dataDir },
        'admitted with a new member ID; deleting the data of the former member',
      );
      await discardMember(directory, { memberId, peerUrls: this.#config.advertisePeerUrls });
    });
  }

  async #finishDiscarding(): Promise<void> {
    const read = () => readJoinRecord(this.#config.dataDir, this.#runtime.disk);
    if ((await read())?.discarding !== true) return;
    await this.#underLock(async (directory) => {
      const record = await read();
      if (record?.discarding === true) await discardMember(directory, record);
    });
  }

  async #underLock(work: (directory: LockedDirectory) => Promise<void>): Promise<void> {
    const directory = await LockedDirectory.lock(this.#config, this.#runtime.disk);
    try {
      await work(directory);
    } finally {
      await directory.release();
    }
  }
}
