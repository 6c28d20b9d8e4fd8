// Scale-down: which surplus member the leader removes, and whether a member that is told to stop may exit.

import type { Member } from '../../../proto/gen/rpc.js';
import type { MemberTableView } from '../../mvcc/tables/member-table.js';
import { mayHold, votingMembers } from '../../mvcc/tables/region-checks.js';
import type { PlacementView } from '../../mvcc/tables/registry.js';
import type { NodeId } from '../../raft/raft-types.js';
import { StopPhase } from './channel.js';
import { isSurplus, ordinalOf } from './settings.js';

/** A connected member. `size` and `stopPhase` are undefined if it did not respond. */
export interface Presence {
  readonly size?: number | undefined;
  readonly stopPhase?: number | undefined;
  readonly isStalled?: boolean;
}

type Known = Pick<Member, 'ID' | 'name' | 'isLearner'>;

/** `connected` includes the leader. */
export function nextSurplus<M extends Known>(
  members: readonly M[],
  connected: ReadonlyMap<NodeId, Presence>,
): M | undefined {
  // The size file of a terminating pod is no longer updated. Any other member may have the newer reading.
  const readings = [...connected.values()].filter((p) => !p.stopPhase).map((p) => p.size || Infinity);
  if (readings.length === 0) return undefined;
  const size = Math.max(...readings);
  const surplus = members
    .filter(({ name }) => isSurplus(name, size))
    .sort((a, b) => (ordinalOf(b.name) ?? 0) - (ordinalOf(a.name) ?? 0));
  const isUp = ({ ID }: M): boolean => connected.has(ID) && !connected.get(ID)?.isStalled;
  const staying = members.filter((m) => !m.isLearner && !surplus.includes(m) && isUp(m));
  return surplus.find(({ ID }) => !connected.has(ID)) ?? (staying.length > size / 2 ? surplus[0] : undefined);
}

/** The regions of a placement rule that has at most one voter at `size`, although it should have more. */
export function ruleWithOneReplica(
  table: Pick<MemberTableView, 'members' | 'leaving' | 'regions'>,
  { regions, replicationFactor }: Pick<PlacementView, 'regions' | 'replicationFactor'>,
  size: number | undefined,
): readonly string[] | undefined {
  const kept = votingMembers(table).filter((id) => !isSurplus(table.members.get(id)?.name ?? '', size));
  const least = Math.min(2, replicationFactor);
  return [...regions.values()].find((rule) => kept.filter((id) => mayHold(rule, table.regions.get(id))).length < least)
    ?.regions;
}

export interface StopView {
  readonly self: Known;
  readonly members: readonly Known[];
  /** The other connected members. */
  readonly connected: ReadonlyMap<NodeId, Presence>;
  /** The voters of the system group and of each partition in use. */
  readonly voterSets: readonly (readonly NodeId[])[];
  readonly size: number;
}

/** Whether a member that is told to stop keeps serving, because it is surplus or some group needs it for a quorum. */
export function mustStay({ self, members, connected, voterSets, size }: StopView): boolean {
  const ordinal = ordinalOf(self.name) ?? 0;
  if (isSurplus(self.name, size)) return true;
  // No scale-down removes ordinal 0. If no other member keeps running, the whole cluster is being stopped.
  if (ordinal === 0 || [...connected.values()].every((p) => p.stopPhase)) return false;
  // Of two waiting members the higher ordinal exits first, and the lower one does not count on it.
  const stays = (id: NodeId): boolean => {
    if (connected.get(id)?.isStalled) return false;
    const phase = connected.get(id)?.stopPhase;
    const other = ordinalOf(members.find((m) => m.ID === id)?.name ?? '') ?? ordinal;
    return phase === StopPhase.running || (phase === StopPhase.waiting && other < ordinal);
  };
  return voterSets.some((voters) => voters.includes(self.ID) && voters.filter(stays).length <= voters.length / 2);
}
