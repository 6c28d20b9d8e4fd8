import { type StandbyPromoteRequestInit, StandbyService } from '../../../proto/gen/standby.js';
import { REVISION_MARGIN } from '../../../src/backup/continuation.js';
import type { Run } from '../command-spec.js';
import { Exit, ExitError, refuse } from '../exit.js';
import { wantsJson, writeLine } from '../plain-output.js';
import { fromUtf8 } from '../text.js';

/** Time for the promotion itself and its response, after the checks. */
const RESPONSE_MS = 10_000;
const DURATION_MS_MAX = 3_600_000;

/** The problem comes from the client library, which does not know kvd's flags. */
export const withFlagNames = (problem: string): string =>
  problem
    .replace(/ tls\.ca\b/, " kvd's --standby-trusted-ca-file")
    .replace(/ tls\.cert\b/, " kvd's --standby-cert-file")
    .replace(/user name is empty$/, '$&: start kvd with --standby-user and --standby-password-file');

export const status: Run = async (context, args) => {
  const isJson = wantsJson('standby', context, args);
  const found = await context.ask(StandbyService.status, {}, 'read');
  const { state, clusterId, sourceUrls, revision, sourceRevision, lagMs, problem } = found;
  if (isJson) {
    const source = { source_cluster_id: clusterId.toString(16), source_urls: sourceUrls };
    writeLine(JSON.stringify({ state, ...source, revision, source_revision: sourceRevision, lag_ms: lagMs, problem }));
  } else if (state === 'none') {
    writeLine('State: not a standby');
  } else {
    writeLine(`State: ${state}`);
    if (sourceUrls.length > 0) writeLine(`Source: ${sourceUrls.join(',')}`);
    if (clusterId !== 0n) writeLine(`Source cluster ID: ${clusterId.toString(16)}`);
    writeLine(`Revision: ${revision}`);
    if (sourceRevision > 0) writeLine(`Source revision: ${sourceRevision}`);
    if (state === 'following') writeLine(`Lag: ${(lagMs / 1_000).toFixed(1)} s`);
  }
  if (problem === '') return;
  throw new ExitError(Exit.error, fromUtf8(`the standby is not copying its source: ${withFlagNames(problem)}`));
};

interface PromoteOptions {
  readonly force: boolean;
  readonly fenceSource: boolean;
  readonly bumpRevision: number | 'auto';
  readonly markCompacted: boolean;
  readonly quietPeriod: number;
  readonly timeout: number;
}

function checkTimeout(timeout: number): void {
  if (timeout <= 0 || timeout > DURATION_MS_MAX) refuse('--timeout must be positive and at most 1h');
}

export const promote: Run = async (context, args) => {
  const isJson = wantsJson('standby', context, args);
  const { force, fenceSource, bumpRevision, markCompacted, quietPeriod, timeout } = context.options<PromoteOptions>();
  checkTimeout(timeout);
  if (quietPeriod < 0 || quietPeriod > DURATION_MS_MAX) refuse('--quiet-period must be between 0s and 1h');
  const bumpByClock = force && bumpRevision === 'auto';
  const request = {
    force,
    fenceSource,
    bumpRevision: bumpRevision !== 'auto' ? bumpRevision : force ? REVISION_MARGIN : 0,
    bumpByClock,
    markCompacted,
    quietMs: Math.ceil(quietPeriod),
    timeoutMs: Math.ceil(timeout + (force ? 0 : quietPeriod)),
  };
  if (fenceSource) {
    const { state, canFenceSource } = await context.ask(StandbyService.status, {}, 'read');
    if (state !== 'none' && !canFenceSource)
      throw new ExitError(
        Exit.error,
        '--fence-source needs cluster version 6 at the standby: finish its upgrade first',
      );
  }
  await requestPromotion(context, request, isJson);
};

export const switchover: Run = async (context, args) => {
  const isJson = wantsJson('standby', context, args);
  const { timeout } = context.options<Pick<PromoteOptions, 'timeout'>>();
  checkTimeout(timeout);
  const { state, canSwitchOver } = await context.ask(StandbyService.status, {}, 'read');
  if (state === 'none')
    throw new ExitError(Exit.error, "this cluster is not a standby: give the standby's addresses in --endpoints");
  if (!canSwitchOver)
    throw new ExitError(Exit.error, 'a switchover needs cluster version 8 at the standby: finish its upgrade first');
  await requestPromotion(context, { switchover: true, timeoutMs: Math.ceil(timeout) }, isJson);
};

async function requestPromotion(
  context: Parameters<Run>[0],
  request: StandbyPromoteRequestInit & { readonly timeoutMs: number },
  isJson: boolean,
): Promise<void> {
  const connection = await context.connection();
  // A promotion is idempotent, so it is retried like a read.
  const { alreadyPromoted, revision, warning } = await connection
    .unary(StandbyService.promote, request, 'read', { timeoutMs: request.timeoutMs + RESPONSE_MS })
    .catch(async (error: unknown) => {
      throw new ExitError(Exit.error, await context.reason(error));
    });
  if (isJson) return writeLine(JSON.stringify({ already_promoted: alreadyPromoted, revision, warning }));
  if (alreadyPromoted) writeLine('The cluster has already been promoted, so nothing was changed');
  else writeLine(`Promoted at revision ${revision}`);
  if (warning !== '') writeLine(warning);
}
