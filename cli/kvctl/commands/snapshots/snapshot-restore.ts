// `snapshot restore`: creates the data directory for a member of a new cluster.

import { stat } from 'node:fs/promises';
import type { KnownHistory } from '../../../../src/backup/continuation.js';
import { placementText } from '../../../../src/backup/first-layout.js';
import { type Restored, restore as restoreInto } from '../../../../src/backup/restore.js';
import type { SnapshotSource } from '../../../../src/backup/snapshot-source.js';
import { spaceAt } from '../../../../src/disk/os/space.js';
import { ConfigError } from '../../../../src/errors.js';
import { createRealRuntime } from '../../../../src/node/real-runtime.js';
import { readUserFile } from '../../../../src/runtime/user-file.js';
import { toNodeConfig } from '../../../kvd/config.js';
import { flagByName } from '../../../kvd/flags.js';
import { Exit, ExitError, refuse } from '../../exit.js';
import { withProgress } from '../../output/progress.js';
import { untilInterrupted } from '../../process/signals.js';
import type { Run } from '../../syntax/command-spec.js';
import { fromUtf8, toUtf8, warn, writeError } from '../../text.js';
import { type DirectoryKeyFlags, directoryKeysOf, reportDirectoryKey } from './directory-key.js';
import { warnOfMissing } from './missing-partitions.js';
import { RestoreRecord, withNeighbours } from './restore-record.js';
import { asExit, type KeyFlag, openSnapshot } from './snapshot-file.js';

/** The values of RESTORE_FLAGS. */
export interface RestoreFlags extends DirectoryKeyFlags {
  readonly dataDir: string;
  readonly dropPlacementRules: boolean;
  readonly walDir: string;
  readonly name: string;
  readonly initialCluster: string;
  readonly initialClusterToken: string;
  readonly initialAdvertisePeerUrls: string;
  readonly partitions: number | 'auto';
  readonly routingRules: string;
  readonly bumpRevision: number | 'auto';
  readonly continueAt: number | 'auto';
  readonly markCompacted: boolean;
  readonly rootPasswordFile: string;
  readonly memberZones: readonly string[];
  readonly memberRegions: readonly string[];
  readonly replicationFactor: number;
  readonly quotaBackendBytes: number;
  readonly skipSpaceCheck: boolean;
}

export interface Opened {
  readonly source: SnapshotSource;
  /** What the records of earlier restores and the backup say. Only a restore that uses the clock reads it. */
  recorded(): Promise<KnownHistory>;
}

/** The value of --routing-rules that drops the snapshot's rules. */
const NO_RULES = 'none';

export const hasSeveralMembers = ({ initialCluster }: RestoreFlags): boolean =>
  new Set(initialCluster.split(',').map((member) => member.split('=')[0])).size > 1;

/** The revision of --continue-at, if it names one. */
export const givenRevisionOf = ({ continueAt }: RestoreFlags): number | undefined =>
  continueAt === 'auto' || continueAt === 0 ? undefined : continueAt;

/** The number of --bump-revision, or 0 for `auto`. */
export const bumpOf = ({ bumpRevision }: RestoreFlags): number => (bumpRevision === 'auto' ? 0 : bumpRevision);

/** Scripts that pass every flag give --bump-revision=0 beside --continue-at, which then decides. */
const usesClock = ({ bumpRevision, continueAt }: RestoreFlags): boolean =>
  continueAt === 'auto' || (continueAt === 0 && bumpRevision === 'auto');

/** Validates the command line before the snapshot is read. Throws ExitError. */
function check(flags: RestoreFlags): void {
  const { markCompacted, continueAt } = flags;
  const bumpRevision = bumpOf(flags);
  if (continueAt !== 'auto' && continueAt < 0) refuse(`--continue-at=${continueAt}: write 1 or more`);
  if (continueAt !== 0 && bumpRevision > 0)
    refuse('--continue-at and --bump-revision are mutually exclusive: give one');
  if (bumpRevision < 0) refuse(`--bump-revision=${bumpRevision}: the revision cannot be lowered; use 0 or more`);
  if (bumpRevision > 0 && !markCompacted) refuse('--mark-compacted required if --bump-revision > 0');
  if (bumpRevision === 0 && markCompacted) refuse('--mark-compacted is only for use with --bump-revision > 0');
}

/**
 * Validates the flags with kvd's own code, so that the restored member can be started with the same flags. Throws
 * ConfigError.
 */
function bootstrapConfigOf(flags: RestoreFlags): ReturnType<typeof toNodeConfig> {
  const given: readonly (readonly [string, string])[] = [
    ['name', flags.name],
    ['data-dir', flags.dataDir],
    ['wal-dir', flags.walDir],
    ['initial-cluster', flags.initialCluster],
    ['initial-cluster-token', flags.initialClusterToken],
    ['initial-advertise-peer-urls', flags.initialAdvertisePeerUrls],
    ['routing-rules', flags.routingRules === NO_RULES ? '' : flags.routingRules],
  ];
  const texts = given.map(([flag, value]) => [flag, toUtf8(value)] as const);
  return toNodeConfig(
    new Map(texts.filter(([flag, value]) => value !== '' && value !== flagByName.get(flag)?.default)),
  );
}

/** Throws ConfigError if the first line, which holds the password, is empty. */
export const passwordIn = async (path: string): Promise<string> =>
  readUserFile('--root-password-file', path).firstLine();

/** Parses a list of `name=value`. Throws ExitError. */
function byMember(kind: 'zone' | 'region', pairs: readonly string[]): Map<string, string> {
  const values = new Map<string, string>();
  for (const pair of pairs) {
    const [, name, value = ''] = /^([^=]+)=(.*)$/.exec(toUtf8(pair)) ?? [];
    if (name === undefined || values.has(name))
      refuse(`--member-${kind}s: "${pair}": write name=${kind} once for each member`);
    values.set(name, value);
  }
  return values;
}

/** The state, or the folder around it, may be a volume of its own. */
const freeBytesIn = async (dataDir: string): Promise<number | undefined> => {
  const space =
    (await spaceAt(`${dataDir}/member/state`)) ?? (await spaceAt(`${dataDir}/member`)) ?? (await spaceAt(dataDir));
  // Some network file systems report no size.
  return space?.sizeBytes ? space.availableBytes : undefined;
};

function reportRevisions({ revision, continuesAt, identity }: Restored): void {
  if (continuesAt === revision) return;
  const at =
    identity.proposedSkip === undefined
      ? `revision ${continuesAt}`
      : `about revision ${continuesAt}, which its first start decides`;
  writeError(`the cluster continues at ${at}; the skipped revisions count as compacted\n`);
}

function reportPartitions({ partitions, held, member: { zone, region } }: Restored): void {
  if (held.length === partitions.length) return;
  const flags = [zone && `--zone=${zone}`, region && `--region=${region}`].filter(Boolean).join(' ');
  const share = `this member holds ${held.length} of ${partitions.length} partitions (${held.join(', ') || 'none'})`;
  writeError(fromUtf8(`${share}, and counts only their keys${flags && `; it was planned for ${flags}`}\n`));
}

function reportPlacement({ placement, unmetPlacement }: Restored, { dropPlacementRules }: RestoreFlags): void {
  const rules = fromUtf8(placementText(placement));
  if (dropPlacementRules) return warn(`dropped the placement rules, so any member may store these keys: ${rules}`);
  writeError(`kept the placement rules: ${rules}\n`);
  if (unmetPlacement.length === 0) return;
  warn(
    `no member is known to be in the regions of ${fromUtf8(placementText(unmetPlacement))}, so this directory may have the placed keys, wherever it is; --member-regions prevents that. They move once the cluster has members with a matching --region; check with "kvctl placement list"`,
  );
}

/**
 * Restores any source as the flags say, with a progress bar, and reports the result on standard error. `open` is called
 * once the flags are known to be valid. Throws ExitError.
 */
export async function restoreFrom(flags: RestoreFlags, open: () => Promise<Opened>): Promise<Restored> {
  check(flags);
  let signal: AbortSignal | undefined;
  try {
    const partitions = flags.partitions === 'auto' ? 0 : flags.partitions;
    if (partitions < 0) throw new ConfigError(`--partitions: ${partitions} is too small: write 1 or more`);
    const config = bootstrapConfigOf(flags);
    const grows = flags.partitions === 'auto' ? { grows: true } : {};
    const keys = await directoryKeysOf(flags);
    const encryption = keys && { keys: () => Promise.resolve(keys) };
    const rules = flags.routingRules === NO_RULES ? { routingRules: [] } : {};
    const rootPassword = flags.rootPasswordFile === '' ? undefined : await passwordIn(toUtf8(flags.rootPasswordFile));
    const options = {
      ...config,
      encryption,
      partitions,
      ...grows,
      ...rules,
      bumpRevision: bumpOf(flags),
      markCompacted: flags.markCompacted,
      continueAt: givenRevisionOf(flags),
      rootPassword,
      dropsPlacement: flags.dropPlacementRules,
      memberZones: byMember('zone', flags.memberZones),
      memberRegions: byMember('region', flags.memberRegions),
      replicationFactor: flags.replicationFactor,
      quotaBytes: flags.quotaBackendBytes,
      skipsSpaceCheck: flags.skipSpaceCheck,
      freeBytes: () => freeBytesIn(config.dataDir),
      warn,
    };
    const runtime = createRealRuntime({ logLevel: 'error', logDestination: 'stderr' });
    const { source, recorded } = await open();
    const continuesByClock = usesClock(flags) ? await withNeighbours(await recorded(), config.dataDir) : undefined;
    signal = untilInterrupted();
    const restored = await withProgress('Restoring', 'revisions', ({ update }) =>
      restoreInto(source, { ...options, continuesByClock, signal, onProgress: update }, runtime),
    );
    const { identity, revision, leases } = restored;
    const what = `revision ${revision + bumpOf(flags)}, keys ${restored.keys}, leases ${leases}, partitions ${identity.grows ? 'auto' : identity.partitions}`;
    const who = `member ${identity.memberId.toString(16)} of the new cluster ${identity.clusterId.toString(16)}`;
    writeError(fromUtf8(`restored ${config.dataDir}: ${what}; ${who}\n`));
    if (keys !== undefined) reportDirectoryKey(keys);
    reportRevisions(restored);
    reportPartitions(restored);
    if (restored.placement.length > 0) reportPlacement(restored, flags);
    warnOfMissing('the restored cluster', restored.missing);
    return restored;
  } catch (error) {
    if (signal?.aborted === true && error === signal.reason) {
      throw new ExitError(Exit.interrupted, 'the restore was interrupted, and its files were removed');
    }
    throw asExit(error);
  }
}

/** etcd had no snapshots before this time. Archives and container images give their files such a time in place of the real one. */
const FILE_TIME_MS_MIN = Date.UTC(2016, 0);

/** Returns 0 if the file has no real modification time. */
async function fileTimeOf(path: string): Promise<number> {
  const { mtimeMs } = await stat(path).catch(() => ({ mtimeMs: 0 }));
  return mtimeMs < FILE_TIME_MS_MIN ? 0 : mtimeMs;
}

export const restore: Run = async (context, [name = '']) => {
  const flags = context.options<RestoreFlags & KeyFlag & { readonly skipHashCheck: boolean }>();
  const record = new RestoreRecord(toUtf8(name));
  const recorded = async (): Promise<KnownHistory> => ({
    revision: await record.highest(),
    timeMs: 0,
    fileTimeMs: await fileTimeOf(toUtf8(name)),
  });
  const { continuesAt } = await restoreFrom(flags, async () => ({ source: await openSnapshot(name, flags), recorded }));
  if (usesClock(flags) || flags.continueAt !== 0)
    await record.add(continuesAt, toUtf8(flags.name), givenRevisionOf(flags) !== undefined);
};
