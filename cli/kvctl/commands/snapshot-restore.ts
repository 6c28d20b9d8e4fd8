// `snapshot restore`: creates the data directory for a member of a new cluster.

import { restore as restoreInto } from '../../../src/backup/restore.js';
import { ConfigError } from '../../../src/errors.js';
import { createRealRuntime } from '../../../src/node/real-runtime.js';
import { toNodeConfig } from '../../kvd/config.js';
import { flagByName } from '../../kvd/flags.js';
import type { Run } from '../command-spec.js';
import { refuse } from '../exit.js';
import { asExit, type KeyFlag, keysOf, openSnapshot } from '../snapshot-file.js';
import { fromUtf8, toUtf8, writeError } from '../text.js';

interface RestoreFlags extends KeyFlag {
  readonly dataEncryptionKeyFile: string;
  readonly dataDir: string;
  readonly walDir: string;
  readonly name: string;
  readonly initialCluster: string;
  readonly initialClusterToken: string;
  readonly initialAdvertisePeerUrls: string;
  readonly partitions: number | 'auto';
  readonly routingRules: string;
  readonly bumpRevision: number;
  readonly markCompacted: boolean;
  readonly skipHashCheck: boolean;
}

/** Validates the command line before the snapshot is read. Throws ExitError. */
function check(flags: RestoreFlags, args: readonly string[]): void {
  const { bumpRevision, markCompacted } = flags;
  if (args.length !== 1) refuse('snapshot restore requires exactly one argument');
  if (bumpRevision < 0) refuse(`--bump-revision=${bumpRevision}: the revision cannot be lowered; use 0 or more`);
  if (bumpRevision > 0 && !markCompacted) refuse('--mark-compacted required if --bump-revision > 0');
  if (bumpRevision === 0 && markCompacted) refuse('--mark-compacted is only for use with --bump-revision > 0');
  if (flags.skipHashCheck) refuse('--skip-hash-check: not supported, because a damaged snapshot is never restored');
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
    ['routing-rules', flags.routingRules],
  ];
  const texts = given.map(([flag, value]) => [flag, toUtf8(value)] as const);
  return toNodeConfig(
    new Map(texts.filter(([flag, value]) => value !== '' && value !== flagByName.get(flag)?.default)),
  );
}

export const restore: Run = async (context, args) => {
  const flags = context.options<RestoreFlags>();
  check(flags, args);
  const [name = ''] = args;
  try {
    const partitions = flags.partitions === 'auto' ? 0 : flags.partitions;
    if (partitions < 0) throw new ConfigError(`--partitions: ${partitions} is too small: write 1 or more`);
    const config = bootstrapConfigOf(flags);
    const { bumpRevision, markCompacted } = flags;
    const grows = flags.partitions === 'auto' ? { grows: true } : {};
    const keys = await keysOf({ encryptionKeyFile: flags.dataEncryptionKeyFile });
    const encryption = keys && { keys: () => Promise.resolve(keys) };
    const options = { ...config, encryption, partitions, ...grows, bumpRevision, markCompacted };
    const runtime = createRealRuntime({ logLevel: 'error', logDestination: 'stderr' });
    const restored = await restoreInto(await openSnapshot(name, flags), options, runtime);
    const { identity, revision, leases } = restored;
    const what = `revision ${revision}, keys ${restored.keys}, leases ${leases}, partitions ${identity.grows ? 'auto' : identity.partitions}`;
    const who = `member ${identity.memberId.toString(16)} of the new cluster ${identity.clusterId.toString(16)}`;
    writeError(fromUtf8(`restored ${config.dataDir}: ${what}; ${who}\n`));
  } catch (error) {
    throw asExit(error);
  }
};
