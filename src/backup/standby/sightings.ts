// What the leader has recently heard from other clusters, and whether one of them serves beside its own.

import type { Counterpart } from '../../../proto/gen/standby.js';
import { formatIdentity } from '../../../proto/identity.js';
import { limits } from '../../limits.js';
import type { Runtime } from '../../runtime/ports.js';
import { retryPauses } from '../../runtime/retry.js';
import { areRivals, type Role } from './epochs.js';
import { isSameCluster, sharesUrl } from './pairs.js';

export interface Sighting {
  readonly role: Role;
  readonly atMs: number;
  /** Since when every sighting has shown both clusters serving. */
  readonly rivalSinceMs: number | undefined;
}

/** A single sighting proves nothing: it may be from before a switchover, or its cluster may be about to yield. */
const isConflict = ({ atMs, rivalSinceMs = atMs }: Sighting): boolean =>
  atMs - rivalSinceMs >= retryPauses.unreachableMs;

const conflictWith = ({ cluster, state }: Role): string =>
  `this cluster and the one at ${cluster.urls.join()} (epoch ${state.epoch}) both accept writes, so a lock can have two holders. Stop the one that should not serve, or run "kvctl standby rejoin --source" there. If it is a copy that should stay, run "kvctl standby promote --force --detach" there`;

export class Sightings {
  readonly #runtime: Pick<Runtime, 'clock' | 'logger'>;
  readonly #latest = new Map<string, Sighting>();

  constructor(runtime: Pick<Runtime, 'clock' | 'logger'>) {
    this.#runtime = runtime;
  }

  /** Two routine exchanges may be missed. */
  get #recent(): Sighting[] {
    const oldestMs = this.#runtime.clock.monotonicMs() - 3 * limits.counterpartRefreshMs;
    for (const [key, { atMs }] of this.#latest) if (atMs < oldestMs) this.#latest.delete(key);
    return [...this.#latest.values()];
  }

  note(own: Role, role: Role): void {
    const key = `${formatIdentity(role.cluster)} ${role.cluster.urls.join()}`;
    const atMs = this.#runtime.clock.monotonicMs();
    const hadConflict = this.conflict(own) !== '';
    const rivalSinceMs = areRivals(own, role) ? (this.#latest.get(key)?.rivalSinceMs ?? atMs) : undefined;
    this.#latest.set(key, { role, atMs, rivalSinceMs });
    const conflict = this.conflict(own);
    if (conflict !== '' && !hadConflict)
      this.#runtime.logger.error({ conflict }, 'standby: two clusters of a pair serve');
  }

  /** The newest sighting of exactly this cluster, at these URLs. */
  of(cluster: Counterpart): Sighting | undefined {
    const all = this.#recent.filter(
      ({ role }) => isSameCluster(cluster, role.cluster) && sharesUrl(cluster, role.cluster),
    );
    return all.sort((a, b) => b.atMs - a.atMs)[0];
  }

  /** Whether another sighting must show if `cluster` keeps serving. */
  isInDoubt(cluster: Counterpart): boolean {
    const sighting = this.of(cluster);
    return sighting?.rivalSinceMs !== undefined && !isConflict(sighting);
  }

  /** Empty unless another cluster of the pair serves too. */
  conflict(own: Role): string {
    const rival = this.#recent.find((one) => isConflict(one) && areRivals(own, one.role));
    return rival === undefined ? '' : conflictWith(rival.role);
  }
}
