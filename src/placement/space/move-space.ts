// Checks that the members have space for the keys that an operator's split, merge or rule would move. A move cannot be
// dropped once it has begun.

import type { RoutingTable } from '../../../proto/gen/routing.js';
import { limits } from '../../limits.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { Runtime } from '../../runtime/ports.js';
import { countIn } from '../migration/conflicting-keys.js';
import { partitionsOfMove, sourcePartitions } from '../migration/key-move.js';
import type { MoveConditions } from '../migration/move-obstacles.js';
import { queryStanding, sizeOf } from '../replicas/partition-status.js';
import { RoutingView } from '../routing/routing-view.js';
import {
  Fill,
  moveShortage,
  refuseIfShort,
  type Shortage,
  SpaceLedger,
  type SpaceView,
  totalOf,
} from './space-rule.js';

export interface MoveSpaceOptions extends MoveConditions {
  /** The partitions' groups. */
  readonly groups: readonly GroupHandle[];
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
}

interface Flow {
  readonly from: number;
  readonly to: number;
  readonly bytes: number;
}

type Voters = ReadonlyMap<number, readonly NodeId[]>;

/** Rejects with RpcError if the pending change would fill a member, or if a partition that it must measure does not respond. */
export async function checkMoveFits(options: MoveSpaceOptions, pending: RoutingTable): Promise<void> {
  const { groups, system, space } = options;
  if (space === undefined) return;
  const routes = new RoutingView(groups.length, pending);
  const sources = sourcePartitions(pending, routes.slots, routes.next);
  const involved = partitionsOfMove(pending, routes.slots, routes.next);
  const [view, { voters }] = [space.view(), system.store.placement];
  // Nothing needs to be read if each member could take all keys of the sources.
  const ledger = new SpaceLedger(view, voters);
  const couldTakeAll = [...view.members].every(([id, member]) => {
    const before = ledger.storedBy(id);
    const added = sources.map((partition) => {
      const bytes = ledger.bytesOf(partition);
      // Keys that the member already has take none of its quota, but leave copies.
      const copiesBytes = voters.get(partition)?.includes(id) ? bytes : 0;
      return { countedBytes: bytes - copiesBytes, copiesBytes };
    });
    const isInvolved = involved.some((partition) => voters.get(partition)?.includes(id));
    return !isInvolved || !moveShortage(id, member, before, totalOf([before, ...added]), Fill.max);
  });
  if (couldTakeAll) return;
  const flows = await Promise.all(
    groups.filter(({ id }) => sources.includes(id)).map((group) => measure(options, group, routes)),
  );
  refuseIfShort('the keys that would move', shortageAfter(space.view(), voters, flows.flat()));
}

/** If there is no time to read all keys, moved slots count with their share of the partition, and rules with what was read. */
async function measure({ runtime }: MoveSpaceOptions, group: GroupHandle, routes: RoutingView): Promise<Flow[]> {
  const { table, slots, next } = routes;
  const endMs = runtime.clock.monotonicMs() + limits.moveMeasureMs;
  const leftMs = (): number => endMs - runtime.clock.monotonicMs();
  const flows: Flow[] = [];
  const { isPart } = await countIn(group, { ...table, moving: false }, leftMs, runtime.timers, ({ leaving }) => {
    for (const { to, bytes } of leaving) flows.push({ from: group.id, to, bytes });
  });
  const to = next.slotOwners.find((partition) => next.slotsOf(partition) > slots.slotsOf(partition));
  if (!isPart || to === undefined) return flows;
  const { liveBytes } = sizeOf(await queryStanding(group, limits.partitionStatusTimeoutMs));
  return [{ from: group.id, to, bytes: liveBytes * (1 - next.slotsOf(group.id) / slots.slotsOf(group.id)) }];
}

function shortageAfter(view: SpaceView, voters: Voters, flows: readonly Flow[]): Shortage | undefined {
  const sizes = new Map(view.sizes);
  for (const { from, to, bytes } of flows) {
    sizes.set(from, totalOf([sizes.get(from), { countedBytes: -bytes, copiesBytes: bytes }]));
    sizes.set(to, totalOf([sizes.get(to), { countedBytes: bytes, copiesBytes: 0 }]));
  }
  const [before, after] = [new SpaceLedger(view, voters), new SpaceLedger({ ...view, sizes }, voters)];
  return [...view.members]
    .flatMap(([id, member]) => moveShortage(id, member, before.storedBy(id), after.storedBy(id), Fill.max) ?? [])
    .sort((a, b) => b.bytes - a.bytes)[0];
}
