// `backup run`: writes a continuous backup until it is interrupted.

import type { ChangeSource } from '../../../../src/backup/changes/source.js';
import { completeBackup } from '../../../../src/backup/continuous/completion.js';
import { BackupRunner } from '../../../../src/backup/continuous/runner.js';
import { type BackupStats, backupLimits } from '../../../../src/backup/continuous/settings.js';
import { ConfigError, CorruptionError, RpcError } from '../../../../src/errors.js';
import { sourceOver } from '../../../../src/remote-cluster/remote-source.js';
import { createLogger } from '../../../../src/runtime/logging/logger.js';
import { realClock, realRandom, realTimers } from '../../../../src/runtime/real.js';
import { within } from '../../../../src/runtime/within.js';
import { Exit, ExitError, refuse } from '../../exit.js';
import { printsJson } from '../../output/plain-output.js';
import { type MetricsServer, serveMetrics } from '../../process/metrics-server.js';
import { anyAbort, untilInterrupted } from '../../process/signals.js';
import type { Run } from '../../syntax/command-spec.js';
import { warn, write } from '../../text.js';
import { type CopyFlags, hasChosen, plaintextRefusal, sealingKeyOf } from '../snapshots/plaintext.js';
import { asBackupExit, openRepository } from './backup-target.js';

/** How long a stop waits to learn the cluster's revision. */
const STATUS_MS_MAX = 2_000;

interface Flags extends CopyFlags {
  readonly fullInterval: number;
  readonly retention: number;
  readonly listenMetricsUrl: string;
}

async function serveBackupMetrics(url: string, stats: BackupStats): Promise<MetricsServer> {
  const { Registry } = await import('@prometheus-io/client');
  const { Sources } = await import('../../../../src/observability/sources.js');
  const { addBackupMetrics } = await import('../../../../src/observability/backup-metrics.js');
  const registry = new Registry();
  addBackupMetrics(new Sources(registry), stats, realClock);
  return serveMetrics(url, registry);
}

export const run: Run = async (context, [location = '']) => {
  const isJson = printsJson(context);
  const flags = context.options<Flags>();
  const { fullInterval: fullIntervalMs, retention: retentionMs, listenMetricsUrl } = flags;
  if (fullIntervalMs < backupLimits.fullIntervalMsMin) refuse('--full-interval: write 1m or more');
  if (retentionMs < 0) refuse('--retention: write 0s or more');
  let metrics: MetricsServer | undefined;
  try {
    await sealingKeyOf(flags);
    const repository = await openRepository(context, location);
    const connection = await context.connection();
    const onEncrypted = (keyName: string): void => {
      if (!hasChosen(flags)) throw plaintextRefusal(keyName, 'the backup');
    };
    const nextSource = (): ChangeSource => sourceOver(connection, undefined, { skipsUnreachable: true, onEncrypted });
    const logger = createLogger('info', process.stderr.fd, isJson ? 'json' : 'console');
    const runtime = { clock: realClock, timers: realTimers, random: realRandom, logger };
    const failed = new AbortController();
    const onFailure = (error: unknown): void => {
      // Damage is repaired by a new full snapshot. Any other failure at the start usually means a wrong flag.
      const cannotStart = stats.lastWriteMs === 0 && !(error instanceof CorruptionError);
      if (cannotStart || error instanceof ConfigError) failed.abort(error);
    };
    const runner = new BackupRunner({
      source: nextSource(),
      nextSource,
      repository,
      runtime,
      fullIntervalMs,
      retentionMs,
      onFailure,
    });
    const stats: BackupStats = runner.stats;
    if (listenMetricsUrl !== '') metrics = await serveBackupMetrics(listenMetricsUrl, stats);
    const stop = new AbortController();
    const running = runner.run(AbortSignal.any([stop.signal, failed.signal]));
    await anyAbort(untilInterrupted(), failed.signal);
    if (!failed.signal.aborted) {
      const status = await within(runner.source.status(stop.signal), STATUS_MS_MAX, realTimers).catch(() => undefined);
      if (status === undefined) warn('the cluster does not respond, so the backup may lack its last changes');
      else await completeBackup({ repository, runtime, stats, wanted: () => status, hasQuorum: () => true });
    }
    stop.abort();
    await running;
    await runner.source.close();
    failed.signal.throwIfAborted();
    const { revision, lastFullMs } = stats;
    if (lastFullMs === 0) warn('the backup may have no full snapshot to restore from: check with "kvctl backup list"');
    write(`${isJson ? JSON.stringify({ revision }) : `Stopped. The change log ends at revision ${revision}.`}\n`);
  } catch (error) {
    throw error instanceof RpcError ? new ExitError(Exit.error, await context.reason(error)) : asBackupExit(error);
  } finally {
    metrics?.close();
  }
};
