import { MemberChange } from '../../../proto/gen/placement.js';
import type { MvccStore } from '../../../src/mvcc/state-machine.js';
import { MemberAction, type MemberTable } from '../../../src/mvcc/tables/member-table.js';

/** Sets the cluster version of a fake system group in memory, so that it takes no log index. */
export function setClusterVersion({ memberTable }: Pick<MvccStore, 'memberTable'>, version: number): void {
  (memberTable as MemberTable).clusterVersion = version;
}

/** The entry with which release 0.1.0 set the incarnation, and so cluster version 5. */
export const encodeIncarnation = (incarnationId: bigint): Uint8Array =>
  MemberChange.encode({ action: MemberAction.zone, member: { ID: 0n }, incarnationId });
