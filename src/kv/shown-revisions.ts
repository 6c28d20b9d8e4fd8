// Keeps stale reads monotonic across routing changes (rule H8 of docs/design/rules.md). After a change, a read may
// involve an additional partition whose local replica is only known to be complete up to a lower revision. To detect
// that, this file remembers the highest revision returned for each partition.

import type { GroupHandle } from '../multiraft/group-handle.js';
import type { Routes } from '../placement/routing/router-types.js';

/** Returns the partitions that a given read involves under `routes`. */
export type GroupsBy = (routes: Routes) => readonly GroupHandle[];

/** The highest revisions that reads returned while `routes` were current. */
interface Shown {
  readonly routes: Routes;
  readonly revisions: Map<GroupHandle, number>;
  highest: number;
}

/**
 * How many versions of the routes are remembered. Few are needed: lagging partitions catch up with the cluster's
 * revision within two heartbeat intervals, and a routing change has two steps.
 */
const ROUTES_MAX = 8;

export class ShownRevisions {
  /** Newest routes first. */
  #shown: readonly Shown[] = [];

  /** Records that a serializable or bounded-staleness read returns `groups` at `revision`. `routes` must be current. */
  note(routes: Routes, groups: readonly GroupHandle[], revision: number): void {
    let shown = this.#shown[0];
    if (shown?.routes !== routes) {
      shown = { routes, revisions: new Map(), highest: 0 };
      this.#shown = [shown, ...this.#shown.slice(0, ROUTES_MAX - 1)];
    }
    shown.highest = Math.max(shown.highest, revision);
    for (const group of groups) if (revision > (shown.revisions.get(group) ?? 0)) shown.revisions.set(group, revision);
  }

  /**
   * Whether serving the read at `revision` could go back in time: under earlier routes it did not involve all of
   * `groups`, and may have returned a higher revision.
   */
  goesBack(routes: Routes, groups: readonly GroupHandle[], revision: number, groupsBy: GroupsBy): boolean {
    return this.#shown.some((shown) => {
      if (shown.routes === routes || shown.highest <= revision) return false;
      const earlierGroups = groupsBy(shown.routes);
      if (earlierGroups.length === 0 || groups.every((group) => earlierGroups.includes(group))) return false;
      return earlierGroups.every((group) => (shown.revisions.get(group) ?? 0) > revision);
    });
  }
}
