// --force-new-cluster: turns a surviving member into a cluster of its own (docs/design/recovery.md).
//
// The identity file records the phase, and every phase can be repeated, so any start completes an interrupted run.

import type { AbandonedRange } from '../../../proto/gen/snapshot.js';
import { FIRST_PARTITION, SYSTEM_GROUP } from '../../../proto/slots.js';
import { SECRET_BYTES } from '../../auth/auth.js';
import { randomBytes } from '../../auth/passwords.js';
import type { NodeConfig } from '../../config.js';
import type { ClosedStores } from '../../data-directory/data-directory.js';
import {
  formatOf,
  hasOldVersion,
  type Identity,
  systemGroupOf,
  withOldestVersion,
  writeIdentity,
} from '../../data-directory/member-identity.js';
import { ConfigError, invariant } from '../../errors.js';
import { migrateBlockPages } from '../../migrations/block-pages.js';
import { migrateLog } from '../../migrations/level-log.js';
import { migrateState } from '../../migrations/old-state.js';
import { REVISION_MARGIN } from '../../multiraft/clock-revision.js';
import { giveUp } from '../../multiraft/replica/reconcile.js';
import { EARLIER_RELEASE, LEGACY_DIRECTORY, versionWith } from '../../multiraft/transport/lineage.js';
import { getCounters } from '../../mvcc/format/state-records.js';
import { copyState } from '../../mvcc/state-transfer.js';
import { Numbering } from '../../mvcc/tables/routing-record.js';
import { DIVERGED, StandbyPhase, StandbyTable } from '../../mvcc/tables/standby-table.js';
import { TimeTable } from '../../mvcc/tables/time-table.js';
import { firstConf } from '../../raft/conf-change.js';
import { NO_NODE } from '../../raft/raft-types.js';
import type { Runtime } from '../../runtime/ports.js';
import type { GroupState } from '../../storage/storage-types.js';
import { openStores, type Stores } from '../../storage/stores.js';
import { automaticContinuation } from '../continuation.js';
import { firstLayout } from '../first-layout.js';
import { SnapshotLoader } from '../restoring/loader.js';
import { withHead } from '../snapshot-source.js';
import { skipRevisions } from './skip-revisions.js';
import { makeSoleMember } from './sole-member.js';
import { failingWithLog } from './stopped-members.js';
import { checkReplica, newestReplicas, openReplicas, type StoppedReplica } from './stopped-replica.js';
import { possiblyMissing, SurvivingData } from './surviving-data.js';

/** A group's rebuilt state is kept under its number plus this, which is above every partition number. */
const STAGING = 1 << 20;
const EMPTY = { index: 0, term: 0 };

/** Runs before the stores are opened, and returns the identity to start with. The caller holds the directory lock. */
export async function forceIfRequested(
  config: NodeConfig,
  isRequested: boolean,
  identity: Identity,
  { directory, isEncrypted, runtime }: Omit<ClosedStores, 'space'>,
): Promise<Identity> {
  const { forcing } = identity;
  if (forcing === undefined && !isRequested) return identity;
  if (forcing === 'done' && isRequested) {
    runtime.logger.warn(
      {},
      '--force-new-cluster is ignored, because the previous start had it too; remove the flag. To force a new cluster again, start this member once without the flag, and then with it',
    );
    return identity;
  }
  if (forcing === 'done') {
    const rearmed = { ...identity, forcing: undefined };
    await writeIdentity(config, runtime, rearmed);
    return rearmed;
  }
  await migrateLog(config.dataDir, runtime.disk);
  await migrateBlockPages(directory, isEncrypted);
  const stores = await openStores(`${config.dataDir}/member`, runtime);
  try {
    return await failingWithLog(stores.log, () => new Forcing(config, identity, stores, runtime).run());
  } finally {
    await stores.state.close().finally(() => stores.log.close());
  }
}

class Forcing {
  readonly #config: NodeConfig;
  readonly #stores: Stores;
  readonly #runtime: Runtime;
  #identity: Identity;
  readonly #staged = new Map<number, GroupState>();

  constructor(config: NodeConfig, identity: Identity, stores: Stores, runtime: Runtime) {
    this.#config = config;
    this.#identity = identity;
    this.#stores = stores;
    this.#runtime = runtime;
  }

  async run(): Promise<Identity> {
    const replicas = await openReplicas(this.#config.dataDir, this.#identity, this.#stores);
    for (const { group } of replicas) this.#staged.set(group, await this.#stores.state.openGroup(STAGING + group));
    if (this.#identity.forcing === undefined) await this.#begin(replicas);
    if (this.#identity.forcing === 'done') return this.#identity;
    // The new incarnation has no other member to wait for. Applying the logs converts the states. [compat:data]
    if (hasOldVersion(this.#identity))
      await this.#record({ ...withOldestVersion(this.#identity), hasOldRecords: true });
    if (this.#identity.forcing === 'applying') await this.#apply(replicas);
    if (this.#identity.forcing === 'installing') {
      for (const replica of replicas) await this.#install(replica);
      await this.#record({ forcing: 'cleaning' });
    }
    if (this.#identity.forcing === 'cleaning') {
      await this.#clearStaged();
      // Replaced records are deleted in the background, and nothing opens these groups again. A second replacement
      // waits for that deletion and syncs it.
      await this.#clearStaged();
    }
    const continuedAt = this.#identity.forcingFloor ?? this.#identity.continuedAt;
    await this.#record({ forcing: 'done', forcingBump: undefined, forcingFloor: undefined, continuedAt });
    this.#runtime.logger.warn(
      {},
      'forced a new cluster with this member alone; start the others with empty directories, after "kvctl member add" unless they have --join',
    );
    return this.#identity;
  }

  async #record(change: Partial<Identity>): Promise<void> {
    this.#identity = { ...this.#identity, ...change };
    await writeIdentity(this.#config, this.#runtime, this.#identity);
  }

  async #clearStaged(): Promise<void> {
    for (const state of this.#staged.values()) await state.replace().finish(EMPTY);
  }

  /** Refuses before any data changes, or starts the new incarnation, after which old members are rejected. */
  async #begin(replicas: readonly StoppedReplica[]): Promise<void> {
    const identity = this.#identity;
    const { memberId } = identity;
    for (const replica of replicas) await checkReplica(replica);
    const found = newestReplicas(replicas);
    if (!found.has(systemGroupOf(identity))) {
      // A new member may share its flags with the forced one. It must not force at its next start either.
      this.#runtime.logger.warn({}, '--force-new-cluster is ignored, because this member has no data');
      return this.#record({ forcing: 'done' });
    }
    const missing = possiblyMissing(identity, found);
    if (missing.length > 0) {
      throw new ConfigError(
        `--force-new-cluster: this member has no replica of partition ${missing.join(', ')}. Nothing was changed. Combine the directories of all surviving members with "kvctl snapshot save FILE --data-dir DIR --data-dir DIR2", and restore that file`,
      );
    }
    const known = identity.lineage ?? { ...EARLIER_RELEASE, directories: new Map([[memberId, LEGACY_DIRECTORY]]) };
    const incarnation = this.#runtime.random.uint64() || 1n;
    const clusterVersion = versionWith(incarnation, formatOf(identity));
    const lineage = { ...known, incarnation, clusterVersion, formerIncarnation: 0n };
    const members = [{ memberId, peerUrls: this.#config.advertisePeerUrls }];
    const { forceBumpRevision, forceBumpsByClock = forceBumpRevision === undefined } = this.#config;
    const forcingBump = forceBumpsByClock ? REVISION_MARGIN : forceBumpRevision || undefined;
    const forcingFloor = forceBumpsByClock ? this.#automaticFloor(found) : undefined;
    const skips = { forcingBump, forcingFloor, proposedSkip: undefined };
    await this.#record({ forcing: 'applying', ...skips, lineage, members, changed: true });
  }

  /** Reads only the stored states, because applying the logs would change them before a refusal. */
  #automaticFloor(found: ReadonlyMap<number, StoppedReplica>): number {
    const times = new TimeTable();
    times.load((found.get(systemGroupOf(this.#identity)) as StoppedReplica).state);
    const stored = Math.max(...[...found.values()].map(({ state }) => getCounters(state).revision));
    const { revision, warning } = automaticContinuation(
      { revision: Math.max(stored, this.#identity.continuedAt ?? 0), timeMs: times.last?.latestMs ?? 0 },
      this.#runtime.clock.wallMs(),
      (at) => `--force-new-cluster-bump-revision=${at - stored}`,
    );
    if (warning !== undefined) this.#runtime.logger.warn({}, warning);
    return revision;
  }

  async #apply(replicas: readonly StoppedReplica[]): Promise<void> {
    const found = newestReplicas(replicas);
    const system = found.get(systemGroupOf(this.#identity)) as StoppedReplica;
    const data = await SurvivingData.open(this.#identity, found, this.#runtime);
    const isInPlace = this.#hasOnePartition(data);
    const skipped = this.#skippedIn(data);
    try {
      for (const report of data.report()) {
        this.#runtime.logger.warn({ ...report }, `forcing a new cluster; this may lose ${report.mayBeLost}`);
      }
      if (!isInPlace) {
        this.#runtime.logger.warn(
          {},
          'rebuilding the partitions; this drops idempotency records, alarms and auth tokens',
        );
        await this.#stage(data, skipped?.until ?? data.revision);
      }
    } finally {
      await data.close();
    }
    const targets = isInPlace ? [...found.values()].map(({ state }) => state) : [...this.#staged.values()];
    if (isInPlace && skipped !== undefined) await skipRevisions(system.state, targets, skipped);
    for (const state of targets.filter(({ appliedIndex }) => appliedIndex > 0)) {
      const isSystem = state.group % STAGING === system.group;
      await makeSoleMember(state, isSystem ? system.state : undefined, this.#identity);
    }
    if (!isInPlace) return this.#record({ forcing: 'installing' });
    for (const replica of found.values()) await this.#restartLog(replica);
  }

  /** The revisions that the new cluster skips. A standby skips none, because its source's next changes need them. */
  #skippedIn({ revision, completeRevision, system }: SurvivingData): AbandonedRange | undefined {
    if (system.standby.isReadOnly) return undefined;
    const { forcingBump = 0, forcingFloor = 0 } = this.#identity;
    // An interrupted attempt may have reached the floor. A bump on top would pass the revisions of the next recovery.
    const until = forcingFloor >= revision ? forcingFloor : revision + forcingBump;
    const skips = until > revision || until === forcingFloor;
    const message = skips
      ? 'the skipped revisions count as compacted, so running clients read their keys again'
      : 'lost revisions and their fencing tokens will be issued again, and watches that saw them will miss changes; restart all clients';
    this.#runtime.logger.warn({ revision, continuesAt: until }, message);
    return skips ? { after: completeRevision, until } : undefined;
  }

  /** Whether the state can be used as it is. Replicas of several partitions may end at different moments. */
  #hasOnePartition({ stores, system, table }: SurvivingData): boolean {
    if (this.#identity.partitions === 1) return true;
    const agrees = [...stores.values()].every(
      ({ routing, users }) =>
        routing.table.version === table.version && !routing.table.pending && users.fence <= system.users.fence,
    );
    return agrees && table.numbering === Numbering.first && stores.size === 2 && system.placement.founders.size === 0;
  }

  /** Distributes the data anew, as a restore does, so that routing, leases and transactions agree across partitions. */
  async #stage(data: SurvivingData, continueAt: number): Promise<void> {
    await this.#clearStaged();
    await withHead(data, async (head, blocks) => {
      const layout = firstLayout(head, this.#identity);
      const options = { head, layout, held: layout.groups, continueAt, bumpRevision: 0, markCompacted: false };
      const openGroup = async (group: number): Promise<GroupState> => this.#staged.get(group) as GroupState;
      const loader = new SnapshotLoader(options, { openGroup });
      await loader.load(blocks);
      // The head has no secret for tokens. The first login would log one, but a standby refuses that entry.
      const secret = head.users?.enabled ? randomBytes(this.#runtime.random, SECRET_BYTES) : Buffer.of();
      await loader.finish({ users: head.users && { ...head.users, secret } });
      invariant(loader.groups.includes(SYSTEM_GROUP), 'a rebuilt cluster has no system group');
    });
    await this.#keepStandby(data);
  }

  /** A snapshot has no standby position. Without it, the cluster would not know whether it has been promoted. */
  async #keepStandby({ stores, system, lackingBatches }: SurvivingData): Promise<void> {
    const first = stores.get(FIRST_PARTITION) ?? system;
    const { standby } = first.standby.role.number < system.standby.role.number ? system : first;
    const { phase, source, step, timeMs, checksum } = standby;
    if (phase === StandbyPhase.none && standby.role.failover === undefined) return;
    // It must not copy on from its newest revision, because the missing changes would never arrive.
    const incarnation = lackingBatches.length > 0 ? DIVERGED : standby.incarnation;
    // The delivery has a routing table of the old partitions.
    const role = { ...standby.role, delivery: undefined, succession: Buffer.of() };
    for (const state of this.#staged.values()) {
      if (state.appliedIndex === 0) continue;
      const batch = state.batch();
      new StandbyTable().takeRole(batch, role, { phase, source, incarnation, step, timeMs, checksum });
      await state.write(batch);
    }
  }

  async #install(replica: StoppedReplica): Promise<void> {
    const { group, log, state } = replica;
    const staged = this.#staged.get(group) as GroupState;
    // The term is reset too, so that the group can be created again (M14).
    if (staged.appliedIndex === 0) return giveUp(log, state, { term: 0, vote: NO_NODE, commit: 0 });
    // Release 0.1.0 may have built it. [compat:data]
    await migrateState(staged, this.#runtime.logger);
    const replacement = state.replace();
    await copyState(staged, replacement);
    await replacement.finish({ index: staged.appliedIndex, term: staged.appliedTerm });
    await this.#restartLog(replica);
  }

  /** Empties the log, so that members that join get the state with its new configuration instead of old entries. */
  #restartLog({ log, state }: StoppedReplica): Promise<void> {
    const { appliedIndex: index, appliedTerm: term, generation } = state;
    const hardState = { term: Math.max(term, log.hardState.term), vote: NO_NODE, commit: index };
    const snapshot = { index, term, confState: firstConf([this.#identity.memberId]), id: 0, generation };
    return new Promise((done) => log.submit({ entries: [], hardState, snapshot }, true, done));
  }
}
