// What the checks work on, and what they return.

import { Absence, type AbsentMember, type MemberReport, type Severity } from '../../../proto/gen/diagnostics.js';
import { capitalized, durationText } from './wording.js';

const SYNC_STALL_MS = 2_000;
const DISK_FULL_BELOW_BYTES = 2 ** 20;

export interface PrefixBytes {
  readonly prefix: Uint8Array;
  readonly keys: number;
  readonly liveBytes: number;
  readonly historyBytes: number;
}

export interface StoredUsage {
  readonly total: PrefixBytes;
  /** The most specific prefix that stands out. Undefined if none does. */
  readonly largest: PrefixBytes | undefined;
}

export interface Evidence {
  /** The name of the member that collected the reports. */
  readonly collector: string;
  /** When the reports were requested and when the last one arrived, by the collector's clock. */
  readonly startMs: number;
  readonly endMs: number;
  /** Never empty: it has the collector's own report. */
  readonly reports: readonly MemberReport[];
  readonly absent: readonly AbsentMember[];
  /** Undefined if the store is too small to matter, or if its usage could not be read in time. */
  readonly stored?: StoredUsage | undefined;
}

export interface Member {
  readonly memberId: bigint;
  readonly name: string;
}

/** A Finding without the name of its check. */
export interface Problem {
  readonly severity: Severity;
  readonly summary: string;
  readonly cause: string;
  readonly action: string;
  readonly members?: readonly Member[];
}

/** A pure function. */
export type Check = (evidence: Evidence) => Problem[];

export function memberOf({ reports, absent }: Evidence, memberId: bigint): Member {
  return [...reports, ...absent].find((m) => m.memberId === memberId) ?? { memberId, name: memberId.toString(16) };
}

/** A member that the collector cannot reach still runs if another member is connected to it. */
export function isRunning({ reports, absent }: Evidence, memberId: bigint): boolean {
  if (reports.some((report) => report.memberId === memberId)) return true;
  const reason = absent.find((member) => member.memberId === memberId)?.reason;
  if (reason === Absence.FAILED) return true;
  // The connections of a member that hangs stay open for a while.
  if (reason === Absence.NO_RESPONSE) return false;
  return reports.some(({ peers }) => peers.some((peer) => peer.memberId === memberId && peer.isConnected));
}

/** Why the member's writes make no progress; undefined if they do. */
export function stallOf({ diskStall, syncPendingMs }: MemberReport): string | undefined {
  if (syncPendingMs > SYNC_STALL_MS)
    return `A write of its log began ${durationText(syncPendingMs)} ago and has not finished.`;
  return diskStall === '' ? undefined : `${capitalized(diskStall)}.`;
}

/** A disk without free space is full even if its member has not noticed yet. */
export const hasFullDisk = ({ isDiskFull, disks }: MemberReport): boolean =>
  isDiskFull || disks.some(({ availableBytes, sizeBytes }) => sizeBytes > 0 && availableBytes < DISK_FULL_BELOW_BYTES);

/** The item with the highest score; undefined if there is none. */
export function highest<T>(items: readonly T[], score: (item: T) => number): T | undefined {
  return items.reduce<T | undefined>(
    (best, item) => (best === undefined || score(item) > score(best) ? item : best),
    undefined,
  );
}

export const settingOf = ({ settings }: MemberReport, name: string): string =>
  settings.find((setting) => setting.name === name)?.value ?? '';
