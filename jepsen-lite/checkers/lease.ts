// Lease checker: a lease never expires early or comes back to life, and no key outlives its lease.

import { pair } from '../history/pair.js';
import type { Operation } from '../history/types.js';
import { Findings, inputOf, outputOf } from './findings.js';
import type { Checker } from './types.js';

export interface LeaseOptions {
  /** How long keys may remain after their lease's latest possible expiry. New leaders restart the full TTL. */
  readonly slackMs?: number;
  /** Maximum drift of the servers' clocks, as a fraction. Guaranteed lifetimes are shortened by it. */
  readonly rateBound?: number;
}

const SLACK_MS = 10_000;

const HOW: Readonly<Record<Ending['how'], string>> = {
  absent: 'its key was gone',
  gone: 'a keep-alive reported that it was gone',
  refused: 'an attachment was refused because it was not found',
  revoked: 'its revocation was acknowledged',
  missing: 'its revocation was refused because it was not found',
};

/**
 * Operations: `grant` {lease, ttlMs}; `keepalive` {lease} (returns ttlMs 0 if the lease is gone); `attach` {lease, key}
 * (fails with "not found" if it is gone); `revoke` {lease}; and `check` {lease, key, final?}, a linearizable read. A
 * lease is granted once. A key belongs to one lease and is removed by nothing else. Keys with the same prefix up to the
 * first slash are deleted atomically. The lease's other keys may be deleted slightly later, but before any client is
 * told that the lease has ended.
 */
export function checkLease(options: LeaseOptions = {}): Checker {
  const { slackMs = SLACK_MS, rateBound = 0 } = options;
  return (history) => {
    const findings = new Findings();
    const lives = livesOf(pair(history));
    const late: Lateness[] = [];
    for (const life of lives) {
      const endings = endingsOf(life);
      findEarly(findings, life, endings, rateBound);
      findResurrected(findings, life, endings);
      findOrphans(findings, life, endings, slackMs);
      late.push(lateness(life, endings));
    }
    return findings.verdict('lease', statsOf(lives, late));
  };
}

function findEarly(findings: Findings, life: LeaseLife, endings: readonly Ending[], rateBound: number): void {
  for (const ending of endings) {
    const { operation, how, existed } = ending;
    if (life.revokes.some((revoke) => revoke.index < operation.endIndex)) return;
    const renewal = brokenPromise(life, operation, rateBound);
    if (renewal === undefined) continue;
    const missingNs = promiseNs(renewal, rateBound) - operation.endNs;
    const known = how !== 'absent' && isBefore(renewal.operation, operation);
    const shownBy = known || existed === undefined ? [] : [existed];
    findings.add('early', `lease ${life.id} was guaranteed for another ${ms(missingNs)} ms when ${HOW[how]}`, [
      renewal.operation,
      operation,
      ...shownBy,
    ]);
    return;
  }
}

/**
 * The renewal whose TTL should still have kept the lease alive when `ending` showed it gone; undefined if there is
 * none. Prefers renewals acknowledged before `ending` began, and then the one that lasts longest.
 */
function brokenPromise(life: LeaseLife, ending: Operation, rateBound: number): Renewal | undefined {
  const broken = life.renewals.filter(
    (renewal) => renewal.operation.index < ending.endIndex && ending.endNs < promiseNs(renewal, rateBound),
  );
  const before = broken.filter(({ operation }) => isBefore(operation, ending));
  const best = (before.length > 0 ? before : broken).sort((a, b) => promiseNs(b, rateBound) - promiseNs(a, rateBound));
  return best[0];
}

/** The earliest time at which the lease may expire. */
function promiseNs({ operation, ttlNs }: Renewal, rateBound: number): number {
  return operation.startNs + ttlNs * (1 - rateBound);
}

function findResurrected(findings: Findings, life: LeaseLife, endings: readonly Ending[]): void {
  const looks = life.looks.filter(({ present, final }) => present && !final);
  const signs = [...looks, ...life.attached, ...life.renewals].sort((a, b) => a.operation.index - b.operation.index);
  for (const { operation: sign } of signs) {
    const ending = endings.find((e) => isBefore(e.operation, sign) && contradicts(e, sign));
    if (ending === undefined) continue;
    addResurrected(findings, life, ending, sign);
    return;
  }
}

/**
 * Whether `sign`, which shows the lease alive, contradicts evidence that it had ended. A missing key says nothing about
 * keys that may be in another partition; an ended lease covers all its keys.
 */
function contradicts({ how, operation }: Ending, sign: Operation): boolean {
  if (how !== 'absent' || sign.f === 'keepalive' || sign.f === 'grant') return true;
  return placeOf(operation) === placeOf(sign);
}

const placeOf = (operation: Operation): string => inputOf(operation).name('key').split('/')[0] as string;

function addResurrected(findings: Findings, life: LeaseLife, ending: Ending, sign: Operation): void {
  const { operation, how, existed } = ending;
  const message = `lease ${life.id} had ended (${HOW[how]}), and a later ${sign.f} found it alive`;
  findings.add('resurrected', message, [operation, sign, ...(existed === undefined ? [] : [existed])]);
}

function findOrphans(findings: Findings, life: LeaseLife, endings: readonly Ending[], slackMs: number): void {
  for (const look of life.looks) {
    if (!look.present || !look.final) continue;
    const returned = endings.find((ending) => isAbsenceOf(ending, look));
    if (returned !== undefined) {
      addResurrected(findings, life, returned, look.operation);
      continue;
    }
    const message = `key ${look.key} still exists although its lease ${life.id} ended`;
    const ended = endings.find(({ operation }) => isBefore(operation, look.operation));
    if (ended !== undefined) {
      const { operation, how, existed } = ended;
      const shownBy = [operation, look.operation, ...(existed === undefined ? [] : [existed])];
      findings.add('orphan', `${message}: ${HOW[how]}`, shownBy);
      continue;
    }
    const last = lastPossible(life);
    if (last === undefined || look.operation.startNs < last.untilNs + slackMs * MS) continue;
    const overNs = look.operation.startNs - last.untilNs;
    findings.add('orphan', `${message} at least ${ms(overNs)} ms ago`, [last.operation, look.operation]);
  }
}

function isAbsenceOf({ how, operation }: Ending, look: KeyRead): boolean {
  return how === 'absent' && isBefore(operation, look.operation) && inputOf(operation).name('key') === look.key;
}

/** The renewal that may have kept the lease alive longest, and until when. */
function lastPossible(life: LeaseLife): { operation: Operation; untilNs: number } | undefined {
  const granted = Math.max(0, ...life.renewals.map(({ ttlNs }) => ttlNs));
  const all = life.renewals.map(({ operation, ttlNs }) => ({
    operation,
    untilNs: operation.endNs + ttlNs,
  }));
  for (const operation of life.possible) {
    const requested = operation.f === 'grant' ? inputOf(operation).number('ttlMs') * MS : 0;
    all.push({ operation, untilNs: operation.startNs + Math.max(granted, requested) });
  }
  return all.sort((a, b) => b.untilNs - a.untilNs)[0];
}

function statsOf(lives: readonly LeaseLife[], late: readonly Lateness[]): Record<string, number> {
  const seen = late.flatMap(({ seenMs }) => (seenMs === undefined ? [] : [seenMs])).sort((a, b) => a - b);
  return {
    leases: lives.filter(({ renewals }) => renewals.length > 0).length,
    expired: late.filter(({ expired }) => expired).length,
    checks: lives.reduce((sum, { looks }) => sum + looks.length, 0),
    lateMsMax: seen.at(-1) ?? 0,
    lateMsMedian: seen[Math.floor(seen.length / 2)] ?? 0,
    lateMsProven: late.reduce((max, { provenMs }) => Math.max(max, provenMs), 0),
  };
}

const ms = (ns: number): number => Math.round(ns / MS);

const MS = 1_000_000;

/** A grant or keep-alive. It keeps the lease alive for `ttlNs` from when it took effect. */
export interface Renewal {
  readonly operation: Operation;
  readonly ttlNs: number;
}

/** A response that shows that the lease has ended. */
interface Ending {
  readonly operation: Operation;
  readonly how: 'absent' | 'gone' | 'refused' | 'revoked' | 'missing';
  /** An earlier operation that proves that the lease or its key existed; without it, absence would prove nothing. */
  readonly existed: Operation | undefined;
}

/** A linearizable read of a key of the lease. */
interface KeyRead {
  readonly operation: Operation;
  readonly key: string;
  readonly present: boolean;
  readonly final: boolean;
}

/** Everything a history records about one lease. Each list is in invocation order. */
export interface LeaseLife {
  readonly id: string;
  /** Acknowledged grants and keep-alives. */
  readonly renewals: Renewal[];
  /** Grants and keep-alives with an unknown outcome. */
  readonly possible: Operation[];
  /** Acknowledged attachments. */
  readonly attached: { readonly operation: Operation; readonly key: string }[];
  /** Revocations that took effect, or may have. */
  readonly revokes: Operation[];
  readonly looks: KeyRead[];
  /** Responses saying that the lease does not exist. */
  readonly denials: { readonly operation: Operation; readonly how: 'gone' | 'refused' }[];
}

/** Groups the operations by lease. */
function livesOf(operations: readonly Operation[]): LeaseLife[] {
  const lives = new Map<string, LeaseLife>();
  for (const operation of operations) {
    const record = RECORD[operation.f];
    if (record === undefined) throw new Error(`${operation.f} at ${operation.index} is not a lease operation`);
    const id = inputOf(operation).name('lease');
    let life = lives.get(id);
    if (life === undefined) {
      life = { id, renewals: [], possible: [], attached: [], revokes: [], looks: [], denials: [] };
      lives.set(id, life);
    }
    record(life, operation);
  }
  return [...lives.values()];
}

const RECORD: Readonly<Record<string, (life: LeaseLife, operation: Operation) => void>> = {
  grant: recordRenewal,
  keepalive: recordRenewal,
  attach(life, operation) {
    const key = inputOf(operation).name('key');
    if (operation.type === 'ok') life.attached.push({ operation, key });
    else if (isNotFound(operation)) life.denials.push({ operation, how: 'refused' });
  },
  revoke(life, operation) {
    // A client that retries internally gets "not found" for a lease that its own first attempt revoked.
    if (operation.type !== 'fail' || isNotFound(operation)) life.revokes.push(operation);
  },
  check(life, operation) {
    if (operation.type !== 'ok') return;
    const input = inputOf(operation);
    const present = outputOf(operation).boolean('present');
    life.looks.push({ operation, key: input.name('key'), present, final: input.flag('final') });
  },
};

function recordRenewal(life: LeaseLife, operation: Operation): void {
  if (operation.type === 'info') life.possible.push(operation);
  if (operation.type !== 'ok') return;
  const ttlMs = outputOf(operation).number('ttlMs');
  if (ttlMs > 0) life.renewals.push({ operation, ttlNs: ttlMs * MS });
  else life.denials.push({ operation, how: 'gone' });
}

function isNotFound({ type, error }: Operation): boolean {
  return type === 'fail' && error !== undefined && /not found|gone/i.test(error);
}

/** The evidence that the lease has ended, in response order. */
function endingsOf(life: LeaseLife): Ending[] {
  const endings: Ending[] = [];
  const existed = firstCompleted([...life.renewals, ...life.attached].map(({ operation }) => operation));
  for (const { operation, how } of life.denials) {
    if (isBefore(existed, operation)) endings.push({ operation, how, existed });
  }
  for (const { operation, key, present } of life.looks) {
    if (present) continue;
    const attached = firstCompleted(life.attached.filter((a) => a.key === key).map((a) => a.operation));
    if (isBefore(attached, operation)) endings.push({ operation, how: 'absent', existed: attached });
  }
  for (const operation of life.revokes) {
    if (operation.type === 'ok') endings.push({ operation, how: 'revoked', existed: undefined });
    else if (operation.type === 'fail' && isBefore(existed, operation))
      endings.push({ operation, how: 'missing', existed });
  }
  return endings.sort((a, b) => a.operation.endIndex - b.operation.endIndex);
}

function firstCompleted(operations: readonly Operation[]): Operation | undefined {
  return operations.reduce<Operation | undefined>(
    (first, next) => (first === undefined || next.endIndex < first.endIndex ? next : first),
    undefined,
  );
}

/** Whether `first` completed before `then` was invoked. */
function isBefore(first: Operation | undefined, then: Operation): first is Operation {
  return first !== undefined && first.endIndex < then.index;
}

/** How long a lease outlived its guaranteed lifetime. */
interface Lateness {
  /** The lease was seen to end without having been revoked. */
  readonly expired: boolean;
  /**
   * Time from the end of the guarantee to the first read that found the key gone. Its precision depends on how frequent
   * reads are.
   */
  readonly seenMs: number | undefined;
  /** A lower bound: a read that began this long after the latest possible end of the guarantee still found the key. */
  readonly provenMs: number;
}

function lateness(life: LeaseLife, endings: readonly Ending[]): Lateness {
  const [first] = endings;
  const end = first?.operation.endIndex ?? Number.POSITIVE_INFINITY;
  const expired = first !== undefined && !life.revokes.some(({ index }) => index < end);
  const absent = expired ? endings.find(({ how }) => how === 'absent')?.operation : undefined;
  const promisedNs = Math.max(...life.renewals.map(({ operation, ttlNs }) => operation.startNs + ttlNs));
  const seenMs = absent === undefined ? undefined : Math.max(0, absent.startNs - promisedNs) / MS;
  return { expired, seenMs: Number.isFinite(seenMs) ? seenMs : undefined, provenMs: provenMs(life) };
}

function provenMs({ renewals, possible, looks, revokes }: LeaseLife): number {
  if (possible.length > 0 || revokes.length > 0) return 0;
  const latestNs = Math.max(...renewals.map(({ operation, ttlNs }) => operation.endNs + ttlNs));
  const aliveNs = Math.max(0, ...looks.filter(({ present }) => present).map(({ operation }) => operation.startNs));
  return renewals.length === 0 ? 0 : Math.max(0, aliveNs - latestNs) / MS;
}
