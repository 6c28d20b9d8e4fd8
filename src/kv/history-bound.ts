// Auto-compaction by size: a member compacts the oldest history before it fills the member's space quota
// (docs/design/limits.md). Without --compact-before-quota, that applies only to the history that a timed compaction has
// left for a backup or a standby.

import { AlarmType } from '../../proto/gen/rpc.js';
import { Code, errors, statusOfError } from '../errors.js';
import { limits } from '../limits.js';
import { type GroupHandle, PeerMethod } from '../multiraft/group-handle.js';
import { packNumbers, unpackNumbers } from '../multiraft/transport/wire.js';
import { quotaBytesLeft } from '../mvcc/eval/request-checks.js';
import type { NodeId } from '../raft/raft-types.js';
import { AGAIN } from '../runtime/retry.js';
import { sleep } from '../runtime/sleep.js';
import { within } from '../runtime/within.js';
import { compactUnlessDone } from './compaction.js';
import { canMakeRoom, excessHistory, historyBytesOf, type QuotaUse, revisionAfter } from './history-budget.js';
import type { NodeServices, SizeCompaction } from './node-services.js';

type Services = Pick<NodeServices, 'memberId' | 'router' | 'revisions' | 'runtime' | 'jobs' | 'peer' | 'holds'>;

type Store = GroupHandle['store'];

const isFullyCompacted = ({ revision, compactRevision, historyRemoval }: Store): boolean =>
  compactRevision >= revision && historyRemoval === undefined;

/**
 * Each member decides for itself, because only it knows what its replicas hold. Members with the same replicas choose
 * about the same revision, and the later compactions then remove little or nothing.
 */
export class HistoryBound implements SizeCompaction {
  /** The compactions that this member has made since its start. */
  compactions = 0;
  /** When it made the last one, on the monotonic clock. */
  lastMs: number | undefined;
  readonly boundsAllHistory: boolean;
  readonly #services: Services;
  /** Starts a check unless one is running. */
  #check: () => void = () => {};
  /** One entry for each write that waits for room on this member. */
  readonly #waiting = new Set<{ readonly bytes: number }>();
  #pause: Promise<void> | undefined;
  readonly #requests = new Map<NodeId, Promise<boolean>>();
  /** What looks like history but has survived a compaction of everything, such as the heads of keys that have moved in. */
  #residueBytes = 0;
  /** The most that the current keys have taken since this member last compacted, as far as the store still holds it. */
  #peakKeysBytes = 0;

  constructor(services: Services, boundsAllHistory: boolean) {
    this.boundsAllHistory = boundsAllHistory;
    this.#services = services;
    const serve = async (body: Uint8Array): Promise<Uint8Array> => {
      const [bytes = 0] = unpackNumbers(body, 1);
      return packNumbers(Number(await this.makeRoom(bytes)));
    };
    const isServedByAnyMember = (): boolean => true;
    services.router.system.setLeaderHandler(PeerMethod.makeRoom, serve, isServedByAnyMember);
  }

  /** Call it when the member has caught up. */
  start(): void {
    this.#check = this.#services.jobs.onEveryMember('size-compaction', limits.historyCheckMs, () => this.#trim());
  }

  /** The part of the used quota that compactions can free. */
  get historyBytes(): number {
    return this.boundsAllHistory && this.#mayCompact ? this.#use().historyBytes : 0;
  }

  /**
   * Resolves to true when a write of `bytes` fits into this member's quota. Resolves to false if current keys leave no
   * room for it. Rejects with tooManyRequests if the history is not removed in time, which is no reason for an alarm.
   */
  async makeRoom(bytes: number): Promise<boolean> {
    const { clock } = this.#services.runtime;
    const giveUpMs = clock.monotonicMs() + limits.historyWaitMs;
    const entry = { bytes };
    this.#waiting.add(entry);
    try {
      while (this.#mayCompact && canMakeRoom(this.#use(), bytes)) {
        if (clock.monotonicMs() >= giveUpMs) throw errors.tooManyRequests();
        this.#pause ??= this.#hurry();
        await this.#pause;
        if (bytes < quotaBytesLeft(this.#groups)) return true;
        if (this.#stores.every(isFullyCompacted)) break;
      }
      return false;
    } finally {
      this.#waiting.delete(entry);
      if (this.#waiting.size === 0) for (const { store } of this.#groups) store.isShortOfSpace = false;
    }
  }

  /** Resolves after a short pause. A removal frees the quota step by step, so writes do not wait for its end. */
  async #hurry(): Promise<void> {
    for (const store of this.#stores) store.isShortOfSpace = true;
    this.#check();
    await sleep(this.#services.runtime.timers, limits.historyPollMs);
    this.#pause = undefined;
  }

  /** Like `makeRoom`, at any member. The caller must check again after true, because the request is shared or has failed. */
  makeRoomAt(id: NodeId, bytes: number): Promise<boolean> {
    if (this.#revisionMax === 0) return Promise.resolve(false);
    if (id === this.#services.memberId) return this.makeRoom(bytes);
    return this.#requests.getOrInsertComputed(id, () =>
      this.#request(id, bytes).finally(() => this.#requests.delete(id)),
    );
  }

  async #request(id: NodeId, bytes: number): Promise<boolean> {
    const { router, runtime, peer } = this.#services;
    const { system } = router;
    const response = new Promise<Uint8Array>((resolve, reject) =>
      peer(id)?.call(system.id, PeerMethod.makeRoom, system.leadership.term, packNumbers(bytes), (error, body) =>
        error === undefined ? resolve(body) : reject(error),
      ),
    );
    try {
      const body = await within(response, limits.historyWaitMs + limits.spaceQueryTimeoutMs, runtime.timers);
      return unpackNumbers(body, 1)[0] === 1;
    } catch (error) {
      // These two come from a member without the bound. One that fails otherwise is not known to be full.
      return !errors.notLeaderOfTerm.is(error) && statusOfError(error).code !== Code.unimplemented;
    }
  }

  /** Compacts until the history is within its budget. */
  async #trim(): Promise<typeof AGAIN | undefined> {
    let steps = 0;
    for (; this.#excessBytes() > 0; steps++) {
      // The history of an earlier compaction counts until it is removed, and must not cause another one.
      await this.#untilRemoved();
      const excessBytes = this.#excessBytes();
      // Changes that create keys free nothing, so the steps grow until they are past those.
      if (excessBytes === 0 || !(await this.#compact(excessBytes * 2 ** steps))) break;
    }
    return steps === 0 ? AGAIN : undefined;
  }

  async #untilRemoved(): Promise<void> {
    for (;;) {
      const removals = this.#stores.flatMap((store) => store.historyRemoval ?? []);
      if (removals.length === 0) return;
      await Promise.all(removals);
    }
  }

  #excessBytes(): number {
    if (!this.#mayCompact) return 0;
    const { store } = this.#services.router.system;
    const { usedBytes, historyBytes } = this.#use();
    this.#peakKeysBytes = Math.min(usedBytes, Math.max(this.#peakKeysBytes, usedBytes - historyBytes));
    // A partition that has missed a compaction frees its history when it has a leader again.
    const use = this.#use((one) => one.compactRevision >= store.compactRevision);
    this.#residueBytes = Math.min(this.#residueBytes, use.historyBytes);
    let waitingBytes: number | undefined;
    for (const { bytes } of this.#waiting) waitingBytes = Math.max(waitingBytes ?? bytes, bytes);
    const residueBytes = waitingBytes === undefined ? this.#residueBytes : 0;
    return excessHistory(
      { ...use, historyBytes: use.historyBytes - residueBytes },
      { waitingBytes, hasAlarm: store.hasAlarm(AlarmType.NOSPACE), peakKeysBytes: this.#peakKeysBytes },
    );
  }

  /** Compacts the oldest changes, of about `bytes`. Resolves to false if everything is compacted already. */
  async #compact(bytes: number): Promise<boolean> {
    const { router, runtime } = this.#services;
    const { store } = router.system;
    const stores = this.#stores;
    const compacted = Math.max(0, store.compactRevision, ...stores.map((one) => one.compactRevision));
    const newest = Math.max(...stores.map((one) => one.revision));
    if (Math.min(newest, this.#revisionMax) <= compacted) return false;
    const bytesAfter = (revision: number): number => stores.reduce((sum, one) => sum + one.bytesAfter(revision), 0);
    const wanted = revisionAfter({ compacted, newest, bytesAfter }, bytes);
    const revision = store.abandoned.next(Math.min(wanted, this.#revisionMax));
    const use = this.#use();
    if (await compactUnlessDone(this.#services, revision)) {
      this.compactions++;
      this.lastMs = runtime.clock.monotonicMs();
      runtime.logger.info({ revision, ...use }, 'auto-compaction: compacted early, to stay within the space quota');
    }
    this.#peakKeysBytes = 0;
    await this.#untilRemoved();
    // The deletions of this revision stay until a later compaction.
    if (revision >= newest) this.#residueBytes = Math.max(0, this.#use().historyBytes - bytesAfter(revision - 1));
    return true;
  }

  /** How far this member may compact. */
  get #revisionMax(): number {
    return this.boundsAllHistory ? Number.POSITIVE_INFINITY : (this.#services.holds?.overdueRevision ?? 0);
  }

  /** A standby follows the compactions of its source, and a learner's quota refuses no write. */
  get #mayCompact(): boolean {
    const { memberId, router } = this.#services;
    const { quotaBytes, standby, memberTable } = router.system.store;
    const revisionMax = this.#revisionMax;
    const canFree = (one: Store): boolean => one.compactRevision < revisionMax || one.historyRemoval !== undefined;
    if (!this.boundsAllHistory && (revisionMax === 0 || !this.#stores.some(canFree))) return false;
    return quotaBytes > 0 && !standby.isReadOnly && memberTable.members.get(memberId)?.isLearner !== true;
  }

  /** The history of the stores that `counts` rejects is treated like current keys. */
  #use(counts: (store: Store) => boolean = () => true): QuotaUse {
    const { quotaBytes } = this.#services.router.system.store;
    const usedBytes = quotaBytes - quotaBytesLeft(this.#groups);
    const historyBytes = historyBytesOf(this.#stores.filter(counts), quotaBytes);
    return { quotaBytes, usedBytes, historyBytes };
  }

  get #groups(): readonly GroupHandle[] {
    return this.#services.router.groups;
  }

  get #stores(): Store[] {
    return this.#groups.filter(({ isHere }) => isHere).map(({ store }) => store);
  }
}
