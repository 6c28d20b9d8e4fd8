// After every revision, a driver is in at most one cell and has at most one offer or ride, and her own entry says which.

import type { Driver, Ride } from '../city-service.js';
import type { Commit, Findings, Rules } from './commit.js';

interface Known {
  /** The cells that have her car. */
  readonly cells: Set<string>;
  /** The rides that are offered to her, or that she drives. */
  readonly rides: Set<string>;
  entry: Driver | undefined;
}

const holderOf = (ride: Ride | undefined): string | undefined =>
  ride?.status === 'offered' || ride?.status === 'driving' ? ride.driver : undefined;

export class DriverRules implements Rules {
  readonly #findings: Findings;
  readonly #drivers = new Map<string, Known>();

  constructor(findings: Findings) {
    this.#findings = findings;
  }

  check(commit: Commit): void {
    const changed = new Map<string, Known>();
    const change = (id: string): Known => {
      const known = this.#drivers.getOrInsertComputed(
        id,
        (): Known => ({ cells: new Set(), rides: new Set(), entry: undefined }),
      );
      changed.set(id, known);
      return known;
    };
    for (const { cell, id, after } of commit.all('car')) {
      if (after === undefined) change(id).cells.delete(cell);
      else change(id).cells.add(cell);
    }
    for (const { id, before, after } of commit.all('ride')) {
      const [former, next] = [holderOf(before), holderOf(after)];
      if (former !== undefined) change(former).rides.delete(id);
      if (next !== undefined) change(next).rides.add(id);
    }
    for (const { id, before, after } of commit.all('driver')) {
      change(id).entry = after;
      if (before?.cell && after?.cell && before.cell !== after.cell) this.#findings.counts.moves++;
    }
    for (const [id, known] of changed)
      for (const problem of problemsOf(known)) this.#findings.violation(id, problem, commit.revision);
  }
}

function* problemsOf({ cells, rides, entry }: Known): Generator<string> {
  const [[cell], [ride]] = [cells, rides];
  if (cells.size > 1) yield `in two cells, ${[...cells].join(' and ')}`;
  else if (cell !== entry?.cell) yield `in ${cell ?? 'no cell'}, but her entry has ${entry?.cell ?? 'none'}`;
  if (rides.size > 1) yield `has two offers or rides, ${[...rides].join(' and ')}`;
  else if (ride !== entry?.job?.ride) yield `has ${ride ?? 'no ride'}, but her entry has ${entry?.job?.ride ?? 'none'}`;
}
