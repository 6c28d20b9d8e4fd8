// How much history a member may keep within its space quota, and up to which revision it compacts. Pure.

import { firstIndex } from '../collections.js';
import { countedCopies } from '../mvcc/eval/request-checks.js';
import { CHANGE_HEAD_BYTES } from '../mvcc/format/state-records.js';
import { Fill } from '../placement/space/space-rule.js';

/** Fractions of the quota. */
const Share = {
  /** History may fill the store this far. That is below `Fill.normal` and the alerts, so it causes no split or warning. */
  fill: 0.75,
  /** The most that one compaction frees beyond what is too much. */
  step: 0.1,
  /** Less history than this is not worth a compaction, however full the store is. */
  least: 0.01,
} as const;

export interface QuotaUse {
  readonly quotaBytes: number;
  readonly usedBytes: number;
  /** The part of `usedBytes` that a compaction can free: replaced versions, deletions and the copies of moved keys. */
  readonly historyBytes: number;
}

type StoreSizes = Readonly<Record<'quotaUsedBytes' | 'sizeInUseBytes' | 'keyCount' | 'movedBytes', number>>;

export function historyBytesOf(stores: readonly StoreSizes[], quotaBytes: number): number {
  let [replacedBytes, copiesBytes] = [0, 0];
  for (const { quotaUsedBytes, sizeInUseBytes, keyCount, movedBytes } of stores) {
    replacedBytes += Math.max(0, quotaUsedBytes - sizeInUseBytes - keyCount * CHANGE_HEAD_BYTES);
    copiesBytes += movedBytes;
  }
  return replacedBytes + countedCopies(copiesBytes, quotaBytes);
}

/** Whether a write of `bytes` fits after a compaction, with enough to spare that the next write needs no other. */
export const canMakeRoom = ({ quotaBytes, usedBytes, historyBytes }: QuotaUse, bytes: number): boolean =>
  usedBytes - historyBytes + bytes <= (1 - Share.least) * quotaBytes;

export interface Pressure {
  /** The largest write that waits for room. */
  readonly waitingBytes: number | undefined;
  /** Whether the NOSPACE alarm is active. */
  readonly hasAlarm: boolean;
  /** The most that the current keys have taken, if some have been deleted since. */
  readonly peakKeysBytes?: number;
}

/** How far history may fill a store with these current keys. */
const fillMark = (keysBytes: number, quotaBytes: number): number =>
  Math.max(Share.fill * quotaBytes, (keysBytes + quotaBytes) / 2, keysBytes + Share.least * quotaBytes);

/** How much history a compaction should free now; 0 if none is due. */
export function excessHistory(use: QuotaUse, { waitingBytes, hasAlarm, peakKeysBytes = 0 }: Pressure): number {
  const { quotaBytes, usedBytes, historyBytes } = use;
  const keysBytes = usedBytes - historyBytes;
  const roomBytes = quotaBytes - keysBytes;
  // A deletion turns keys into history without filling the store. A compaction for that would prevent its undo.
  let budgetBytes = fillMark(Math.max(keysBytes, peakKeysBytes), quotaBytes) - keysBytes;
  // The alarm ends below `Fill.max`, which the usual budget may exceed.
  const belowAlarmBytes = Fill.max * quotaBytes - keysBytes;
  if (hasAlarm && belowAlarmBytes >= 0) budgetBytes = Math.min(budgetBytes, belowAlarmBytes);
  if (waitingBytes !== undefined && canMakeRoom(use, waitingBytes))
    budgetBytes = Math.min(budgetBytes, roomBytes - waitingBytes - 1);
  if (historyBytes <= budgetBytes) return 0;
  return historyBytes - budgetBytes + Math.min(Share.step * quotaBytes, budgetBytes / 2);
}

export interface Changes {
  /** The revision of the last compaction, which must be below `newest`. */
  readonly compacted: number;
  readonly newest: number;
  /** The size of the changes after a revision. */
  bytesAfter(revision: number): number;
}

/**
 * The revision up to which the oldest changes have `bytes`. It leaves at least the newer half of the changes, because a
 * small deletion can free much, and a backup or a standby may still need the rest.
 */
export function revisionAfter({ compacted, newest, bytesAfter }: Changes, bytes: number): number {
  const allBytes = bytesAfter(compacted);
  // A restore can skip a billion revisions, which must not take a compaction each.
  if (allBytes === 0) return newest;
  const keptBytes = Math.max(allBytes - bytes, allBytes / 2);
  return firstIndex(compacted + 1, newest, (revision) => bytesAfter(revision) <= keptBytes);
}
