// Sizes a member's caches and buffers from one figure, its memory limit (docs/design/limits.md).

import { MiB } from '../../src/constants/units.js';
import { ConfigError } from '../../src/errors.js';
import { declaredLimits, type LimitName } from '../../src/limits.js';
import { ALLOCATOR_ENVIRONMENT } from './allocator.js';
import type { Settings, Warn } from './settings.js';

const FLAG = 'memory-limit-bytes';

/** The smallest limit under which a member is tested with ten times as much data. */
export const SMALLEST_BYTES = 256 * MiB;
/** Between this and `SMALLEST_BYTES`, a member serves light loads. */
const REFUSED_BELOW_BYTES = 192 * MiB;
/** From this limit on, a member has room for the freed memory that glibc keeps by default. */
const ANY_ARENAS_BYTES = 512 * MiB;
/** From this limit on, everything has its full size. */
export const FULL_BYTES = 1024 * MiB;

/**
 * The sizes at `SMALLEST_BYTES`. Invariant: none of them affects replicated state or makes the member reject a request,
 * so the members of a cluster may have different limits.
 */
export const SMALLEST_SIZES = {
  stateCacheBytes: 4 * MiB,
  stateWriteBufferBytes: 4 * MiB,
  mvccCacheBytesMax: 2 * MiB,
  keyIndexBytesMax: 8 * MiB,
  keyLogBytesMax: 1 * MiB,
  scanCopiedBytesMax: MiB / 4,
  sharedRangesBytesMax: MiB / 4,
  logCacheBytesMax: 2 * MiB,
  flushBacklogBytes: 4 * MiB,
  encryptedTableBytes: 2 * MiB,
  committedBytesPerReadyMax: 1 * MiB,
  inflightAppendBytesMax: 4 * MiB,
  peerWindowBytesMax: 4 * MiB,
  remoteFollowBytesMax: 2 * MiB,
  watchBlockedStreamsBytes: 4 * MiB,
  watchMergeBufferBytesMax: 8 * MiB,
  watchReplicaFiltersBytesMax: 8 * MiB,
  leaseScanBytesMax: 8 * MiB,
  largeWritesBytesMax: 2 * MiB,
  memoryTickBytes: 2 * MiB,
  passwordHashesMax: 1,
} as const satisfies Partial<Record<LimitName, number>>;

/** The sizes for a memory limit. They grow linearly from the smallest to the declared ones. */
export function sizesFor(limitBytes: number): Partial<Record<LimitName, number>> {
  const part = Math.min(1, Math.max(0, (limitBytes - SMALLEST_BYTES) / (FULL_BYTES - SMALLEST_BYTES)));
  return Object.fromEntries(
    Object.entries(SMALLEST_SIZES).map(([name, least]) => [
      name,
      Math.round(least + part * (declaredLimits[name as LimitName].value - least)),
    ]),
  );
}

const inMiB = (bytes: number): string => `${Math.floor(bytes / MiB)} MiB`;

/**
 * Returns the memory limit: the flag's, or else `availableBytes`. Throws ConfigError if it is too small, but a member
 * that has data always starts with what is available, because an upgrade must not stop it.
 */
export function memoryLimitOf(settings: Settings, availableBytes: number, hasData: boolean, warn: Warn): number {
  const given = Number(settings.get(FLAG) ?? 0);
  if (given !== 0 && given < REFUSED_BELOW_BYTES)
    throw new ConfigError(`--${FLAG}: ${given} is too small: write at least ${SMALLEST_BYTES}, which is 256 MiB`);
  const advice = `give it at least ${inMiB(SMALLEST_BYTES)}`;
  if (given === 0 && availableBytes < REFUSED_BELOW_BYTES && !hasData) {
    throw new ConfigError(
      `the memory limit of ${inMiB(availableBytes)} is too small for a member: ${advice}, or set --${FLAG}=${REFUSED_BELOW_BYTES} to start it anyway`,
    );
  }
  const limitBytes = given || availableBytes;
  const least = Math.min(limitBytes, availableBytes);
  if (least < SMALLEST_BYTES) warn(`under load, this member may exceed its memory limit of ${inMiB(least)}: ${advice}`);
  else if (given > availableBytes) warn(`--${FLAG} exceeds the available memory of ${inMiB(availableBytes)}`);
  return limitBytes;
}

export function warnOfArenas(limitBytes: number, env: NodeJS.ProcessEnv, platform: NodeJS.Platform, warn: Warn): void {
  const missing = Object.entries(ALLOCATOR_ENVIRONMENT).filter(([name]) => !env[name]);
  if (platform !== 'linux' || limitBytes >= ANY_ARENAS_BYTES || missing.length === 0) return;
  const assignments = missing.map(([name, value]) => `${name}=${value}`).join(' ');
  warn(
    `freed memory that glibc keeps may take this member over its limit of ${inMiB(limitBytes)}: set ${assignments} in its environment, or give it at least ${inMiB(ANY_ARENAS_BYTES)}`,
  );
}
