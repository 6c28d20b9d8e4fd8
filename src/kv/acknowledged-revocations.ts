// Records a lease's revocation as an acknowledged write to the partitions that may have held its keys (C8).

import type { GroupHandle } from '../multiraft/group-handle.js';
import type { LeaseObserver } from '../mvcc/state-machine-types.js';
import { acknowledgedWritesOf } from './acknowledged-writes.js';
import type { NodeServices } from './node-services.js';

type Services = Pick<NodeServices, 'router' | 'revisions'>;

export class AcknowledgedRevocations {
  readonly #services: Services;
  /**
   * The leases that clients of this member are revoking, each with the partitions that are registered with its home.
   * Undefined if the local replica of the home cannot tell.
   */
  readonly #registered = new Map<bigint, readonly number[] | undefined>();

  constructor(services: Services) {
    this.#services = services;
    const registered = this.#registered;
    const observer: LeaseObserver = {
      granted() {},
      revoked() {},
      revoking({ id, partitions }) {
        if (registered.has(id)) registered.set(id, partitions);
      },
      reset() {
        for (const id of registered.keys()) registered.set(id, undefined);
      },
    };
    if (services.revisions !== undefined) for (const { store } of services.router.groups) store.observeLeases(observer);
  }

  /** Runs `revoke`, and resolves to its revision. */
  async run(id: bigint, revoke: () => Promise<{ readonly revision: number }>): Promise<number> {
    const home = this.#services.router.forLease(id);
    this.#registered.set(id, home.isHere ? home.store.lease(id)?.partitions : undefined);
    try {
      const { revision } = await revoke();
      acknowledgedWritesOf(this.#services).addUnknownKeys(this.#holdersOf(id, home), revision);
      return revision;
    } finally {
      // A concurrent revocation of the same lease then assumes all partitions.
      this.#registered.delete(id);
    }
  }

  #holdersOf(id: bigint, home: GroupHandle): readonly GroupHandle[] {
    const { groups } = this.#services.router;
    const others = home.isHere ? this.#registered.get(id) : undefined;
    return others === undefined ? groups : groups.filter((group) => group === home || others.includes(group.id));
  }
}
