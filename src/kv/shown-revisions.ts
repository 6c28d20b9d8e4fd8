// A change of routing lets a read ask more partitions than before, and one of them may be closed less far here. So that the same
// read does not show an older state then, this remembers how far partitions have been shown (H8 of docs/design/rules.md).

import type { GroupHandle } from '../multiraft/types.js';
import type { Routes } from '../placement/types.js';

/** The partitions that one read asks, by any routes. */
export type GroupsBy = (routes: Routes) => readonly GroupHandle[];

/** What reads were shown while these routes were the current ones. */
interface Shown {
  readonly routes: Routes;
  readonly revisions: Map<GroupHandle, number>;
  highest: number;
}

/** Closed revisions catch up within two heartbeat intervals, and a change has two steps. */
const ROUTES_MAX = 8;

export class ShownRevisions {
  /** The newest first. */
  #shown: readonly Shown[] = [];

  /** A read that allows an old answer shows `groups` at `revision`. `routes` are the current ones. */
  note(routes: Routes, groups: readonly GroupHandle[], revision: number): void {
    let shown = this.#shown[0];
    if (shown?.routes !== routes) {
      shown = { routes, revisions: new Map(), highest: 0 };
      this.#shown = [shown, ...this.#shown.slice(0, ROUTES_MAX - 1)];
    }
    shown.highest = Math.max(shown.highest, revision);
    for (const group of groups) if (revision > (shown.revisions.get(group) ?? 0)) shown.revisions.set(group, revision);
  }

  /** Whether a read of `groups` asked not all of them by earlier routes, and may have been shown more than `revision` then. */
  goesBack(routes: Routes, groups: readonly GroupHandle[], revision: number, groupsBy: GroupsBy): boolean {
    return this.#shown.some((shown) => {
      if (shown.routes === routes || shown.highest <= revision) return false;
      const then = groupsBy(shown.routes);
      if (then.length === 0 || groups.every((group) => then.includes(group))) return false;
      return then.every((group) => (shown.revisions.get(group) ?? 0) > revision);
    });
  }
}
