// Finds the leases that committed but unapplied log entries may change. A leader applies an entry only after its own
// sync, and possibly behind slow commands. Keep-alives of all other leases need not wait for that (F7).

import { LeaseRevokeRequest } from '../../proto/gen/rpc.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { decodeCheck } from '../mvcc/apply/authorization.js';
import { decodeCommand, decodeGrant, decodeLeaseIds, decodeLeaseLives, isBulk } from '../mvcc/format/command.js';
import { type Command, CommandKind } from '../mvcc/state-machine-types.js';
import { EntryType } from '../raft/raft-types.js';

/** The other commands that delete a lease only finish a revocation that one of these has started. */
function leasesEndedBy({ kind, payload }: Command): readonly bigint[] {
  switch (kind) {
    case CommandKind.leaseRevoke:
      return [LeaseRevokeRequest.decode(payload).ID];
    case CommandKind.leaseRevokeChecked:
      return [decodeCheck(payload).id];
    case CommandKind.leaseExpire:
      return decodeLeaseIds(payload);
    case CommandKind.leaseExpireLives:
    case CommandKind.leaseRevoking:
      return decodeLeaseLives(payload).map(({ id }) => id);
    default:
      return [];
  }
}

const GRANTS: readonly CommandKind[] = [
  CommandKind.leaseGrant,
  CommandKind.leaseGrantExact,
  CommandKind.leaseGrantOwned,
];

/** Per lease ID, the index of the last entry that names it. Invariant: the map is in the order of these indexes. */
class LastEntries {
  readonly #indexes = new Map<bigint, number>();

  add(id: bigint, index: number): void {
    this.#indexes.delete(id);
    this.#indexes.set(id, index);
  }

  indexOf(id: bigint): number {
    return this.#indexes.get(id) ?? 0;
  }

  dropThrough(appliedIndex: number): void {
    for (const [id, index] of this.#indexes) {
      if (index > appliedIndex) return;
      this.#indexes.delete(id);
    }
  }
}

/** Lasts for one leader term, and reads each entry at most once. */
export class UnappliedEntries {
  readonly #group: Pick<GroupHandle, 'store' | 'raftLog'>;
  readonly #grants = new LastEntries();
  readonly #revocations = new LastEntries();
  /** The last routing change. It may give an unknown lease ID another home (F10). */
  #routeIndex = 0;
  /** Invariant: every entry up to this index is applied or recorded above. */
  #scannedIndex = 0;

  constructor(group: Pick<GroupHandle, 'store' | 'raftLog'>) {
    this.#group = group;
  }

  /** Reads the entries up to `commitIndex`, or as many of them as the limit allows. */
  scan(commitIndex: number): void {
    const { store, raftLog: log } = this.#group;
    this.#grants.dropThrough(store.appliedIndex);
    this.#revocations.dropThrough(store.appliedIndex);
    const from = Math.max(this.#scannedIndex, store.appliedIndex) + 1;
    // Until its promotion is applied, a standby changes leases with commands of its own.
    if (from > commitIndex || store.standby.isReadOnly) return;
    for (const { type, data, index } of log.entries(from, commitIndex + 1, limits.leaseScanBytesMax)) {
      const command = type === EntryType.normal && data.length > 0 && !isBulk(data) ? decodeCommand(data) : undefined;
      // A demotion ends the renewal of all leases.
      if (command?.kind === CommandKind.standbyRole) return;
      if (command !== undefined) this.#record(command, index);
      this.#scannedIndex = index;
    }
  }

  #record(command: Command, index: number): void {
    if (command.kind === CommandKind.route) this.#routeIndex = index;
    if (GRANTS.includes(command.kind)) this.#grants.add(decodeGrant(command).ID, index);
    for (const id of leasesEndedBy(command)) this.#revocations.add(id, index);
  }

  /** False if the applied state shows whether the lease exists at `commitIndex`. */
  mayChange(id: bigint, commitIndex: number): boolean {
    const { store } = this.#group;
    if (commitIndex <= store.appliedIndex) return false;
    if (commitIndex > this.#scannedIndex) return true;
    const exists = store.lease(id) !== undefined;
    const index = exists ? this.#revocations.indexOf(id) : Math.max(this.#grants.indexOf(id), this.#routeIndex);
    return index > store.appliedIndex;
  }
}
