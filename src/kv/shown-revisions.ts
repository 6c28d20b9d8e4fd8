// A change of routing lets a read ask more partitions than before, and one of them may be closed less far here. So that the same
// read does not show an older state then, this remembers how far each partition has been shown (H8 of docs/design/rules.md).

import type { GroupHandle } from '../multiraft/types.js';
import type { Routes } from '../placement/types.js';

export class ShownRevisions {
  readonly #shown = new Map<GroupHandle, number>();
  /** The same, as it was when `#routes` came. */
  #before: ReadonlyMap<GroupHandle, number> = new Map();
  #routes: Routes | undefined;

  /** A read that allows an old answer shows `groups` at `revision`. `routes` are the current ones. */
  note(routes: Routes, groups: readonly GroupHandle[], revision: number): void {
    this.#follow(routes);
    for (const group of groups) if (revision > (this.#shown.get(group) ?? 0)) this.#shown.set(group, revision);
  }

  /** Whether one of `groups` was shown at a higher revision, by earlier routes than these. */
  goesBack(routes: Routes, groups: readonly GroupHandle[], revision: number): boolean {
    this.#follow(routes);
    return groups.some((group) => revision < (this.#before.get(group) ?? 0));
  }

  #follow(routes: Routes): void {
    if (routes === this.#routes) return;
    this.#routes = routes;
    this.#before = new Map(this.#shown);
  }
}
