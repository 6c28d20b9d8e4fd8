// Lock checkers: tokens are ordered, fenced resources reject former holders, and there is one holder at a time.

import { pair } from '../history/pair.js';
import type { Operation } from '../history/types.js';
import { Findings, groupBy, inputOf, outputOf } from './findings.js';
import type { Checker } from './types.js';

/**
 * `tokens`: tokens are unique and follow real time, and fenced resources accept no stale writes. This always holds.
 * `exclusion`: no two clients believe they hold a lock at once. This holds unless processes pause or clock drift
 * exceeds its bound.
 * `unfenced`: resources without fencing accept no stale writes either. This is expected to fail when processes pause.
 */
export type LockCheck = 'tokens' | 'exclusion' | 'unfenced';

const FUNCTIONS = new Set(['acquire', 'release', 'lost', 'write']);

/**
 * Operations: `acquire` {lock} returns a token; `release` and `lost` take {lock, token}; `write` {lock, token, fenced}
 * returns its position in the resource's write order, or fails if the resource rejects it.
 */
export function checkLock(check: LockCheck = 'tokens'): Checker {
  return (history) => {
    const operations = pair(history);
    for (const { f, index } of operations) {
      if (!FUNCTIONS.has(f)) throw new Error(`${f} at ${index} is not a lock operation`);
    }
    const findings = new Findings();
    const acquisitions = acquisitionsOf(operations, 'acquire', 'lock');
    const writes = operations.filter(({ f, type }) => f === 'write' && type === 'ok').map(writeOf);
    const overwrites = overwritesOf(writes.filter(({ fenced }) => !fenced));
    const stats = { acquisitions: acquisitions.length, writes: writes.length, unfencedOverwrites: overwrites.length };
    if (check === 'unfenced') {
      addOverwrites('unfenced-overwrite', overwrites, findings);
      return findings.verdict('lock-unfenced', stats);
    }
    if (check === 'exclusion') {
      const ends = operations.filter(({ f }) => f === 'release' || f === 'lost');
      const beliefs = checkBeliefs(acquisitions, ends, 'lock', 'two-holders', findings);
      return findings.verdict('lock-exclusion', { ...stats, beliefs });
    }
    checkTokens(acquisitions, findings);
    addOverwrites('stale-write', overwritesOf(writes.filter(({ fenced }) => fenced)), findings);
    return findings.verdict('lock', stats);
  };
}

interface Write {
  /** The lock's name. */
  readonly name: string;
  readonly token: number;
  readonly fenced: boolean;
  /** Position among all writes that the resource accepted. */
  readonly order: number;
  readonly operation: Operation;
}

function writeOf(operation: Operation): Write {
  const output = outputOf(operation);
  return {
    name: output.name('lock'),
    token: output.number('token'),
    fenced: output.boolean('fenced'),
    order: output.number('order'),
    operation,
  };
}

/** Writes that a resource accepted after a write with a larger token, each paired with that write. */
function overwritesOf(writes: readonly Write[]): [newer: Write, stale: Write][] {
  const found: [Write, Write][] = [];
  for (const group of byName(writes).values()) {
    let newest: Write | undefined;
    for (const write of group.sort((a, b) => a.order - b.order)) {
      if (newest !== undefined && write.token < newest.token) found.push([newest, write]);
      else newest = write;
    }
  }
  return found;
}

function addOverwrites(anomaly: string, overwrites: readonly [Write, Write][], findings: Findings): void {
  for (const [newer, stale] of overwrites) {
    const message = `the resource of ${stale.name} accepted a write with token ${stale.token} after one with token ${newer.token}`;
    findings.add(anomaly, message, [newer.operation, stale.operation]);
  }
}

// Fencing tokens must be unique and increasing.

/** An acknowledged lock acquisition or election win. */
export interface Acquisition {
  /** The name of the lock or election. */
  readonly name: string;
  readonly token: number;
  readonly operation: Operation;
}

/** The successful operations with function `f`. The input field `field` names the lock or election. */
export function acquisitionsOf(operations: readonly Operation[], f: string, field: string): Acquisition[] {
  return operations
    .filter((operation) => operation.f === f && operation.type === 'ok')
    .map((operation) => {
      return { name: inputOf(operation).name(field), token: outputOf(operation).number('token'), operation };
    });
}

export const byName = <T extends { readonly name: string }>(items: readonly T[]): Map<string, T[]> =>
  groupBy(items, ({ name }) => name);

export function checkTokens(acquisitions: readonly Acquisition[], findings: Findings): void {
  for (const [name, group] of byName(acquisitions)) {
    checkUnique(name, group, findings);
    checkOrder(name, group, findings);
  }
}

function checkUnique(name: string, group: readonly Acquisition[], findings: Findings): void {
  const first = new Map<number, Operation>();
  for (const { token, operation } of group) {
    const other = first.get(token);
    if (other === undefined) first.set(token, operation);
    else findings.add('token-reused', `token ${token} of ${name} was issued twice`, [other, operation]);
  }
}

/** An acquisition that began after another completed must have the larger token. */
function checkOrder(name: string, group: readonly Acquisition[], findings: Findings): void {
  const newest = new Newest(group.map(({ token, operation }) => ({ token, operation })));
  for (const { token, operation } of group) {
    const before = newest.before(operation);
    if (before === undefined || before.token <= token) continue;
    const message = `${name} was acquired with token ${token} after one with token ${before.token} was acknowledged`;
    findings.add('token-order', message, [before.operation, operation]);
  }
}

interface Sighting {
  readonly token: number;
  readonly operation: Operation;
}

/** Finds the largest token known before an operation began. Must be queried in invocation order. */
export class Newest {
  readonly #sightings: readonly Sighting[];
  #next = 0;
  #newest: Sighting | undefined;

  constructor(sightings: readonly Sighting[]) {
    this.#sightings = [...sightings].sort((a, b) => a.operation.endIndex - b.operation.endIndex);
  }

  before({ index }: Operation): Sighting | undefined {
    for (let next = this.#sightings[this.#next]; next !== undefined; next = this.#sightings[++this.#next]) {
      if (next.operation.endIndex > index) break;
      if (this.#newest === undefined || next.token > this.#newest.token) this.#newest = next;
    }
    return this.#newest;
  }
}

// Mutual exclusion. A belief lasts from a client's acknowledged acquisition until it releases the lock or learns that
// it lost it.

interface Belief extends Acquisition {
  readonly startNs: number;
  readonly endNs: number;
  /**
   * The release or loss notification after which the client no longer believed that it held the lock; undefined if
   * there was none.
   */
  readonly end: Operation | undefined;
}

/**
 * Reports `anomaly` wherever two clients believed at the same time that they held one lock or led one election. Returns
 * the number of holding intervals checked.
 */
export function checkBeliefs(
  acquisitions: readonly Acquisition[],
  ends: readonly Operation[],
  field: string,
  anomaly: string,
  findings: Findings,
): number {
  const beliefs = beliefsOf(acquisitions, ends, field);
  for (const [name, group] of byName(beliefs)) {
    let longest: Belief | undefined;
    for (const belief of group.sort((a, b) => a.startNs - b.startNs)) {
      if (longest !== undefined && belief.startNs < longest.endNs) report(name, longest, belief, anomaly, findings);
      if (longest === undefined || belief.endNs > longest.endNs) longest = belief;
    }
  }
  return beliefs.length;
}

/** Each holder's interval from the acknowledged acquisition to its release or the notification of its loss. */
function beliefsOf(acquisitions: readonly Acquisition[], ends: readonly Operation[], field: string): Belief[] {
  const firstEnd = new Map<string, Operation>();
  for (const end of ends) {
    const input = inputOf(end);
    const id = idOf(input.name(field), input.number('token'));
    if (!firstEnd.has(id)) firstEnd.set(id, end);
  }
  return acquisitions
    .map((acquisition) => {
      const end = firstEnd.get(idOf(acquisition.name, acquisition.token));
      const startNs = acquisition.operation.endNs;
      return { ...acquisition, startNs, endNs: end?.startNs ?? Number.POSITIVE_INFINITY, end };
    })
    .filter(({ startNs, endNs }) => startNs < endNs);
}

const idOf = (name: string, token: number): string => JSON.stringify([name, token]);

function report(name: string, first: Belief, second: Belief, anomaly: string, findings: Findings): void {
  const forNs = Math.min(first.endNs, second.endNs) - second.startNs;
  const long = Number.isFinite(forNs) ? `for ${Math.round(forNs / 1_000) / 1_000} ms` : 'to the end';
  const message = `the holders of tokens ${first.token} and ${second.token} of ${name} both believed they held it, ${long}`;
  const shownBy = [first.operation, second.operation, ...(first.end === undefined ? [] : [first.end])];
  findings.add(anomaly, message, shownBy);
}

// Shared locks: concurrent holders never exceed the capacity.

const SHARED_FUNCTIONS = new Set(['acquire', 'release', 'lost']);

/**
 * Operations: `acquire` {lock, takes, room} returns a token; `release` and `lost` take {lock, token}. `room` is the
 * capacity. A semaphore's capacity is its number of permits, and each holder takes one; an exclusive holder takes the
 * whole capacity.
 */
export const checkCapacity: Checker = (history) => {
  const operations = pair(history);
  for (const { f, index } of operations) {
    if (!SHARED_FUNCTIONS.has(f)) throw new Error(`${f} at ${index} is not a shared-lock operation`);
  }
  const findings = new Findings();
  const acquisitions = acquisitionsOf(operations, 'acquire', 'lock');
  const ends = operations.filter(({ f }) => f !== 'acquire');
  let most = 0;
  for (const [name, group] of byName(beliefsOf(acquisitions, ends, 'lock'))) {
    let held: Belief[] = [];
    for (const belief of group.sort((a, b) => a.startNs - b.startNs)) {
      held = [...held.filter(({ endNs }) => endNs > belief.startNs), belief];
      most = Math.max(most, held.length);
      const taken = held.reduce((sum, { operation }) => sum + inputOf(operation).number('takes'), 0);
      const capacity = inputOf(belief.operation).number('room');
      if (taken <= capacity) continue;
      const tokens = held.map(({ token }) => token);
      const message = `the holders of tokens ${tokens.join(', ')} of ${name} believed they held it at once: ${taken} of ${capacity}`;
      findings.add(
        'too-many-holders',
        message,
        held.map(({ operation }) => operation),
      );
    }
  }
  return findings.verdict('lock-shared', { acquisitions: acquisitions.length, most });
};
