// What a migration refuses, before it has changed anything. [compat:data]

import { serviceErrors } from '../../../../errors/service.js';
import { Code, type RpcError } from '../../../../errors.js';
import { Placements } from '../../../admin/placement.js';
import { prefixEnd } from '../../../base/bytes.js';
import { storedKey } from '../../../connection/namespace.js';
import { op } from '../../../kv/txn.js';
import type { GroupAccess } from '../../ownership/context.js';
import { isLane, LANES } from '../../ownership/lanes.js';
import { GROUP_SEGMENT } from '../../ownership/layout.js';
import { utf8 } from '../../shared/reader.js';

/** The rest of a rule's prefix after GROUP/, if it covers keys of a cell. */
const CELL_RULE = /^([^/]+)\/(?:$|owner\/|stored\/|results\/)/;

/** Rejects if a placement rule covers a single cell, or `cell` if that is given. Its lane would be outside the rule's regions. */
export async function refusePlacedCells(
  { connection, layout }: GroupAccess,
  signal: AbortSignal,
  cell?: string,
): Promise<void> {
  const rules = await new Placements(connection).list({ signal }).catch((error: RpcError) => {
    // etcd has no placement rules.
    if (error.code !== Code.unimplemented) throw error;
    return [];
  });
  const group = storedKey(connection, `${layout.name}/`);
  for (const { prefix, state } of rules) {
    if (state === 'removing' || Buffer.compare(prefix.subarray(0, group.length), group) !== 0) continue;
    const placed = CELL_RULE.exec(utf8(prefix.subarray(group.length)))?.[1];
    if (placed === undefined || placed === GROUP_SEGMENT || isLane(placed)) continue;
    if (cell === undefined || cell === placed) throw serviceErrors.placedCell(utf8(prefix), utf8(group));
  }
}

/** Rejects if an old cell with state or timers has the name of a lane. A lane has no key between those two prefixes. */
export async function refuseCellsNamedLikeLanes({ kv, layout }: GroupAccess, signal: AbortSignal): Promise<void> {
  const ranges = LANES.map((lane) =>
    op.range(`${layout.owner(lane)}/state/`, prefixEnd(`${layout.owner(lane)}/timers/`), { keysOnly: true, limit: 1 }),
  );
  const { responses } = await kv
    .txn()
    .do(...ranges)
    .commit({ signal });
  const taken = LANES.find((_, i) => responses[i]?.responseRange?.kvs.length);
  if (taken !== undefined) throw serviceErrors.cellNamedLikeLane(taken);
}
