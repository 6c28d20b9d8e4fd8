// Reads which partitions hold the cells, and which nodes replicate those partitions.

import Table from 'cli-table3';
import { PartitionsService, type RingPartition, ServerService } from '../../proto/gen/hexkeep.js';
import { SlotMap } from '../../proto/slots.js';
import type { Client } from '../../src/client/index.js';
import { signatureKey } from './keys.js';
import type { Holding } from './page/city.js';

export interface Ring {
  /** The partitions that own keys, ordered by number. */
  readonly holdings: readonly Holding[];
  /** The partitions that own no keys yet, starting with the one whose nodes have the least load. */
  readonly spare: readonly number[];
  readonly nodes: number;
  /** Replicas are being moved between nodes. */
  readonly isMoving: boolean;
  /** The cells were counted with the routes of a node that has not applied the latest split. */
  readonly isStale: boolean;
}

/** Rejects if the server has no partition service, like etcd. `keyOf` returns a key of a cell. */
export async function ringOf(client: Client, cells: readonly string[], keyOf = signatureKey): Promise<Ring> {
  const [{ members, partitions }, routes] = await Promise.all([
    client.call(PartitionsService.ring, {}, 'read'),
    client.call(ServerService.routes, {}, 'read'),
  ]);
  const names = new Map(members.map(({ memberId, name }) => [memberId, name]));
  const nameOf = (id: bigint): string => names.get(id) ?? '';
  const slots = new SlotMap(routes.partitions, routes.rules, routes.slots, routes.placed);
  const counts = new Map<number, number>();
  for (const cell of cells) {
    const partition = slots.partitionOf(Buffer.from(keyOf(cell)));
    counts.set(partition, (counts.get(partition) ?? 0) + 1);
  }
  // The partition of a placement rule owns no slots.
  const filled = partitions.filter(({ slots, number }) => slots > 0 || counts.has(number));
  const holdings = filled.map(({ number, leaderMemberId: leader, voters }) => ({
    partition: number,
    cells: counts.get(number) ?? 0,
    leader: nameOf(leader),
    copies: voters
      .filter((id) => id !== leader)
      .map(nameOf)
      .sort(),
  }));
  const spare = partitions.filter((partition) => !filled.includes(partition));
  return {
    holdings: holdings.sort((a, b) => a.partition - b.partition),
    spare: byWork(spare, filled).map(({ number }) => number),
    nodes: members.length,
    isStale: partitions.some((partition) => partition.slots > 0 && slots.slotsOf(partition.number) === 0),
    isMoving: partitions.some(({ voters, target }) => !isSame(voters, target)),
  };
}

const isSame = (some: readonly bigint[], others: readonly bigint[]): boolean =>
  some.length === others.length && some.every((id) => others.includes(id));

/** Sorts spare partitions by how many replicas of non-empty partitions their nodes have, fewest first. */
function byWork(spare: readonly RingPartition[], filled: readonly RingPartition[]): RingPartition[] {
  const work = ({ target }: RingPartition): number =>
    target.reduce((sum, id) => sum + filled.filter((other) => other.target.includes(id)).length, 0);
  return [...spare].sort((a, b) => work(a) - work(b) || a.number - b.number);
}

export function ringTable(holdings: readonly Holding[]): string {
  const table = new Table({
    head: ['partition', 'holds', 'leader', 'followers'],
    style: { head: [], border: [] },
    chars: { mid: '', 'left-mid': '', 'mid-mid': '', 'right-mid': '' },
    colAligns: ['right', 'right', 'left', 'left'],
  });
  for (const { partition, cells, leader, copies } of holdings)
    table.push([partition, `${cells} ${cells === 1 ? 'cell' : 'cells'}`, leader || 'none', copies.join(', ')]);
  return table.toString();
}
