// Decides whether a member can take data. Everything that places replicas or moves keys asks here
// (docs/design/partitions.md). Pure.

import { bytesText } from '../../bytes.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import { countedCopies } from '../../mvcc/eval/request-checks.js';
import type { NodeId } from '../../raft/raft-types.js';

/** Fractions of a member's quota. */
export const Fill = {
  /** A partition below this size takes no notable space from clients. */
  negligible: 0.01,
  /** The cluster fills a member this far by its own choice. The rest is left to clients. */
  normal: 0.8,
  /** From here on, data is moved off a member. */
  urgent: 0.9,
  /** An operator's request or an urgent move fills a member this far. NOSPACE ends below it. */
  max: 0.97,
} as const;

/** Partitions are never quite equal, so a member with as many as another may have only this part of its space left. */
const UNEVEN_SHARE = 2 / 3;

export interface StoredSize {
  /** Current keys and history, without the copies that moved keys have left behind. */
  readonly countedBytes: number;
  readonly copiesBytes: number;
}

export interface MemberSpace {
  /** 0 or less: no quota. */
  readonly quotaBytes: number;
  /** What its replicas occupy plus the free space of its volume. Undefined if that is unknown. */
  readonly volumeBytes?: number | undefined;
  /** The member has not been heard from, so its quota is a guess. */
  readonly isUnknown?: boolean;
  /** The partitions of which it stores a replica, wanted or not. */
  readonly replicas?: readonly number[];
}

export interface SpaceView {
  /** A member without an entry has unlimited space. */
  readonly members: ReadonlyMap<NodeId, MemberSpace>;
  /** By partition. One without an entry is empty. */
  readonly sizes: ReadonlyMap<number, StoredSize>;
}

const UNLIMITED_SPACE: SpaceView = { members: new Map(), sizes: new Map() };

/** How far new replicas may fill a member, in fractions of its quota. */
export interface Allowance {
  readonly fill: number;
  /** Applies instead if another holder of the data has no more space left, so that clients lose none. */
  readonly fillLikeHolder: number;
}

export const AS_REQUESTED: Allowance = { fill: Fill.max, fillLikeHolder: Number.POSITIVE_INFINITY };

/** The allowance for replicas that the cluster places by itself among these members. */
export function allowanceAmong(members: readonly { readonly down: boolean }[], replicationFactor: number): Allowance {
  // Every member holds everything, as in etcd, so no placement is better than another.
  if (members.length <= replicationFactor) return { fill: Fill.normal, fillLikeHolder: Number.POSITIVE_INFINITY };
  // A repair beyond `urgent` would be undone at once (relief.ts).
  return { fill: Fill.normal, fillLikeHolder: members.some(({ down }) => down) ? Fill.urgent : Fill.max };
}

export interface Shortage {
  readonly member: NodeId;
  readonly of: 'quota' | 'disk' | 'report';
  /** By how much the quota or the volume would have to grow. */
  readonly bytes: number;
}

/** The bytes that count against a quota. Copies of moved keys are exempt, up to a limit. */
export function chargedBytes({ countedBytes, copiesBytes }: StoredSize, quotaBytes: number): number {
  return countedBytes + countedCopies(copiesBytes, quotaBytes);
}

export function totalOf(sizes: Iterable<StoredSize | undefined>): StoredSize {
  const total = { countedBytes: 0, copiesBytes: 0 };
  for (const size of sizes) {
    total.countedBytes += size?.countedBytes ?? 0;
    total.copiesBytes += size?.copiesBytes ?? 0;
  }
  return total;
}

/** What a member lacks to store `size` within the fraction `fill` of its quota and of its volume. */
export function shortageOf(member: NodeId, space: MemberSpace, size: StoredSize, fill: number): Shortage | undefined {
  const { quotaBytes, volumeBytes = Number.POSITIVE_INFINITY } = space;
  const quotaNeeded = Math.ceil(chargedBytes(size, quotaBytes) / fill);
  if (quotaBytes > 0 && quotaNeeded > quotaBytes) return { member, of: 'quota', bytes: quotaNeeded - quotaBytes };
  const volumeNeeded = Math.ceil((size.countedBytes + size.copiesBytes) / Math.min(1, fill));
  return volumeNeeded > volumeBytes ? { member, of: 'disk', bytes: volumeNeeded - volumeBytes } : undefined;
}

/** How many more bytes of keys fit into the fraction `fill` of a member's quota, and into its volume. */
export function bytesLeft(space: MemberSpace, size: StoredSize, fill: number): Record<'quota' | 'disk', number> {
  const { quotaBytes, volumeBytes = Number.POSITIVE_INFINITY } = space;
  return {
    quota: quotaBytes > 0 ? fill * quotaBytes - chargedBytes(size, quotaBytes) : Number.POSITIVE_INFINITY,
    disk: volumeBytes - size.countedBytes - size.copiesBytes,
  };
}

/** What a member lacks for a key move that changes what it stores. A limit that the move brings no closer is no obstacle. */
export function moveShortage(
  member: NodeId,
  space: MemberSpace,
  before: StoredSize,
  after: StoredSize,
  fill: number,
): Shortage | undefined {
  const [had, has] = [bytesLeft(space, before, fill), bytesLeft(space, after, fill)];
  // The sums differ by rounding even if a member has both partitions.
  const of = (['quota', 'disk'] as const).find((limit) => has[limit] < Math.min(0, had[limit] - 1));
  return of && { member, of, bytes: Math.ceil(-has[of] / (of === 'quota' ? fill : 1)) };
}

/** Completes a sentence that begins with the member. */
export function shortageText({ of, bytes }: Pick<Shortage, 'of' | 'bytes'>): string {
  if (of === 'report') return 'has not reported its space yet';
  return `needs ${bytesText(bytes)} more ${of === 'quota' ? 'in --quota-backend-bytes' : 'disk space'}`;
}

/** Throws RpcError if there is a shortage. `what` names the data. */
export function refuseIfShort(what: string, shortage: Shortage | undefined): void {
  if (shortage !== undefined) throw errors.doesNotFit(what, shortage.member, shortageText(shortage));
}

/** Which members hold which partitions, in fact or in a plan, and what more they can take. */
export class SpaceLedger {
  readonly #view: SpaceView;
  readonly #held = new Map<NodeId, Set<number>>();
  /** The part of `#held` that is not placed on its member. */
  readonly #unplaced = new Map<NodeId, Set<number>>();

  constructor(view: SpaceView | undefined, holders: Iterable<readonly [partition: number, ids: Iterable<NodeId>]>) {
    this.#view = view ?? UNLIMITED_SPACE;
    for (const [partition, ids] of holders) for (const id of ids) this.add(id, partition);
  }

  add(id: NodeId, partition: number): void {
    this.#held.set(id, (this.#held.get(id) ?? new Set<number>()).add(partition));
    this.#unplaced.get(id)?.delete(partition);
  }

  /** Adds a replica that takes space on its member, but may be leaving or gone, and so is no reason to fill another one. */
  addUnplaced(id: NodeId, partition: number): void {
    if (this.#held.get(id)?.has(partition)) return;
    this.add(id, partition);
    this.#unplaced.getOrInsertComputed(id, () => new Set()).add(partition);
  }

  remove(id: NodeId, partition: number): void {
    this.#held.get(id)?.delete(partition);
  }

  bytesOf(partition: number): number {
    return this.#view.sizes.get(partition)?.countedBytes ?? 0;
  }

  /** What the member stores if it also holds `added`. */
  storedBy(id: NodeId, added: readonly number[] = []): StoredSize {
    const held = this.#held.get(id) ?? new Set();
    return this.#sizeOf([...held, ...added.filter((partition) => !held.has(partition))]);
  }

  /** The fraction of its quota that the member uses if it also holds `added`; 0 without a quota. */
  fillOf(id: NodeId, added: readonly number[] = []): number {
    const { quotaBytes } = this.#spaceOf(id);
    return quotaBytes > 0 ? chargedBytes(this.storedBy(id, added), quotaBytes) / quotaBytes : 0;
  }

  /** Why the member cannot take replicas of these partitions; undefined if it can. */
  shortage(id: NodeId, partitions: readonly number[], allowance: Allowance): Shortage | undefined {
    const added = this.#sizeOf(partitions);
    if (added.countedBytes + added.copiesBytes === 0) return undefined;
    const space = this.#spaceOf(id);
    const after = this.storedBy(id, partitions);
    const negligibleBytes = Fill.negligible * (space.quotaBytes > 0 ? space.quotaBytes : limits.quotaBytesDefault);
    if (space.isUnknown && after.countedBytes > negligibleBytes) return { member: id, of: 'report', bytes: 0 };
    const fill = Math.max(allowance.fill, added.countedBytes < negligibleBytes ? Fill.urgent : 0);
    const shortage = shortageOf(id, space, after, fill);
    if (shortage === undefined || !this.#hasFullerHolder(id, partitions)) return shortage;
    // No placement can do better than a member that stores nothing else.
    const isAlone = after.countedBytes - added.countedBytes < negligibleBytes;
    return shortageOf(id, space, after, isAlone ? Number.POSITIVE_INFINITY : allowance.fillLikeHolder) && shortage;
  }

  /** Whether the member still stores a former replica, beside which its volume has no space for a snapshot. */
  isBlockedByOldCopy(id: NodeId, partition: number): boolean {
    const { replicas, volumeBytes = Number.POSITIVE_INFINITY } = this.#spaceOf(id);
    const { countedBytes, copiesBytes } = totalOf([this.storedBy(id), this.#view.sizes.get(partition)]);
    return replicas?.includes(partition) === true && countedBytes + copiesBytes > volumeBytes;
  }

  /** Whether another holder of one of the partitions has no more of its quota left than `id` would have. */
  #hasFullerHolder(id: NodeId, partitions: readonly number[]): boolean {
    const left = this.#bytesLeft(id, this.storedBy(id, partitions));
    const count = new Set([...(this.#held.get(id) ?? []), ...partitions]).size;
    return [...this.#held].some(([other, held]) => {
      const placed = [...held].filter((partition) => !this.#unplaced.get(other)?.has(partition));
      if (other === id || !partitions.some((partition) => placed.includes(partition))) return false;
      const otherLeft = this.#bytesLeft(other, this.#sizeOf(placed));
      return otherLeft <= left || (count <= placed.length && UNEVEN_SHARE * otherLeft <= left);
    });
  }

  #bytesLeft(id: NodeId, stored: StoredSize): number {
    const { quotaBytes } = this.#spaceOf(id);
    const limit = quotaBytes > 0 ? quotaBytes : Number.MAX_SAFE_INTEGER;
    return limit - chargedBytes(stored, quotaBytes);
  }

  #sizeOf(partitions: readonly number[]): StoredSize {
    return totalOf(partitions.map((partition) => this.#view.sizes.get(partition)));
  }

  #spaceOf(id: NodeId): MemberSpace {
    return this.#view.members.get(id) ?? { quotaBytes: 0 };
  }
}
