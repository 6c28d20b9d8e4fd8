// What the rules of the proof get: the changes of one revision at a time, and a place for their findings.

import type { Driver, Fare, Ride } from '../city-service.js';
import type { Reading } from '../clock.js';
import type { KeyKind, ParsedKey } from '../keys.js';
import type { Signature } from '../signatures.js';

/** The value of each kind of key. */
interface Values extends Record<KeyKind, unknown> {
  readonly ride: Ride;
  readonly driver: Driver;
  readonly timer: { readonly dueMs: number };
  readonly report: { readonly input: { readonly id: string } };
  readonly acceptance: { readonly value?: boolean };
  readonly signature: Signature;
  readonly fare: Fare;
  readonly charge: number;
  readonly payout: number;
  readonly refund: number;
  readonly clock: Reading;
}

/** A value is undefined while its key does not exist. */
export interface Change<T = unknown> extends ParsedKey {
  readonly before: T | undefined;
  readonly after: T | undefined;
}

/** The changes of one revision. It may hold the commits of several cells, and the calls of one cell's commit show as one change. */
export class Commit {
  readonly revision: number;
  readonly changes: Change[] = [];

  constructor(revision: number) {
    this.revision = revision;
  }

  all<Kind extends KeyKind>(kind: Kind): Change<Values[Kind]>[] {
    return this.changes.filter((change) => change.kind === kind) as Change<Values[Kind]>[];
  }

  find<Kind extends KeyKind>(kind: Kind, cell: string, id = ''): Change<Values[Kind]> | undefined {
    return this.all(kind).find((change) => change.cell === cell && change.id === id);
  }
}

export class Findings {
  /** Empty if the history is correct. */
  readonly violations: string[] = [];
  readonly counts = {
    events: 0,
    rides: 0,
    finished: 0,
    cancelled: 0,
    offers: 0,
    expired: 0,
    refusedAcceptances: 0,
    moves: 0,
    offline: 0,
    /** The rides that began under one leader and ended under another. */
    handedOver: 0,
    /** Each acquisition of a lane counts, also the first. */
    ownerChanges: 0,
    paid: 0,
    refunded: 0,
  };

  /** `subject` is a ride, a driver or a cell. */
  violation(subject: string, text: string, revision?: number): void {
    this.violations.push(`${subject}: ${text}${revision === undefined ? '' : `, at revision ${revision}`}`);
  }
}

export interface Rules {
  check(commit: Commit): void;
  /** Checks what only the complete history shows. */
  end?(): void;
}

export const hasEnded = (ride: Ride | undefined): boolean =>
  ride?.status === 'finished' || ride?.status === 'cancelled';
