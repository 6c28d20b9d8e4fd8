// How far each backup and standby has copied, so that a timed compaction can wait for them (docs/design/backup.md).
//
// The positions are in no Raft log, because members of 0.6.0 could not apply them. Each member keeps them in a file, and
// the members merge their tables after every report and before every timed compaction. Merging is commutative, and an
// outdated position only keeps more history.

import { CopyPosition, HoldTable } from '../../proto/gen/changes.js';
import { messageOf } from '../errors.js';
import { limits } from '../limits.js';
import { PeerMethod } from '../multiraft/group-handle.js';
import type { NodeId } from '../raft/raft-types.js';
import { within } from '../runtime/within.js';
import { decodeJsonFile, encodeJsonFile } from '../storage/json-file.js';
import type { Hold, Holds, NodeServices } from './node-services.js';

type Services = Pick<
  NodeServices,
  'checkedClock' | 'clusterId' | 'config' | 'jobs' | 'memberId' | 'peer' | 'router' | 'runtime'
>;

const holderOf = ({ isStandby, name }: CopyPosition): string => (isStandby ? `standby ${name}` : `backup ${name}`);

export class CompactionHolds implements Holds {
  readonly #services: Services;
  readonly #file: string;
  readonly #incarnation: bigint;
  /** By holder. */
  readonly #positions = new Map<string, CopyPosition>();
  /** The positions that were already behind a timed compaction when they arrived. */
  readonly #arrivedBehind = new WeakSet<CopyPosition>();
  #overdueRevision = 0;
  #isSaved = true;
  readonly #loaded: Promise<void>;
  readonly #saveSoon: () => void;

  /** `incarnation` is that of the data directory, or 0 if the member has yet to learn it. */
  constructor(services: Services, incarnation: bigint) {
    const { config, jobs, router, runtime } = services;
    this.#services = services;
    this.#incarnation = incarnation;
    this.#file = `${config.dataDir}/member/holds.json`;
    this.#loaded = this.#load().catch((error: unknown) => {
      this.#isSaved = false;
      runtime.logger.warn(
        { error: messageOf(error) },
        'auto-compaction: cannot read how far backups and standbys have copied; the other members and the next reports replace that record',
      );
    });
    const serve = async (body: Uint8Array): Promise<Uint8Array> => {
      await this.#loaded;
      this.#merge(HoldTable.decode(body));
      return HoldTable.encode(this.#table);
    };
    const isServedByAnyMember = (): boolean => true;
    router.system.setLeaderHandler(PeerMethod.compactionHolds, serve, isServedByAnyMember);
    this.#saveSoon = jobs.onEveryMember('compaction-holds', limits.historyCheckMs, () => this.#save());
  }

  get overdueRevision(): number {
    return this.#overdueRevision;
  }

  get all(): Hold[] {
    const nowMs = this.#services.checkedClock.wallMs();
    return this.#table.positions.map((position) => ({
      holder: holderOf(position),
      isStandby: position.isStandby,
      revision: position.revision,
      ageMs: Math.max(0, Math.round(nowMs - position.timeMs)),
    }));
  }

  get waitedFor(): Hold[] {
    return this.all.filter(({ revision }) => revision < this.#overdueRevision);
  }

  get lagging(): Hold[] {
    return this.waitedFor.filter(({ holder }) => {
      const position = this.#positions.get(holder) as CopyPosition;
      return this.#arrivedBehind.has(position) || this.#isSilent(position);
    });
  }

  note({ name, isStandby, revision: copied }: Pick<CopyPosition, 'name' | 'isStandby' | 'revision'>): void {
    const revision = Math.max(copied, this.#services.router.system.store.compactRevision);
    const position = { ...CopyPosition.empty(), name: name.slice(0, limits.holderNameLengthMax), isStandby, revision };
    // The report must replace the last one, even if another member's clock has stamped that.
    const lastMs = this.#positions.get(holderOf(position))?.timeMs ?? 0;
    const timeMs = Math.max(lastMs + 1, Math.ceil(this.#services.checkedClock.wallMs()));
    this.#merge({ overdueRevision: 0, positions: [{ ...position, timeMs }] });
    void this.#exchange();
  }

  async allowedRevision(due: number): Promise<number> {
    await this.#exchange();
    const allowed = Math.min(due, ...this.all.map(({ revision }) => revision));
    if (allowed < due) {
      this.#merge({ overdueRevision: due, positions: [] });
      await this.#exchange();
    }
    return allowed;
  }

  get #table(): HoldTable {
    return {
      overdueRevision: this.#overdueRevision,
      positions: this.#positions
        .values()
        .filter((one) => this.#isOfUse(one))
        .toArray(),
    };
  }

  /** A consumer that a compaction has passed needs a new snapshot anyway. One that is silent for too long was removed. */
  #isOfUse({ revision, timeMs }: CopyPosition): boolean {
    const { checkedClock, router } = this.#services;
    const canResume = revision + 1 >= router.system.store.compactRevision;
    // A clock that was far ahead must not prolong the wait by as much.
    return canResume && Math.abs(checkedClock.wallMs() - timeMs) < limits.holdMsMax;
  }

  #isSilent({ timeMs }: CopyPosition): boolean {
    return Math.abs(this.#services.checkedClock.wallMs() - timeMs) > limits.holdSilentMs;
  }

  #merge({ overdueRevision, positions }: HoldTable): void {
    const isNewer = (one: CopyPosition): boolean => one.timeMs > (this.#positions.get(holderOf(one))?.timeMs ?? 0);
    const newer = positions.filter((one) => this.#isOfUse(one) && isNewer(one));
    if (newer.length === 0 && overdueRevision <= this.#overdueRevision) return;
    this.#overdueRevision = Math.max(this.#overdueRevision, overdueRevision);
    for (const one of newer) {
      this.#positions.set(holderOf(one), one);
      if (one.revision < this.#overdueRevision) this.#arrivedBehind.add(one);
    }
    const newestFirst = [...this.#positions.values()].sort((a, b) => b.timeMs - a.timeMs);
    for (const one of newestFirst.slice(limits.holdersMax)) this.#positions.delete(holderOf(one));
    this.#isSaved = false;
    this.#saveSoon();
  }

  /** Never rejects. A member that is down or runs 0.6.0 is passed over. */
  async #exchange(): Promise<void> {
    const { memberId, router } = this.#services;
    await this.#loaded;
    const others = [...router.system.store.memberTable.members.keys()].filter((id) => id !== memberId);
    await Promise.allSettled(others.map((id) => this.#exchangeWith(id)));
  }

  async #exchangeWith(id: NodeId): Promise<void> {
    const { router, runtime } = this.#services;
    const { system } = router;
    const peer = this.#services.peer(id);
    if (peer?.up !== true) return;
    const table = HoldTable.encode(this.#table);
    const response = new Promise<Uint8Array>((resolve, reject) =>
      peer.call(system.id, PeerMethod.compactionHolds, system.leadership.term, table, (error, body) =>
        error === undefined ? resolve(body) : reject(error),
      ),
    );
    this.#merge(HoldTable.decode(await within(response, limits.holdExchangeTimeoutMs, runtime.timers)));
  }

  /** A restored or forced cluster may keep its ID and its directories, but its revisions mean other changes. */
  get #history(): string {
    const { clusterId, router } = this.#services;
    return `${clusterId}-${this.#incarnation || router.system.store.memberTable.incarnation}`;
  }

  async #load(): Promise<void> {
    const { runtime } = this.#services;
    const stored = await runtime.disk.readFile(this.#file);
    if (stored === undefined) return;
    const table = JSON.parse(decodeJsonFile(this.#file, stored)) as HoldTable & { readonly history: string };
    if (table.history === this.#history) this.#merge(table);
  }

  async #save(): Promise<void> {
    const { runtime } = this.#services;
    await this.#loaded;
    this.#forgetUseless();
    if (this.#isSaved) return;
    const json = JSON.stringify({ history: this.#history, ...this.#table });
    this.#isSaved = true;
    await runtime.disk.writeFile(this.#file, encodeJsonFile(json)).catch((error: unknown) => {
      this.#isSaved = false;
      throw error;
    });
  }

  #forgetUseless(): void {
    for (const [holder, position] of this.#positions) {
      // A healthy consumer may be well past its last report, and replaces it soon.
      if (this.#isOfUse(position) || !this.#isSilent(position)) continue;
      this.#positions.delete(holder);
      this.#isSaved = false;
      if (position.revision >= this.#overdueRevision) continue;
      this.#services.runtime.logger.warn(
        { holder, copiedRevision: position.revision },
        'auto-compaction: has stopped waiting for a backup or a standby, which needs a new full copy unless it has caught up since its last report',
      );
    }
  }
}
