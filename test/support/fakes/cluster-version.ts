import type { MvccStore } from '../../../src/mvcc/state-machine.js';
import type { MemberTable } from '../../../src/mvcc/tables/member-table.js';

/** Sets the cluster version of a fake system group in memory, so that it takes no log index. */
export function setClusterVersion({ memberTable }: Pick<MvccStore, 'memberTable'>, version: number): void {
  (memberTable as MemberTable).clusterVersion = version;
}
