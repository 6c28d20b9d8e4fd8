// A caller of 0.6.0 that still runs stores old keys, and adds their cell to the group. The worker that acquires the cell moves its calls,
// sends and timers to its lane, and removes the cell again. The migration has copied the results, and values wait for finish.ts. [compat:data]

import { type CompareInit, SpaceReserve } from '../../../../../proto/gen/rpc.js';
import { serviceErrors } from '../../../../errors/service.js';
import { prefixEnd } from '../../../base/bytes.js';
import { op, Txn, when } from '../../../kv/txn.js';
import { firstEvent } from '../../../watch/watcher.js';
import type { GroupAccess } from '../../ownership/context.js';
import type { Layout } from '../../ownership/layout.js';
import type { OwnedResource } from '../../ownership/owned.js';
import { Mover } from './mover.js';
import { refusePlacedCells } from './obstacles.js';
import { type OldKey, oldKeysUnder, type Send } from './old-keys.js';
import { readGroup } from './prepare.js';

const ADOPTED = ['calls', 'sends', 'timers'] as const;

type Adopted = (typeof ADOPTED)[number];

const prefixOf = (layout: Layout, cell: string, kind: Adopted): string => `${layout.owner(cell)}/${kind}/`;

/** The handler of a resource that is no lane, which an old caller or `group.add` has added. It returns when the resource's signal aborts. */
export async function adoptCell(access: GroupAccess, resource: OwnedResource): Promise<void> {
  const { watches, layout } = access;
  const { id: cell, signal } = resource;
  const key = layout.resource(cell);
  const mover = new Mover(access, signal);
  let revision = resource.token;
  while (!signal.aborted) {
    await mover.move(movableKeys(access, resource, mover.send), revision);
    const removal = removalOf(access, cell, revision);
    const { succeeded, header } = await mover.send((options) => removal.commit(options));
    revision = header?.revision ?? revision;
    // The cell may be added again before the coordinator has taken it from this worker.
    if (succeeded) await firstEvent(watches.key(key, { startRevision: revision + 1, signal }));
  }
}

/**
 * Removes the cell unless it has a send, a timer, or a call that is newer than `revision`. Older calls have been copied. A late removal
 * is harmless, because each call and send that is stored after it adds the cell again.
 */
function removalOf({ kv, layout }: GroupAccess, cell: string, revision: number): Txn {
  const noneAfter = (kind: Adopted, latest: number): CompareInit => {
    const prefix = prefixOf(layout, cell, kind);
    return when.all(when.modRevision(`${prefix}\0`, '<', latest + 1), prefixEnd(prefix));
  };
  return Txn.setReserve(kv.txn(), SpaceReserve.FULL_RESERVE)
    .if(noneAfter('calls', revision), noneAfter('sends', 0), noneAfter('timers', 0))
    .do(op.delete(layout.resource(cell)));
}

async function* movableKeys(access: GroupAccess, { id, signal }: OwnedResource, send: Send): AsyncGenerator<OldKey[]> {
  const prefixes = ADOPTED.map((kind) => prefixOf(access.layout, id, kind));
  let isChecked = false;
  for await (const page of oldKeysUnder(access, prefixes, send)) {
    if (page.length === 0) continue;
    if (!isChecked) await refuseUnmovable(access, id, signal, send);
    isChecked = true;
    yield page;
  }
}

/** Rejects if the keys of `cell` must not move. */
async function refuseUnmovable(access: GroupAccess, cell: string, signal: AbortSignal, send: Send): Promise<void> {
  // After a restore, the cell may belong to a group that old workers serve again.
  const { format } = await send(() => readGroup(access, signal));
  if (format.state !== 'current') throw serviceErrors.notUpgraded(access.layout.name);
  await send(() => refusePlacedCells(access, signal, cell));
}
