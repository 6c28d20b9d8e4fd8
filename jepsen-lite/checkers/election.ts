// Election checker: leaders succeed each other in token order, and queries and observers see only real leaders.

import { pair } from '../history/pair.js';
import type { Operation } from '../history/types.js';
import { Findings, inputOf, outputOf } from './findings.js';
import { type Acquisition, acquisitionsOf, byName, checkBeliefs, checkTokens, Newest } from './lock.js';
import type { Checker } from './types.js';

export interface ElectionOptions {
  /**
   * Checks only that no two candidates believe they lead at once, which holds unless processes pause or clock drift
   * exceeds its bound. By default, the properties that always hold are checked.
   */
  readonly exclusion?: boolean;
}

const FUNCTIONS = new Set(['campaign', 'resign', 'lost', 'leader', 'observe']);

/**
 * Operations: `campaign` {election, candidate} returns a token; `resign` and `lost` take {election, token}. `leader` is
 * a linearizable query and `observe` is one event seen by an observer; both return {election, candidate, token}, with a
 * null candidate and token if there is no leader.
 */
export function checkElection(options: ElectionOptions = {}): Checker {
  return (history) => {
    const operations = pair(history);
    for (const { f, index } of operations) {
      if (!FUNCTIONS.has(f)) throw new Error(`${f} at ${index} is not an election operation`);
    }
    const findings = new Findings();
    const acquisitions = acquisitionsOf(operations, 'campaign', 'election');
    if (options.exclusion === true) {
      const ends = operations.filter(({ f }) => f === 'resign' || f === 'lost');
      const beliefs = checkBeliefs(acquisitions, ends, 'election', 'two-leaders', findings);
      return findings.verdict('election-exclusion', { beliefs });
    }
    const sights = sightsOf(operations);
    checkTokens(acquisitions, findings);
    const ghosts = checkPhantoms(operations, sights, findings);
    checkObservers(sights, findings);
    checkStale(acquisitions, sights, findings);
    checkResigned(operations, sights, findings);
    const observations = sights.filter(({ observer }) => observer !== undefined).length;
    const queries = sights.length - observations;
    return findings.verdict('election', { campaigns: acquisitions.length, queries, observations, ghosts });
  };
}

// Checks of queries and observations: they show only leaders that campaigned, and in order.

/** The result of a leader query, or an observed event. */
interface Sight {
  /** The election's name. */
  readonly name: string;
  /** Undefined if there was no leader. */
  readonly leader: { readonly candidate: string; readonly token: number } | undefined;
  /** The observer; undefined for a query. */
  readonly observer: string | undefined;
  readonly operation: Operation;
}

function sightsOf(operations: readonly Operation[]): Sight[] {
  return operations.filter(({ f, type }) => (f === 'leader' || f === 'observe') && type === 'ok').map(sightOf);
}

function sightOf(operation: Operation): Sight {
  const output = outputOf(operation);
  const candidate = output.textOrNull('candidate');
  const token = output.numberOrNull('token');
  if ((candidate === null) !== (token === null))
    throw new Error(`${operation.f} at ${operation.index} has only one of candidate and token`);
  return {
    name: output.name('election'),
    leader: candidate === null || token === null ? undefined : { candidate, token },
    observer: operation.f === 'observe' ? output.name('observer') : undefined,
    operation,
  };
}

/**
 * Every leader that is seen must have campaigned, and an acknowledged campaign accounts for its own token only.
 *
 * The exception is a ghost: a client retries an unanswered attempt to enter the election, and the first attempt takes
 * effect after the client has left. A ghost has a later token and no owner. Its client removes it on sight, unless the
 * same process campaigns again and adopts it. Returns the number of ghosts seen; the workloads check at the end that
 * they are gone.
 */
function checkPhantoms(operations: readonly Operation[], sights: readonly Sight[], findings: Findings): number {
  const campaigns = operations.filter(({ f }) => f === 'campaign');
  const byToken = new Map<string, Operation>();
  const byCandidate = new Map<string, Operation>();
  for (const campaign of campaigns) {
    const input = inputOf(campaign);
    const name = input.name('election');
    const key =
      campaign.type === 'ok' ? idOf(name, outputOf(campaign).number('token')) : idOf(name, input.text('candidate'));
    const known = campaign.type === 'ok' ? byToken : byCandidate;
    if (!known.has(key)) known.set(key, campaign);
  }
  const acknowledged = new Map<string, { readonly token: number; readonly campaign: Operation }>();
  for (const campaign of campaigns) {
    if (campaign.type !== 'ok') continue;
    const id = idOf(inputOf(campaign).name('election'), inputOf(campaign).text('candidate'));
    acknowledged.set(id, { token: outputOf(campaign).number('token'), campaign });
  }
  const ghosts = new Set<string>();
  const reported = new Set<string>();
  for (const { name, leader, operation } of sights) {
    if (leader === undefined) continue;
    const { candidate, token } = leader;
    const winner = byToken.get(idOf(name, token));
    const campaign = winner ?? byCandidate.get(idOf(name, candidate));
    const isOwnCampaign = campaign !== undefined && inputOf(campaign).text('candidate') === candidate;
    if (isOwnCampaign && campaign.index < operation.endIndex) continue;
    const id = idOf(name, token) + candidate;
    const first = acknowledged.get(idOf(name, candidate));
    const isLater = first !== undefined && first.token < token && first.campaign.endIndex < operation.endIndex;
    const gaveUp = byCandidate.get(idOf(name, candidate));
    const isLeft = isLater || (gaveUp !== undefined && gaveUp.index < operation.endIndex);
    const isAdopted = winner !== undefined && winner.process === (gaveUp ?? first?.campaign)?.process;
    if (isLeft && (winner === undefined || isAdopted)) {
      ghosts.add(id);
      continue;
    }
    if (reported.has(id)) continue;
    reported.add(id);
    const what = isOwnCampaign ? 'before it campaigned' : 'but none of its campaigns had this token';
    const message = `${candidate} was seen to lead ${name} with token ${token}, ${what}`;
    findings.add('phantom-leader', message, winner === undefined ? [operation] : [winner, operation]);
  }
  return ghosts.size;
}

const idOf = (name: string, of: string | number): string => JSON.stringify([name, of]);

/** The tokens that one observer sees must never decrease. */
function checkObservers(sights: readonly Sight[], findings: Findings): void {
  const newest = new Map<string, { readonly token: number; readonly operation: Operation }>();
  for (const { name, leader, observer, operation } of sights) {
    if (leader === undefined || observer === undefined) continue;
    const id = idOf(name, observer);
    const before = newest.get(id);
    if (before !== undefined && leader.token < before.token) {
      const message = `observer ${observer} of ${name} saw token ${leader.token} after ${before.token}`;
      findings.add('observe-order', message, [before.operation, operation]);
    } else newest.set(id, { token: leader.token, operation });
  }
}

/** A query must not return a leader older than one that was known before the query began. */
function checkStale(acquisitions: readonly Acquisition[], sights: readonly Sight[], findings: Findings): void {
  const sightsByName = byName(sights);
  const won = byName(acquisitions);
  for (const [name, group] of sightsByName) {
    const seen = group.flatMap(({ leader, operation }) => (leader === undefined ? [] : [{ ...leader, operation }]));
    const newest = new Newest([...(won.get(name) ?? []), ...seen]);
    for (const { leader, observer, operation } of group) {
      const before = newest.before(operation);
      if (observer !== undefined || leader === undefined) continue;
      if (before === undefined || before.token <= leader.token) continue;
      const message = `a query of ${name} returned token ${leader.token} after a leader with token ${before.token} was known`;
      findings.add('stale-leader', message, [before.operation, operation]);
    }
  }
}

/** A query must not return a leader whose resignation was acknowledged before the query began. */
function checkResigned(operations: readonly Operation[], sights: readonly Sight[], findings: Findings): void {
  const resigned = new Map<string, Operation>();
  for (const operation of operations) {
    if (operation.f !== 'resign' || operation.type !== 'ok') continue;
    const input = inputOf(operation);
    const id = idOf(input.name('election'), input.number('token'));
    if (operation.endIndex < (resigned.get(id)?.endIndex ?? Number.POSITIVE_INFINITY)) resigned.set(id, operation);
  }
  for (const { name, leader, observer, operation } of sights) {
    if (leader === undefined || observer !== undefined) continue;
    const resignation = resigned.get(idOf(name, leader.token));
    if (resignation === undefined || resignation.endIndex > operation.index) continue;
    const message = `${leader.candidate} was reported to lead ${name} with token ${leader.token}, which it had resigned`;
    findings.add('resigned-leader', message, [resignation, operation]);
  }
}
