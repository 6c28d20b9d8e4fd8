// Every acknowledged ride begins once and ends once, and only the driver who has its offer can accept it.

import { isInCell } from '../city.js';
import type { Ride } from '../city-service.js';
import { acceptanceId } from '../keys.js';
import { type Change, type Commit, type Findings, hasEnded, type Rules } from './commit.js';

type Status = Ride['status'] | 'absent';

/** What one commit can make of a ride. It may have several calls, such as a request and its cancellation. */
const NEXT: Readonly<Record<Status, readonly Status[]>> = {
  absent: ['waiting', 'offered', 'cancelled'],
  waiting: ['waiting', 'offered', 'cancelled'],
  offered: ['waiting', 'offered', 'driving', 'cancelled'],
  driving: ['driving', 'finished', 'cancelled'],
  finished: ['absent'],
  cancelled: ['absent'],
};

const describe = (ride: Ride | undefined): string =>
  `${ride?.status ?? 'absent'}${ride?.driver === undefined ? '' : ` (${ride.driver})`}`;

export class RideRules implements Rules {
  readonly #findings: Findings;
  readonly #acknowledged: Iterable<string>;
  /** The latest value of every ride, also of those that the service has forgotten. */
  readonly #rides = new Map<string, Ride>();

  /** `acknowledged` has the IDs of the rides whose requests the cluster has acknowledged. */
  constructor(findings: Findings, acknowledged: Iterable<string>) {
    this.#findings = findings;
    this.#acknowledged = acknowledged;
  }

  check(commit: Commit): void {
    for (const { id, after } of commit.all('acceptance')) {
      if (after?.value === false) this.#findings.counts.refusedAcceptances++;
      if (after?.value === true) this.#checkAcceptance(id, commit.revision);
    }
    for (const change of commit.all('ride')) this.#checkChange(change, commit.revision);
  }

  /** A driver was told that a ride is hers. She cannot have learnt of an offer that the same commit has made. */
  #checkAcceptance(callId: string, revision: number): void {
    const [id = '', driver] = callId.split('.');
    const ride = this.#rides.get(id);
    if (ride?.driver !== undefined && !hasEnded(ride) && callId === acceptanceId(id, ride.driver)) return;
    this.#findings.violation(id, `${driver} was told that it is hers while it was ${describe(ride)}`, revision);
  }

  #checkChange({ cell, id, before, after }: Change<Ride>, revision: number): void {
    const findings = this.#findings;
    const status = after?.status ?? 'absent';
    const needsSameDriver = status === 'driving' || status === 'finished';
    if (!NEXT[before?.status ?? 'absent'].includes(status) || (needsSameDriver && after?.driver !== before?.driver))
      findings.violation(id, `went from ${describe(before)} to ${describe(after)}`, revision);
    if (after === undefined) return;
    if (before === undefined) {
      const [latitude, longitude] = after.at;
      if (this.#rides.has(id)) findings.violation(id, 'began twice', revision);
      if (!isInCell({ latitude, longitude }, cell)) findings.violation(id, 'its pickup is in another cell', revision);
      findings.counts.rides++;
    }
    if (status === 'finished' || status === 'cancelled') findings.counts[status]++;
    this.#rides.set(id, after);
  }

  end(): void {
    for (const id of this.#acknowledged)
      if (!this.#rides.has(id)) this.#findings.violation(id, 'its request was acknowledged, but is not in the history');
    for (const [id, ride] of this.#rides) if (!hasEnded(ride)) this.#findings.violation(id, 'never ended');
  }
}
