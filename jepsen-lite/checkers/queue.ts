// Checks a work queue: every job ends in exactly one way, and only its latest claim can acknowledge it.

import { pair } from '../history/pair.js';
import type { History, Operation } from '../history/types.js';
import { Fields, Findings, groupBy, inputOf, outputOf } from './findings.js';
import type { Verdict } from './types.js';

export const ATTEMPTS_MAX = 3;

export type Claimed = { readonly job: number; readonly token: number };

/** What became of one job. */
interface Fate {
  readonly job: number;
  readonly operations: readonly Operation[];
  /** The tokens of the claims whose writes were committed. */
  readonly tokens: readonly number[];
  readonly isDead: boolean;
  readonly isUnfinished: boolean;
}

/**
 * Operations: `enqueue` {job}, `claim` {job, token, attempt}, `ack` {job, token}, which commits an effect, and `final`
 * {effects, dead, unfinished}. Anomalies: `lost-job`, `unfinished-job`, `phantom-job`, `duplicate-job`,
 * `too-many-attempts`, `stale-ack`, `lost-ack`, `no-final-read`.
 */
export function checkQueue(history: History): Verdict {
  const operations = pair(history);
  const findings = new Findings();
  const final = operations.find(({ f, type }) => f === 'final' && type === 'ok');
  if (final === undefined) {
    findings.add('no-final-read', 'the queue was not read at the end', []);
    return findings.verdict('queue', {});
  }
  const end = outputOf(final);
  const effects = groupBy(
    end.list('effects').map((one) => new Fields(one, 'an effect')),
    (one) => one.number('job'),
  );
  const [dead, unfinished] = [new Set(end.list('dead')), new Set(end.list('unfinished'))];
  const byJob = groupBy(
    operations.filter(({ f }) => f !== 'final'),
    (one) => inputOf(one).number('job'),
  );
  for (const job of new Set([...byJob.keys(), ...effects.keys(), ...dead, ...unfinished] as number[])) {
    const tokens = (effects.get(job) ?? []).map((one) => one.number('token'));
    const fate = {
      job,
      operations: byJob.get(job) ?? [],
      tokens,
      isDead: dead.has(job),
      isUnfinished: unfinished.has(job),
    };
    checkEnd(findings, fate, final);
    checkClaims(findings, fate);
  }
  const claims = operations.filter(({ f }) => f === 'claim').length;
  return findings.verdict('queue', { jobs: byJob.size, claims, acknowledged: effects.size, dead: dead.size });
}

function checkEnd(findings: Findings, { job, operations, tokens, isDead, isUnfinished }: Fate, final: Operation): void {
  const enqueue = operations.find(({ f }) => f === 'enqueue');
  const report = (name: string, what: string): void =>
    findings.add(name, `job ${job} ${what}`, enqueue === undefined ? [final] : [enqueue, final]);
  const ends = tokens.length + Number(isDead) + Number(isUnfinished);
  const existed = ends > 0 || operations.some(({ f }) => f === 'claim');
  if (existed && (enqueue === undefined || enqueue.type === 'fail')) report('phantom-job', 'was never enqueued');
  else if (ends === 0 && (existed || enqueue?.type === 'ok')) report('lost-job', 'has disappeared without an effect');
  else if (ends > 1) report('duplicate-job', 'took effect, and then took effect again or stayed in the queue');
  else if (isUnfinished) report('unfinished-job', 'was not finished after the cluster had healed');
}

function checkClaims(findings: Findings, { job, operations, tokens }: Fate): void {
  for (const operation of operations) {
    if (operation.f === 'enqueue' || operation.type !== 'ok') continue;
    const token = inputOf(operation).number('token');
    const report = (name: string, what: string): void => findings.add(name, `job ${job} ${what}`, [operation]);
    if (operation.f === 'ack') {
      if (!tokens.includes(token)) report('lost-ack', `lacks the effect that was committed with token ${token}`);
      continue;
    }
    const stale = tokens.find((one) => one < token);
    if (stale !== undefined)
      report('stale-ack', `took effect with token ${stale}, but was claimed with token ${token}`);
    if (inputOf(operation).number('attempt') > ATTEMPTS_MAX)
      report('too-many-attempts', `had over ${ATTEMPTS_MAX} attempts`);
  }
}
