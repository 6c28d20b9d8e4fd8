// Converts a member's groups to segments once the upgrade is finished, and frees the space of the old records
// (docs/design/membership.md).
//
// Invariant: a group has segments only if identity.json durably has a format that releases before 0.2.0 refuse. They
// would see no keys. [compat:data]

import { ConversionStatus } from '../../../proto/gen/upgrade.js';
import { EMPTY } from '../../../proto/wire.js';
import type { DataDirectory } from '../../data-directory/data-directory.js';
import type { IdentityFile } from '../../data-directory/identity-file.js';
import { layoutFor } from '../../data-directory/member-identity.js';
import { invariant } from '../../errors.js';
import type { Conversion } from '../../kv/node-services.js';
import { limits } from '../../limits.js';
import type { DiskStatus } from '../../multiraft/disk-policy.js';
import { PeerMethod } from '../../multiraft/group-handle.js';
import type { Group } from '../../multiraft/replica/group.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import { MemberCall, type MemberCallServices } from '../../observability/diagnostics/member-calls.js';
import { bytesText } from '../../observability/doctor/wording.js';
import { AGAIN, retry } from '../../runtime/retry.js';
import { sleep } from '../../runtime/sleep.js';

export interface LayoutConversionOptions extends MemberCallServices {
  readonly groups: readonly Group[];
  readonly data: Pick<DataDirectory, 'stores' | 'spareBytes' | 'usedBytes'>;
  readonly identity: IdentityFile;
  readonly disks: Pick<DiskStatus, 'isFull' | 'stall'>;
}

/** An empty state switches by itself. */
const isUnconverted = ({ store }: Group): boolean => store.layout === 'records' && store.sizeBytes + store.keyCount > 0;

/** The uncompressed size of a state in segments: all changes, and a record for each key. */
const copyBytesOf = ({ sizeBytes, keyCount }: MvccStore): number =>
  sizeBytes + Math.min(sizeBytes, keyCount * limits.inlineValueBytesMax);

export class LayoutConversion implements Conversion {
  readonly #options: LayoutConversionOptions;
  readonly #members: MemberCall;
  readonly #closed = new AbortController();
  #isStarted = false;
  #isRunning = false;
  #hasTurn = false;
  #problem = '';
  /** Of the group that is being converted. */
  #copiedBytes = 0;
  /** What the members ahead of this one last reported, and since when. */
  #ahead = { members: '', bytes: 0, sinceMs: 0 };

  constructor(options: LayoutConversionOptions) {
    this.#options = options;
    this.#members = new MemberCall(options, PeerMethod.memberConversion, () => ConversionStatus.encode(this.status()));
    options.identity.onWritten(() => this.#check());
    for (const group of options.groups) {
      group.onVisible(() => isUnconverted(group) && this.#check());
      // A leader that has not converted yet sends the old layout. One that has segments has sent its cluster version
      // before, and the transport has held its messages until that was durable.
      group.store.onReset(() => {
        invariant(group.store.layout === 'records' || this.#isAllowed, 'received segments before the data format');
        this.#check();
      });
    }
  }

  /** Call once the member has joined, and so is connected to the members with which it takes turns. */
  start(): void {
    this.#isStarted = true;
    this.#check();
  }

  /** The stores cancel their own work when they close. The next start continues. */
  close(): void {
    this.#closed.abort();
  }

  status(): ConversionStatus {
    if (!this.#isDue) return ConversionStatus.empty();
    return {
      isPending: true,
      isWaiting: this.#isRunning && !this.#hasTurn,
      isConverting: this.#hasTurn,
      remainingBytes: Math.max(0, this.#unconvertedBytes - this.#copiedBytes),
      problem: this.#diskProblem ?? this.#problem,
    };
  }

  async statuses(): Promise<Map<bigint, ConversionStatus>> {
    const { responses } = await this.#members.all(EMPTY);
    return new Map(responses.map(({ memberId, body }) => [memberId, ConversionStatus.decode(body)]));
  }

  get #isAllowed(): boolean {
    return layoutFor(this.#options.identity.durable) === 'segments';
  }

  get #isDue(): boolean {
    const { identity, groups } = this.#options;
    return identity.durable.hasOldRecords === true || groups.some(isUnconverted);
  }

  get #unconvertedBytes(): number {
    return this.#options.groups.filter(isUnconverted).reduce((sum, { store }) => sum + store.sizeBytes, 0);
  }

  get #diskProblem(): string | undefined {
    const { isFull, stall } = this.#options.disks;
    return isFull ? 'its disk is full' : stall === undefined ? undefined : 'its disk is stalled';
  }

  #check(): void {
    if (this.#isRunning || !this.#isStarted || this.#closed.signal.aborted || !this.#isAllowed || !this.#isDue) return;
    this.#isRunning = true;
    const policy = {
      pauseMs: limits.conversionCheckMs,
      pauseMsMax: limits.conversionRetryMsMax,
      onRetry: (error: unknown) => this.#report(`the last attempt failed: ${error}`),
    };
    void retry(this.#options.runtime, policy, (pause) => this.#attempt(pause), { signal: this.#closed.signal }).then(
      () => {
        this.#isRunning = false;
        this.#check();
      },
    );
  }

  #report(problem: string): void {
    if (problem !== '' && problem !== this.#problem)
      this.#options.runtime.logger.warn({ reason: problem }, 'cannot convert the data to segments; retrying');
    this.#problem = problem;
  }

  async #attempt(pause: { ms: number }): Promise<undefined | typeof AGAIN> {
    const { groups, runtime } = this.#options;
    const first = groups.find(isUnconverted);
    // What an earlier attempt has left may be the space that is missing.
    const shortage = this.#diskProblem ?? (await this.#shortageFor(first));
    if (shortage !== undefined && this.#diskProblem === undefined) await this.#freeOldRecords();
    this.#report(shortage ?? '');
    if (shortage !== undefined) {
      pause.ms = Math.min(pause.ms, limits.conversionSpaceCheckMsMax);
      return AGAIN;
    }
    if (!(await this.#isOwnTurn())) {
      pause.ms = limits.conversionCheckMs;
      return AGAIN;
    }
    const startMs = runtime.clock.monotonicMs();
    runtime.logger.info({ bytes: this.#unconvertedBytes }, 'converting the data to segments');
    this.#hasTurn = true;
    try {
      for (const group of groups) {
        if (!isUnconverted(group)) continue;
        if ((await this.#shortageFor(group)) !== undefined || !(await this.#convert(group))) return AGAIN;
      }
      await this.#freeOldRecords();
    } finally {
      this.#hasTurn = false;
    }
    const durationMs = Math.round(runtime.clock.monotonicMs() - startMs);
    runtime.logger.info({ durationMs }, 'converted the data to segments');
    return undefined;
  }

  /** Why the second copy of a group does not fit; undefined if it does. */
  async #shortageFor(group: Group | undefined): Promise<string | undefined> {
    if (group === undefined) return undefined;
    const { data } = this.#options;
    const spareBytes = await data.spareBytes();
    if (copyBytesOf(group.store) <= spareBytes) return undefined;
    // Both layouts are compressed, and the new one is the smaller.
    const bytes = Math.min(copyBytesOf(group.store), await data.usedBytes());
    if (bytes <= spareBytes) return undefined;
    // Rounded up, so that the text does not change with every write.
    const step = 2 ** Math.floor(Math.log2(bytes) - 3);
    return `it needs ${bytesText(Math.ceil(bytes / step) * step)} of free disk space beyond the reserve`;
  }

  /**
   * Members go in the order of their IDs, after any that has started. One that does not respond, or has a problem, is
   * passed over. Turns only keep a quorum at full speed, so it is harmless if two members start at the same moment.
   */
  async #isOwnTurn(): Promise<boolean> {
    const { memberId: self, runtime } = this.#options;
    if (this.#unconvertedBytes < limits.conversionTurnBytesMin) return true;
    const ahead = [...(await this.statuses())].filter(
      ([id, { isConverting, isWaiting, problem }]) => problem === '' && (isConverting || (isWaiting && id < self)),
    );
    if (ahead.length === 0) return true;
    const nowMs = runtime.clock.monotonicMs();
    // Writes make the remainder of a member grow even if it hangs, so only a new minimum is progress.
    const active = ahead.filter(([, { isConverting }]) => isConverting);
    const members = `${ahead.map(([id]) => id)} ${active.map(([id]) => id)}`;
    const bytes = active.reduce((sum, [, { remainingBytes }]) => sum + remainingBytes, 0);
    if (members !== this.#ahead.members || bytes < this.#ahead.bytes) this.#ahead = { members, bytes, sinceMs: nowMs };
    return nowMs - this.#ahead.sinceMs >= limits.conversionTurnStalledMs;
  }

  /** Resolves to false if the conversion was cancelled. */
  async #convert(group: Group): Promise<boolean> {
    const { identity, runtime } = this.#options;
    const { signal } = this.#closed;
    signal.throwIfAborted();
    if (identity.durable.hasOldRecords !== true) await identity.record({ hasOldRecords: true });
    let resumedMs = runtime.clock.monotonicMs();
    try {
      await group.store.convert('segments', {
        isCancelled: () => signal.aborted || this.#options.disks.isFull,
        copied: (bytes) => {
          this.#copiedBytes += bytes;
        },
        rest: async () => {
          const workedMs = runtime.clock.monotonicMs() - resumedMs;
          if (workedMs < limits.conversionSliceMs) return;
          const pauseMs = Math.max(limits.conversionPauseMsMin, Math.min(workedMs, limits.conversionPauseMsMax));
          await sleep(runtime.timers, pauseMs, signal);
          resumedMs = runtime.clock.monotonicMs();
        },
      });
    } finally {
      this.#copiedBytes = 0;
    }
    return !isUnconverted(group);
  }

  /** LevelDB would keep the deleted records for ever, because nothing is written near them any more. */
  async #freeOldRecords(): Promise<void> {
    const { identity, groups, data, runtime } = this.#options;
    const { signal } = this.#closed;
    if (identity.durable.hasOldRecords !== true) return;
    while (!signal.aborted && groups.some(({ store }) => store.hasLeftovers))
      await sleep(runtime.timers, limits.conversionPauseMsMax, signal);
    signal.throwIfAborted();
    await data.stores.state.compactAll();
    signal.throwIfAborted();
    await identity.record({ hasOldRecords: undefined });
  }
}
