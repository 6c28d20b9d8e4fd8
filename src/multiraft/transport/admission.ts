// Decides whether a peer's data comes from the same bootstrap of the cluster (the same "history") as this member's.
// Keeps this member's lineage on disk: the ID of that bootstrap and of each member's data directory. The rules and
// their reasons are in docs/design/membership.md.

import type { MemberAnswer, PeerLineage, PeerLineageInit } from '../../../proto/gen/peer.js';
import { ConfigError, invariant, RemovedError } from '../../errors.js';
import { OLDEST_CLUSTER_VERSION } from '../../features.js';
import { limits } from '../../limits.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { Runtime } from '../../runtime/ports.js';
import {
  areDifferentHistories,
  EARLIER_RELEASE,
  knowsOtherDirectory,
  LEGACY_DIRECTORY,
  type Lineage,
  lineageOf,
  merged,
  versionWith,
} from './lineage.js';
import { oldClusterError, refuseOldCluster, runsAtOldVersion, UPGRADE_ROUTES } from './old-peers.js';
import type { PlaceCheck } from './place-check.js';

/** What admission needs to know about the member's replicas. */
export interface Replicas {
  /** Whether all of the member's logs are empty. */
  isBlank(): boolean;
  /** Whether any local replica is a candidate in an election. */
  isCandidate(): boolean;
  /** Whether this is the only member in the member table. */
  isAlone(): boolean;
  hasPublished(member: NodeId): boolean;
  /** Whether authentication is enabled, and clients have written. */
  hasProtectedData(): boolean;
}

export interface AdmissionOptions {
  readonly self: NodeId;
  readonly dataDir: string;
  /** The stored record of which bootstrap of the cluster the data comes from; undefined if none was recorded yet. */
  readonly recorded: Lineage | undefined;
  /** Whether the data directory has a supported version already. The cluster is then raised to it if necessary. */
  readonly hasSupportedFormat?: boolean;
  readonly replicas: Replicas;
  readonly runtime: Pick<Runtime, 'clock' | 'logger' | 'random'>;
  /** Asks the other members what they know about this one. */
  readonly ask: () => Promise<readonly MemberAnswer[]>;
  /** Resolves when the lineage is durable. */
  readonly save: (lineage: Lineage) => Promise<void>;
  /** Durably marks the data directory, so that later starts with it are refused. */
  readonly markRefused: () => Promise<void>;
  /** Without it, an older copy of this member's data is admitted. */
  readonly place?: PlaceCheck;
  /** Runs before the member listens. Rejects with ConfigError if it must not start. */
  readonly beforeStart?: () => Promise<void>;
  /** Resolves when no write to the member's files is in flight. */
  readonly written?: () => Promise<unknown>;
  /** Stops the member with a fatal error. */
  readonly fail: (error: unknown) => void;
}

const REPEATED_ERROR_MS = 60_000;

const hex = (id: bigint): string => id.toString(16);

const alreadyBootstrapped = (member: NodeId): string =>
  `member ${hex(member)} has already been bootstrapped, and its data directory is not the one it ran with: check --data-dir and that its volume is mounted. If that data is lost, run "kvctl member remove ${hex(member)}" and "kvctl member add", then start the member with an empty data directory and --initial-cluster-state existing`;

const incarnationName = ({ incarnation, legacy }: Lineage): string => {
  if (incarnation !== 0n) return `incarnation ${hex(incarnation)}`;
  return legacy ? 'a cluster that an earlier release bootstrapped' : 'a bootstrap whose ID it has not learned';
};

const incarnationMismatch = (a: NodeId, ofA: Lineage, b: NodeId, ofB: Lineage): string =>
  `cluster incarnation mismatch: the data of member ${hex(a)} belongs to ${incarnationName(ofA)}, that of member ${hex(b)} to ${incarnationName(ofB)}. The cluster was bootstrapped twice, usually because members restarted with empty data directories. Do not delete either data directory: it may hold the only copy of acknowledged writes. If the original volumes exist, restart those members with them. Otherwise back up both directories, decide which data to keep, and replace the members that have the other with "kvctl member remove" and "kvctl member add"`;

/** Whether the sender has seen `member` run with a data directory other than `directoryId`. */
function hasSeenOtherDirectory(sender: PeerLineage, member: NodeId, directoryId: bigint): boolean {
  // A sender with no log entries and no incarnation (bootstrap ID) has at most connected to the member before, which
  // does not show that the member ever had data.
  if (sender.blank && sender.incarnationId === 0n) return false;
  const known = lineageOf(sender).directories.get(member);
  return known === undefined ? sender.published && sender.toMemberId === member : known !== directoryId;
}

/**
 * For a member without log entries. Throws ConfigError or RemovedError if it has been part of the cluster before, or if the
 * cluster's version is too old.
 */
export function refuseRestartWithoutData(
  reports: readonly MemberAnswer[],
  {
    memberId,
    directoryId,
    dataDir,
  }: { readonly memberId: NodeId; readonly directoryId: bigint; readonly dataDir: string },
): void {
  if (reports.some(({ removed }) => removed)) throw new RemovedError(hex(memberId), dataDir);
  const hasRun = ({ lineage }: MemberAnswer): boolean =>
    lineage !== undefined && hasSeenOtherDirectory(lineage, memberId, directoryId);
  if (reports.some(hasRun)) throw new ConfigError(alreadyBootstrapped(memberId));
  refuseOldCluster(reports);
}

export class Admission {
  readonly #options: AdmissionOptions;
  #lineage: Lineage;
  /** The lineage on disk. */
  #saved: Lineage | undefined;
  #saving: Promise<boolean> | undefined;
  #saveError: unknown;
  readonly #listeners: (() => void)[] = [];
  readonly #startedMs: number;
  #isStopping = false;
  #isCheckingVersion = false;
  #loggedMs = Number.NEGATIVE_INFINITY;
  #closed = false;

  constructor(options: AdmissionOptions) {
    this.#options = options;
    this.#startedMs = options.runtime.clock.monotonicMs();
    this.#saved = options.recorded;
    this.#lineage = options.recorded ?? this.#firstLineage();
  }

  #firstLineage(): Lineage {
    const { self, replicas, runtime } = this.#options;
    // This release writes its lineage record before any log entry, so entries without that record come from a release
    // before 0.1.0. [compat:data]
    const legacy = !replicas.isBlank();
    const directory = legacy ? LEGACY_DIRECTORY : runtime.random.uint64() | 2n;
    return { ...EARLIER_RELEASE, legacy, directories: new Map([[self, directory]]) };
  }

  get lineage(): Lineage {
    return this.#lineage;
  }

  get place(): PlaceCheck | undefined {
    return this.#options.place;
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  get #directoryId(): bigint {
    return this.#lineage.directories.get(this.#options.self) ?? 0n;
  }

  /** Undefined if the lineage is durable. Otherwise resolves to true once it is, or to false if the write fails. */
  get saving(): Promise<boolean> | undefined {
    return this.#saving;
  }

  /** Registers a listener that runs after every change of the lineage, before it is durable. */
  onChange(fn: () => void): void {
    this.#listeners.push(fn);
  }

  /** Call before the member connects to any peer. Rejects with ConfigError or RemovedError if it must not start. */
  async prepare(): Promise<void> {
    if (this.#isUndecided) await this.#queryPeers();
    else if (this.#lacksVersion) await this.#refuseOldCluster();
    await this.#options.beforeStart?.();
    if (this.#saved !== this.#lineage) this.#saving ??= this.#save();
    if ((await this.#saving) === false && this.#saveError !== undefined) throw this.#saveError;
  }

  async close(): Promise<void> {
    this.#closed = true;
    await this.#saving;
    await this.#options.written?.();
  }

  describe(to: NodeId): PeerLineageInit {
    const { self, replicas } = this.#options;
    const { incarnation, clusterVersion, formerIncarnation, legacy, directories } = this.#lineage;
    return {
      memberId: self,
      incarnationId: incarnation,
      clusterVersion,
      oldestClusterVersion: OLDEST_CLUSTER_VERSION,
      legacy,
      directories: [...directories].map(([memberId, directoryId]) => ({ memberId, directoryId })),
      downgrade: formerIncarnation === 0n ? undefined : { incarnationId: formerIncarnation },
      blank: replicas.isBlank(),
      toMemberId: to,
      published: replicas.hasPublished(to),
      ...this.place?.describe(to),
    };
  }

  /** Whether Raft messages may be exchanged with a peer. Has no side effects. */
  fits(peer: PeerLineage): boolean {
    return this.#conflictWith(peer) === undefined;
  }

  /**
   * Returns the reason to refuse a peer, or undefined if Raft messages may be exchanged after `merge`. On a conflict, a
   * member without data adopts the peer's lineage (the identity of its bootstrap) if it can, and a member that has lost
   * all or some of its data stops.
   */
  examine(peer: PeerLineage): string | undefined {
    if (this.fits(peer)) return this.place?.examine(peer);
    if (this.#isTooOld(peer)) {
      this.#checkVersionAgain();
      return this.#conflictWith(peer);
    }
    if (this.#mustStop(peer)) this.#stop(peer);
    else if (this.#mayAdoptLineage) this.#adoptLineage(lineageOf(peer));
    const conflict = this.#conflictWith(peer);
    if (conflict !== undefined && !this.#isUndecided && !peer.blank) this.#logConflict(conflict);
    return conflict;
  }

  /**
   * Like `examine`, for a sender without a proof. Only a sole founder that has lost its data heeds it: it has neither a
   * key nor an address of its former cluster, and must not go on serving an empty store in that cluster's name. Such a
   * founder may get a login and writes at once, so those protect a member only after its first minute. The sender may be
   * anyone, so the data directory is not marked.
   */
  examineUnproven(peer: PeerLineage): void {
    const { self, replicas, runtime, fail } = this.#options;
    if (replicas.isBlank() || this.fits(peer) || !this.#mustStop(peer)) return;
    const mismatch = incarnationMismatch(self, this.#lineage, peer.memberId, lineageOf(peer));
    const reason = `${mismatch}. The sender has not proven that it is a member. If this member has always been alone, give it --join-token-file, with which it ignores such reports`;
    const isEstablished = runtime.clock.monotonicMs() - this.#startedMs > limits.firstContactMs;
    if (isEstablished && replicas.hasProtectedData()) this.#logConflict(reason);
    else fail(new ConfigError(reason));
  }

  /** Merges an admitted peer's lineage into this member's. The peer's messages must wait for `saving`. */
  merge(peer: PeerLineage): void {
    invariant(this.fits(peer), 'cannot merge the lineage of a different cluster bootstrap');
    this.place?.admitted(peer.memberId);
    this.#change(merged(this.#lineage, lineageOf(peer)));
  }

  /**
   * Records the incarnation, the random ID of this bootstrap, and the cluster version that the system group has applied. A new
   * member stops if the other founders have chosen a version that is too old. Its next start treats it as a member with old data.
   */
  applied(incarnation: bigint, appliedVersion: number): void {
    const { hasSupportedFormat, fail } = this.#options;
    const required = hasSupportedFormat === true ? OLDEST_CLUSTER_VERSION : 0;
    const clusterVersion = versionWith(incarnation, Math.max(appliedVersion, required));
    const known = this.#lineage.incarnation;
    if (incarnation === 0n || (known === incarnation && clusterVersion <= this.#lineage.clusterVersion)) return;
    invariant(
      known === 0n || known === incarnation,
      `the cluster's incarnation ID is ${hex(incarnation)} in the state, but ${hex(known)} in identity.json`,
    );
    this.#change({ ...this.#lineage, incarnation, clusterVersion, formerIncarnation: 0n });
    if (clusterVersion < OLDEST_CLUSTER_VERSION) void this.#saving?.then(() => fail(oldClusterError(clusterVersion)));
  }

  /** Whether nothing has shown yet that this member's cluster has a supported version. */
  get #lacksVersion(): boolean {
    return this.#lineage.clusterVersion < OLDEST_CLUSTER_VERSION && this.#options.hasSupportedFormat !== true;
  }

  /** A member that knows a supported version admits a peer with a lower one, which merely lags. */
  #isTooOld(peer: PeerLineage): boolean {
    return this.#lineage.clusterVersion < OLDEST_CLUSTER_VERSION && runsAtOldVersion(peer);
  }

  async #refuseOldCluster(): Promise<void> {
    const reports = await this.#options.ask();
    if (this.#lacksVersion) refuseOldCluster(reports);
  }

  /** Stops a new member whose peers were down at its start, and have returned at an old version. */
  #checkVersionAgain(): void {
    if (!this.#lacksVersion || this.#isCheckingVersion) return;
    this.#isCheckingVersion = true;
    this.#refuseOldCluster().then(() => {
      this.#isCheckingVersion = false;
    }, this.#options.fail);
  }

  #conflictWith(peer: PeerLineage): string | undefined {
    const { self, replicas } = this.#options;
    const own = this.#lineage;
    const { memberId } = peer;
    if (this.#isTooOld(peer))
      return `member ${hex(self)} needs cluster version ${OLDEST_CLUSTER_VERSION}, which member ${hex(memberId)} has not reached. ${UPGRADE_ROUTES}`;
    const theirs = lineageOf(peer);
    const isEmptied = peer.blank && !own.directories.has(memberId) && replicas.hasPublished(memberId);
    if (isEmptied) return alreadyBootstrapped(memberId);
    if (replicas.isBlank() && hasSeenOtherDirectory(peer, self, this.#directoryId)) return alreadyBootstrapped(self);
    const isReplaced = knowsOtherDirectory(own, memberId, theirs.directories.get(memberId));
    if (isReplaced && peer.blank) return alreadyBootstrapped(memberId);
    if (areDifferentHistories(own, theirs)) return incarnationMismatch(self, own, memberId, theirs);
    if (isReplaced) return alreadyBootstrapped(memberId);
    return knowsOtherDirectory(theirs, self, this.#directoryId) ? alreadyBootstrapped(self) : undefined;
  }

  /**
   * Whether the member is not tied to any bootstrap of the cluster yet: it knows no incarnation ID and has no log
   * entries.
   */
  get #isUndecided(): boolean {
    return this.#lineage.incarnation === 0n && this.#options.replicas.isBlank();
  }

  /**
   * Whether the member may take over a peer's record of the cluster's bootstrap and data directories. A candidate that
   * already knows other members' directories may not, since it must remember those of its voters.
   */
  get #mayAdoptLineage(): boolean {
    return this.#isUndecided && (this.#lineage.directories.size === 1 || !this.#options.replicas.isCandidate());
  }

  /**
   * Whether this member has lost its data and must stop. No peer can stop a member that has entries and other members,
   * so a stray member never takes a cluster down. A single-member cluster stops only if the peer's cluster still counts
   * it as a member.
   */
  #mustStop(peer: PeerLineage): boolean {
    const { self, replicas } = this.#options;
    if (!hasSeenOtherDirectory(peer, self, this.#directoryId)) return false;
    if (replicas.isBlank()) return true;
    const wasAlwaysAlone = replicas.isAlone() && this.#lineage.directories.size === 1 && !this.#lineage.legacy;
    return wasAlwaysAlone && peer.toMemberId === self;
  }

  #stop(peer: PeerLineage): void {
    const { self, replicas, markRefused, fail } = this.#options;
    if (replicas.isBlank()) return fail(new ConfigError(alreadyBootstrapped(self)));
    if (this.#isStopping) return;
    this.#isStopping = true;
    const mismatch = new ConfigError(incarnationMismatch(self, this.#lineage, peer.memberId, lineageOf(peer)));
    // Mark the directory first. Otherwise, after each restart by a supervisor, the member would accept writes until the
    // leader contacts it.
    markRefused().then(() => fail(mismatch), fail);
  }

  #adoptLineage(other: Lineage): void {
    const own = this.#lineage;
    const directories = new Map([...own.directories, ...other.directories]).set(this.#options.self, this.#directoryId);
    const isSame = [...directories].every(([member, directory]) => own.directories.get(member) === directory);
    if (!isSame || own.legacy !== other.legacy) this.#change({ ...own, legacy: other.legacy, directories });
  }

  async #queryPeers(): Promise<void> {
    const { self, dataDir, ask } = this.#options;
    const reports = await ask();
    if (!this.#isUndecided) return;
    refuseRestartWithoutData(reports, { memberId: self, directoryId: this.#directoryId, dataDir });
  }

  #change(lineage: Lineage): void {
    if (lineage === this.#lineage) return;
    this.#lineage = lineage;
    this.#saving ??= this.#save();
    for (const listener of this.#listeners) listener();
  }

  /** Writes the lineage to disk. After a failure `saving` stays false, so that no more peer messages are processed. */
  async #save(): Promise<boolean> {
    try {
      do {
        if (this.#closed) return false;
        const lineage = this.#lineage;
        await this.#options.save(lineage);
        this.#saved = lineage;
      } while (this.#saved !== this.#lineage);
    } catch (error) {
      this.#saveError = error;
      this.#options.fail(error);
      return false;
    }
    this.#saving = undefined;
    return true;
  }

  #logConflict(reason: string): void {
    const { clock, logger } = this.#options.runtime;
    if (clock.monotonicMs() - this.#loggedMs < REPEATED_ERROR_MS) return;
    this.#loggedMs = clock.monotonicMs();
    logger.error({ reason }, 'the data of a peer comes from another bootstrap of this cluster');
  }
}
