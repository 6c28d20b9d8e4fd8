// Decides whether a peer's data belongs to the same history as this member's, and keeps this member's lineage on disk.
// The rules and their reasons are in docs/design/incarnations.md.

import type { PeerLineage, PeerLineageInit } from '../../../proto/gen/peer.js';
import { ConfigError, invariant, RemovedError } from '../../errors.js';
import type { NodeId } from '../../raft/types.js';
import type { Runtime } from '../../runtime/ports.js';
import {
  areDifferentHistories,
  EARLIER_RELEASE,
  knowsOtherDirectory,
  LEGACY_DIRECTORY,
  type Lineage,
  lineageOf,
  merged,
} from './lineage.js';
import type { Standing } from './member-query.js';

/** What admission needs to know about the member's replicas. */
export interface Replicas {
  /** No group has a log entry. */
  isBlank(): boolean;
  /** Some group is counting votes. */
  isCandidate(): boolean;
  /** The member table names no other member. */
  isAlone(): boolean;
  hasPublished(member: NodeId): boolean;
}

export interface AdmissionOptions {
  readonly self: NodeId;
  readonly dataDir: string;
  /** Undefined: none was recorded yet. */
  readonly recorded: Lineage | undefined;
  readonly replicas: Replicas;
  readonly runtime: Pick<Runtime, 'clock' | 'logger' | 'random'>;
  /** Asks the other members what they know about this one. */
  readonly ask: () => Promise<readonly Standing[]>;
  /** Resolves when the lineage is durable. */
  readonly save: (lineage: Lineage) => Promise<void>;
  /** Resolves when later starts with this data are refused. */
  readonly markRefused: () => Promise<void>;
  /** The member must stop. */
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

/** Whether the sender has seen `member` take part with other data than the directory `directoryId` holds. */
function hasSeenEarlierLife(sender: PeerLineage, member: NodeId, directoryId: bigint): boolean {
  // A sender with neither entries nor an incarnation has only met the member, which binds neither of them.
  if (sender.blank && sender.incarnationId === 0n) return false;
  const known = lineageOf(sender).directories.get(member);
  return known === undefined ? sender.published && sender.toMemberId === member : known !== directoryId;
}

/** For a member without log entries. Throws ConfigError or RemovedError when it has been part of the cluster before. */
export function refuseRestartWithoutData(
  standings: readonly Standing[],
  {
    memberId,
    directoryId,
    dataDir,
  }: { readonly memberId: NodeId; readonly directoryId: bigint; readonly dataDir: string },
): void {
  if (standings.some(({ removed }) => removed)) throw new RemovedError(hex(memberId), dataDir);
  const hasRun = ({ lineage, publishedEarlier }: Standing): boolean =>
    lineage === undefined ? publishedEarlier : hasSeenEarlierLife(lineage, memberId, directoryId);
  if (standings.some(hasRun)) throw new ConfigError(alreadyBootstrapped(memberId));
}

export class Admission {
  readonly #options: AdmissionOptions;
  #lineage: Lineage;
  /** What is on disk. */
  #saved: Lineage | undefined;
  #saving: Promise<boolean> | undefined;
  #saveError: unknown;
  readonly #listeners: (() => void)[] = [];
  #isAsking = false;
  #isStopping = false;
  #loggedMs = Number.NEGATIVE_INFINITY;
  #closed = false;

  constructor(options: AdmissionOptions) {
    this.#options = options;
    this.#saved = options.recorded;
    this.#lineage = options.recorded ?? this.#firstLineage();
  }

  #firstLineage(): Lineage {
    const { self, replicas, runtime } = this.#options;
    // This release records a lineage before it writes any entry.
    const legacy = !replicas.isBlank();
    const directory = legacy ? LEGACY_DIRECTORY : runtime.random.uint64() | 2n;
    return { incarnation: 0n, formerIncarnation: 0n, legacy, directories: new Map([[self, directory]]) };
  }

  get lineage(): Lineage {
    return this.#lineage;
  }

  get #directoryId(): bigint {
    return this.#lineage.directories.get(this.#options.self) ?? 0n;
  }

  /** Undefined: the lineage is durable. Else it resolves to true once it is, and to false if the write fails. */
  get saving(): Promise<boolean> | undefined {
    return this.#saving;
  }

  /** Called after every change of the lineage, before it is durable. */
  onChange(fn: () => void): void {
    this.#listeners.push(fn);
  }

  /** Before the member talks to any peer. Rejects with ConfigError or RemovedError when it must not start. */
  async prepare(): Promise<void> {
    if (this.#isUndecided) await this.#askPeers();
    if (this.#saved !== this.#lineage) this.#saving ??= this.#save();
    if ((await this.#saving) === false && this.#saveError !== undefined) throw this.#saveError;
  }

  async close(): Promise<void> {
    this.#closed = true;
    await this.#saving;
  }

  describe(to: NodeId): PeerLineageInit {
    const { self, replicas } = this.#options;
    const { incarnation, formerIncarnation, legacy, directories } = this.#lineage;
    return {
      memberId: self,
      incarnationId: incarnation,
      legacy,
      directories: [...directories].map(([memberId, directoryId]) => ({ memberId, directoryId })),
      downgrade: formerIncarnation === 0n ? undefined : { incarnationId: formerIncarnation },
      blank: replicas.isBlank(),
      toMemberId: to,
      published: replicas.hasPublished(to),
    };
  }

  /** Whether Raft messages may be exchanged with a peer; `peer` is undefined for one of an earlier release. Changes nothing. */
  fits(peer: PeerLineage | undefined): boolean {
    return this.#conflictWith(peer) === undefined;
  }

  /**
   * Why no Raft messages may be exchanged with a peer; undefined: they may, after `merge`. On a conflict, a member that
   * belongs to no history yet gives way if it can, and one that has lost its data stops.
   */
  examine(peer: PeerLineage | undefined): string | undefined {
    if (this.fits(peer)) return undefined;
    if (peer === undefined) this.#askEarlierRelease();
    else if (this.#mustStop(peer)) this.#stop(peer);
    else if (this.#mayGiveWay) this.#giveWay(lineageOf(peer));
    const conflict = this.#conflictWith(peer);
    if (conflict !== undefined && !this.#isUndecided && peer?.blank !== true) this.#logConflict(conflict);
    return conflict;
  }

  /** Learns what an admitted peer knows. Its messages must wait for `saving`. */
  merge(peer: PeerLineage | undefined): void {
    invariant(this.fits(peer), 'the lineage of another history was to be merged');
    if (peer !== undefined) this.#change(merged(this.#lineage, lineageOf(peer)));
  }

  /** The system group has applied its incarnation. */
  applied(incarnation: bigint): void {
    const known = this.#lineage.incarnation;
    if (known === incarnation) return;
    invariant(known === 0n, `the state belongs to incarnation ${hex(incarnation)}, identity.json to ${hex(known)}`);
    this.#change({ ...this.#lineage, incarnation, formerIncarnation: 0n });
  }

  #conflictWith(peer: PeerLineage | undefined): string | undefined {
    const { self, replicas } = this.#options;
    const own = this.#lineage;
    if (peer === undefined) {
      if (own.incarnation === 0n && !areDifferentHistories(own, EARLIER_RELEASE)) return undefined;
      return `member ${hex(self)} does not belong to a cluster of an earlier release: upgrade its peer`;
    }
    const { memberId } = peer;
    const theirs = lineageOf(peer);
    const isEmptied = peer.blank && !own.directories.has(memberId) && replicas.hasPublished(memberId);
    if (isEmptied) return alreadyBootstrapped(memberId);
    if (replicas.isBlank() && hasSeenEarlierLife(peer, self, this.#directoryId)) return alreadyBootstrapped(self);
    const isReplaced = knowsOtherDirectory(own, memberId, theirs.directories.get(memberId));
    if (isReplaced && peer.blank) return alreadyBootstrapped(memberId);
    if (areDifferentHistories(own, theirs)) return incarnationMismatch(self, own, memberId, theirs);
    if (isReplaced) return alreadyBootstrapped(memberId);
    return knowsOtherDirectory(theirs, self, this.#directoryId) ? alreadyBootstrapped(self) : undefined;
  }

  /** The member belongs to no history yet. */
  get #isUndecided(): boolean {
    return this.#lineage.incarnation === 0n && this.#options.replicas.isBlank();
  }

  /** A candidate must remember the directories of its voters. */
  get #mayGiveWay(): boolean {
    return this.#isUndecided && (this.#lineage.directories.size === 1 || !this.#options.replicas.isCandidate());
  }

  /**
   * No peer can stop a member that has entries and other members, so a stray member never takes a cluster down. A cluster of
   * one stops only for a member of a cluster that still counts on it.
   */
  #mustStop(peer: PeerLineage): boolean {
    const { self, replicas } = this.#options;
    if (!hasSeenEarlierLife(peer, self, this.#directoryId)) return false;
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
    // A supervisor restarts it, and each time it would accept writes until the leader contacts it again.
    markRefused().then(() => fail(mismatch), fail);
  }

  #giveWay(other: Lineage): void {
    const own = this.#lineage;
    const directories = new Map([...own.directories, ...other.directories]).set(this.#options.self, this.#directoryId);
    const isSame = [...directories].every(([member, directory]) => own.directories.get(member) === directory);
    if (!isSame || own.legacy !== other.legacy) this.#change({ ...own, legacy: other.legacy, directories });
  }

  /** The Hello of an earlier release does not say whether this member has run before. The peer is refused until that is known. */
  #askEarlierRelease(): void {
    if (!this.#isUndecided || this.#isAsking) return;
    this.#isAsking = true;
    this.#askPeers()
      .catch(this.#options.fail)
      .finally(() => {
        this.#isAsking = false;
      });
  }

  async #askPeers(): Promise<void> {
    const { self, dataDir, ask } = this.#options;
    const standings = await ask();
    if (!this.#isUndecided) return;
    refuseRestartWithoutData(standings, { memberId: self, directoryId: this.#directoryId, dataDir });
    if (this.#mayGiveWay && standings.some(({ lineage }) => lineage === undefined)) this.#giveWay(EARLIER_RELEASE);
  }

  #change(lineage: Lineage): void {
    if (lineage === this.#lineage) return;
    this.#lineage = lineage;
    this.#saving ??= this.#save();
    for (const listener of this.#listeners) listener();
  }

  /** After a failure `saving` keeps its result, so that no peer's messages are processed any more. */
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
    logger.error({ reason }, 'the data of a peer belongs to another history of this cluster');
  }
}
