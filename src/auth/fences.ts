// Propagates the system group's authorization fence to the partitions (rule U6 of docs/design/rules.md). After logging
// the fence, a partition rejects every write that was authorized before the permission change, however long the write
// was queued and whether or not its caller is still waiting.

import { EMPTY } from '../../proto/wire.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { type LeaderTerm, WhileLeading } from '../multiraft/leadership/leader-term.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import type { Timers } from '../runtime/ports.js';
import { sleep } from '../runtime/sleep.js';

const RETRY_MS = 100;

export interface Partitions {
  readonly groups: readonly GroupHandle[];
  /** Whether the partition's group has been created, according to this member's replica of the system group. */
  readonly exists: (id: number) => boolean;
}

export class Fences {
  readonly #system: GroupHandle;
  readonly #partitions: Partitions;
  readonly #timers: Timers;
  readonly #leading: readonly WhileLeading<() => void>[];

  constructor(system: GroupHandle, { groups, exists }: Partitions, timers: Timers) {
    this.#system = system;
    this.#partitions = { groups: groups.filter((group) => group !== system), exists };
    this.#timers = timers;
    this.#leading = this.#partitions.groups.map((group) => new WhileLeading(group, (term) => this.#lead(group, term)));
    system.store.users.onChange(() => {
      for (const leading of this.#leading) leading.now?.();
    });
  }

  /**
   * Resolves when every partition has applied the system group's current authorization fence, and so rejects writes
   * that were authorized before it. Rejects with RpcError.
   */
  async raise(): Promise<void> {
    const { groups, exists } = this.#partitions;
    if (groups.length === 0) return;
    const { fence } = this.#system.store.users;
    // A group that is created after this read gets the fence from its first leader, before it has keys.
    await this.#system.readIndex();
    const behind = groups.filter(({ id, store }) => exists(id) && store.users.fence < fence);
    await Promise.all(behind.map((group) => group.propose(CommandKind.raiseFence, EMPTY, undefined, 0, { fence })));
  }

  /**
   * Each partition leader also brings its partition's authorization fence up to the system group's, because the
   * partition may be new or may have been unavailable during the permission change. Returns a function that checks the
   * fence again.
   */
  #lead(group: GroupHandle, term: LeaderTerm): () => void {
    const { users } = this.#system.store;
    let isBusy = false;
    const follow = async (): Promise<void> => {
      if (isBusy) return;
      isBusy = true;
      while (!term.isOver && group.store.users.fence < users.fence) {
        const logged = term.log(CommandKind.raiseFence, EMPTY, undefined, { fence: users.fence });
        await logged.catch(() => sleep(this.#timers, RETRY_MS));
      }
      isBusy = false;
    };
    void follow();
    return () => void follow();
  }

  close(): void {
    for (const leading of this.#leading) leading.close();
  }
}
