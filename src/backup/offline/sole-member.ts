// Rewrites a group's state so that one member is the whole cluster.

import { MemberRecords } from '../../../proto/gen/placement.js';
import { Member } from '../../../proto/gen/rpc.js';
import type { Identity } from '../../data-directory/member-identity.js';
import { metaKey, pack, putConf } from '../../mvcc/format/state-records.js';
import { forgetCheckpoints } from '../../mvcc/tables/lease-table.js';
import { MemberTable, putClusterVersion } from '../../mvcc/tables/member-table.js';
import { PlacementTable, putFirstPlacement } from '../../mvcc/tables/registry.js';
import { firstConf } from '../../raft/conf-change.js';
import type { GroupState, StateBatch } from '../../storage/storage-types.js';

/** For the system group, `oldSystem` is the state with the old members. It may be `state` itself. Idempotent. */
export async function makeSoleMember(
  state: GroupState,
  oldSystem: GroupState | undefined,
  identity: Identity,
): Promise<void> {
  const batch = state.batch();
  putConf(batch, firstConf([identity.memberId]));
  if (oldSystem !== undefined) {
    putMembers(batch, oldSystem, identity);
    putPlacement(batch, state, oldSystem);
  }
  await forgetCheckpoints(state, batch);
  await state.write(batch);
  await state.sync();
}

function putMembers(batch: StateBatch, old: GroupState, { memberId, members: [own], lineage }: Identity): void {
  const table = new MemberTable();
  table.load(old);
  const known = table.members.get(memberId) ?? {
    ...Member.empty(),
    ID: memberId,
    peerURLs: [...(own?.peerUrls ?? [])],
  };
  batch.put(metaKey('members'), pack([Member.encode({ ...known, isLearner: false })]));
  const removed = [...table.removed, ...table.members.keys()].filter((id) => id !== memberId);
  const zone = table.zones.get(memberId);
  const records = zone === undefined ? [] : [{ memberId, zone }];
  batch.put(
    metaKey('member-records'),
    MemberRecords.encode({ records, removed, incarnationId: lineage?.incarnation ?? 0n }),
  );
  putClusterVersion(batch, Math.max(table.clusterVersion, lineage?.clusterVersion ?? 0));
}

/** Keeps the old replication factor, and the placement rules with which `state` was rebuilt. */
function putPlacement(batch: StateBatch, state: GroupState, old: GroupState): void {
  const [own, former] = [new PlacementTable(), new PlacementTable()];
  own.load(state);
  former.load(old);
  const { replicationFactor, factorSource } = former;
  const created = [...own.founders.keys()].map((partition) => ({ partition }));
  putFirstPlacement(batch, { replicationFactor, factorSource, created, regions: [...own.regions.values()] });
}
