import { type StandbyPromoteRequestInit, StandbyService, type StandbyStatus } from '../../../../proto/gen/standby.js';
import { REVISION_MARGIN } from '../../../../src/multiraft/clock-revision.js';
import { Exit, ExitError, refuse } from '../../exit.js';
import { printsJson, writeLine } from '../../output/plain-output.js';
import type { Run } from '../../syntax/command-spec.js';
import { fromUtf8 } from '../../text.js';

/** Time for the promotion itself and its response, after the checks. */
const RESPONSE_MS = 10_000;
const DURATION_MS_MAX = 3_600_000;

/** The problem comes from the client library, which does not know kvd's flags. */
export const withFlagNames = (problem: string): string =>
  problem
    .replace(/ tls\.ca\b/, " kvd's --standby-trusted-ca-file")
    .replace(/ tls\.cert\b/, " kvd's --standby-cert-file")
    .replace(/user name is empty$/, '$&: start kvd with --standby-user and --standby-password-file');

export const status: Run = async (context) => {
  const isJson = printsJson(context);
  const found = await context.ask(StandbyService.status, {}, 'read');
  const { state, clusterId, sourceUrls, revision, sourceRevision, lagMs, epoch, warning } = found;
  if (isJson) {
    writeLine(statusJson(found));
  } else if (state === 'none') {
    writeLine('State: not a standby');
    if (epoch > 0) writeLine(`Epoch: ${epoch}`);
  } else {
    writeLine(`State: ${stateText(found)}`);
    if (epoch > 0) writeLine(`Epoch: ${epoch}`);
    if (sourceUrls.length > 0) writeLine(`Source: ${sourceUrls.join(',')}`);
    if (clusterId !== 0n) writeLine(`Source cluster ID: ${clusterId.toString(16)}`);
    writeLine(`Revision: ${revision}`);
    if (sourceRevision > 0) writeLine(`Source revision: ${sourceRevision}`);
    if (state === 'following') writeLine(`Lag: ${(lagMs / 1_000).toFixed(1)} s`);
    if (warning !== '') writeLine(`Warning: ${warning}`);
  }
  const trouble = found.conflict || troubleOf(found);
  if (trouble !== undefined) throw new ExitError(Exit.error, fromUtf8(trouble));
};

export function statusJson(found: StandbyStatus): string {
  const { state, problem, epoch, obstacle, warning, conflict } = found;
  const source = { source_cluster_id: found.clusterId.toString(16), source_urls: found.sourceUrls };
  const position = { revision: found.revision, source_revision: found.sourceRevision, lag_ms: found.lagMs };
  const stopped = stateText(found) === 'stopped';
  return JSON.stringify({ state, ...source, ...position, problem, epoch, obstacle, warning, conflict, stopped });
}

/** A standby that copies nothing more until an operator acts keeps the `state` `following` in the protocol and in JSON. */
export function stateText({ state, problem, obstacle }: Pick<StandbyStatus, 'state' | 'problem' | 'obstacle'>): string {
  return state === 'following' && problem !== '' && problem === obstacle ? 'stopped' : state;
}

/** Why the standby is unhealthy, if it is. */
export function troubleOf({ problem, obstacle }: Pick<StandbyStatus, 'problem' | 'obstacle'>): string | undefined {
  // The same words from a rejoin may be about the login of kvctl, so `withFlagNames` does not add this.
  const advice = problem.endsWith('invalid user ID or password')
    ? ": check kvd's --standby-user and --standby-password-file"
    : '';
  const troubles = [
    ...(problem === '' ? [] : [`the standby is not copying its source: ${withFlagNames(problem)}${advice}`]),
    ...(obstacle === '' || obstacle === problem ? [] : [`the standby cannot take over: ${withFlagNames(obstacle)}`]),
  ];
  return troubles.join('; ') || undefined;
}

interface PromoteOptions {
  readonly force: boolean;
  readonly detach: boolean;
  readonly fenceSource: boolean;
  readonly bumpRevision: number | 'auto';
  readonly markCompacted: boolean;
  readonly quietPeriod: number;
  readonly timeout: number;
}

interface SwitchoverOptions {
  readonly maxPause: number;
  readonly requireSwap: boolean;
  readonly timeout: number;
}

function checkTimeout(timeout: number): void {
  if (timeout <= 0 || timeout > DURATION_MS_MAX) refuse('--timeout must be positive and at most 1h');
}

export const promote: Run = async (context) => {
  const isJson = printsJson(context);
  const { force, detach, fenceSource, bumpRevision, markCompacted, quietPeriod, timeout } =
    context.options<PromoteOptions>();
  checkTimeout(timeout);
  if (quietPeriod < 0 || quietPeriod > DURATION_MS_MAX) refuse('--quiet-period must be between 0s and 1h');
  if (detach && !force) refuse('--detach requires --force');
  const bumpByClock = force && bumpRevision === 'auto';
  const request = {
    force,
    detach,
    fenceSource,
    bumpRevision: bumpRevision !== 'auto' ? bumpRevision : force ? REVISION_MARGIN : 0,
    bumpByClock,
    markCompacted,
    quietMs: Math.ceil(quietPeriod),
    timeoutMs: Math.ceil(timeout + (force ? 0 : quietPeriod)),
  };
  if (fenceSource) {
    // A cluster that does not know an option would ignore it, and promote without a fence.
    const { state, canFenceSource } = await context.ask(StandbyService.status, {}, 'read');
    if (state !== 'none' && !canFenceSource)
      throw new ExitError(
        Exit.error,
        '--fence-source needs cluster version 6 at the standby: finish its upgrade first',
      );
  }
  await requestPromotion(context, request, isJson);
};

export const switchover: Run = async (context) => {
  const isJson = printsJson(context);
  const { timeout, maxPause, requireSwap } = context.options<SwitchoverOptions>();
  checkTimeout(timeout);
  if (maxPause < 0 || maxPause > timeout) refuse('--max-pause must be between 0s and --timeout');
  const { state, canSwitchOver } = await context.ask(StandbyService.status, {}, 'read');
  if (state === 'none')
    throw new ExitError(Exit.error, "this cluster is not a standby: give the standby's addresses in --endpoints");
  if (!canSwitchOver)
    throw new ExitError(Exit.error, 'a switchover needs cluster version 8 at the standby: finish its upgrade first');
  const durations = { timeoutMs: Math.ceil(timeout), maxPauseMs: Math.ceil(maxPause) };
  await requestPromotion(context, { switchover: true, requireSwap, ...durations }, isJson);
};

async function requestPromotion(
  context: Parameters<Run>[0],
  request: StandbyPromoteRequestInit & { readonly timeoutMs: number },
  isJson: boolean,
): Promise<void> {
  // A promotion is idempotent, so it is retried like a read.
  const options = { timeoutMs: request.timeoutMs + RESPONSE_MS, runsLong: true };
  const response = await context.ask(StandbyService.promote, request, 'read', options);
  const { alreadyPromoted, revision, warning, epoch, swapped, pauseMs, source } = response;
  const fields = { already_promoted: alreadyPromoted, revision, warning, epoch, swapped, pause_ms: pauseMs, source };
  if (isJson) return writeLine(JSON.stringify(fields));
  if (alreadyPromoted) writeLine('The cluster has already been promoted, so nothing was changed');
  else writeLine(`Promoted at revision ${revision}`);
  if (pauseMs > 0) writeLine(`Clients were paused for ${pauseMs} ms`);
  if (swapped) writeLine('The former source is now the standby');
  if (warning !== '') writeLine(warning);
}
