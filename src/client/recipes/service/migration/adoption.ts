// A caller of 0.6.0 that still runs stores old keys, and adds their cell to the group. The worker that acquires the cell moves
// them to its lane, and removes the cell again. [compat:data]

import { SpaceReserve } from '../../../../../proto/gen/rpc.js';
import { serviceErrors } from '../../../../errors/service.js';
import { prefixEnd } from '../../../base/bytes.js';
import { op, Txn, when } from '../../../kv/txn.js';
import { firstEvent } from '../../../watch/watcher.js';
import type { GroupAccess } from '../../ownership/context.js';
import type { OwnedResource } from '../../ownership/owned.js';
import { Mover } from './mover.js';
import { refusePlacedCells } from './obstacles.js';
import { type OldKey, oldKeysUnder, oldWorkPrefixes, type Send } from './old-keys.js';
import { readGroup } from './prepare.js';

/** The handler of a resource that is no lane, which an old caller or `group.add` has added. It returns when the resource's signal aborts. */
export async function adoptCell(access: GroupAccess, resource: OwnedResource): Promise<void> {
  const { kv, watches, layout } = access;
  const { id: cell, signal } = resource;
  const key = layout.resource(cell);
  const nothingWaits = oldWorkPrefixes(layout, cell).map((prefix) =>
    when.all(when.missing(`${prefix}\0`), prefixEnd(prefix)),
  );
  // A late removal is harmless, because each call and send that is stored after it adds the cell again.
  const removal = Txn.setReserve(kv.txn(), SpaceReserve.FULL_RESERVE)
    .if(...nothingWaits)
    .do(op.delete(key));
  const mover = new Mover(access, signal);
  let revision = resource.token;
  while (!signal.aborted) {
    await mover.move(movableKeys(access, resource, mover.send), revision);
    const { succeeded, header } = await mover.send((options) => removal.commit(options));
    revision = header?.revision ?? revision;
    // The cell may be added again before the coordinator has taken it from this worker.
    if (succeeded) await firstEvent(watches.key(key, { startRevision: revision + 1, signal }));
  }
}

async function* movableKeys(access: GroupAccess, { id, signal }: OwnedResource, send: Send): AsyncGenerator<OldKey[]> {
  let isChecked = false;
  for await (const page of oldKeysUnder(access, access.layout.prefix(id), send)) {
    if (!isChecked && page.some(({ kind }) => kind !== 'owner')) {
      // After a restore, the cell may belong to a group that old workers serve again.
      const { format } = await send(() => readGroup(access, signal));
      if (format.state !== 'current') throw serviceErrors.notUpgraded(access.layout.name);
      await send(() => refusePlacedCells(access, signal, id));
      isChecked = true;
    }
    yield page;
  }
}
