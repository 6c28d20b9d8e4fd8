// What the runtime needs of the migration from the keys of 0.6.0. [compat:data]

import type { CallOptions } from '../../../connection/options.js';
import { op, when } from '../../../kv/txn.js';
import type { GroupAccess } from '../../ownership/context.js';
import { LANES } from '../../ownership/lanes.js';
import type { OwnedResource } from '../../ownership/owned.js';

/** Keeps the callers, senders and queries of one process away from a group whose keys have not been moved yet. */
export class UpgradeGate {
  readonly #access: GroupAccess;
  /** A revision at which the group was found to be current. It is 0 before that. */
  revision = 0;

  constructor(access: GroupAccess) {
    this.#access = access;
  }

  /** Returns undefined once the group is known to be current. Concurrent calls share their requests, and resolve in their order. */
  pass(options: CallOptions): Promise<void> | undefined {
    if (this.revision > 0) return undefined;
    const { kv, layout } = this.#access;
    return kv
      .txn()
      .do(op.get(`${layout.group}format`))
      .commit(options)
      .then(({ header }) => {
        this.revision = header?.revision ?? 0;
      });
  }
}

/** A worker calls it before it joins, and again for each session. It moves the old keys, and then adds the lanes to the group. */
export async function prepareGroup({ kv, layout }: GroupAccess, signal: AbortSignal): Promise<void> {
  const lanes = LANES.map((lane) => op.put(layout.resource(lane), '{"weight":1,"zone":""}'));
  const format = `${layout.group}format`;
  await kv
    .txn()
    .if(when.missing(format))
    .do(op.put(format, '{"lanes":64}'), ...lanes)
    .commit({ signal });
}

/** The handler of a resource that is no lane, which an old caller or `group.add` has added. It moves the cell's old keys. */
export async function adoptCell({ kv, layout }: GroupAccess, resource: OwnedResource): Promise<void> {
  await kv.delete(layout.resource(resource.id), { signal: resource.signal });
}
