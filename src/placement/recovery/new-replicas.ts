// Creates the first replica of a partition that has lost all of them, empty or with keys from a backup (rule P7 of
// docs/design/rules.md).
//
// The replica is created and filled in terms below that of the recovery. It enters the recovery's term only when all
// its keys are on disk, so its term shows whether it is complete, also after a restart.

import type { RestoredKeys } from '../../../proto/gen/hexkeep.js';
import type { Recovery } from '../../../proto/gen/placement.js';
import { TxnName, TxnOutcome, TxnState } from '../../../proto/gen/txn.js';
import { EMPTY } from '../../../proto/wire.js';
import { Code, errors } from '../../errors.js';
import type { Group } from '../../multiraft/replica/group.js';
import { stamp, unrequestedCommand } from '../../mvcc/format/command.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { RoutingView } from '../routing/routing-view.js';

/** The distance from the highest known term to that of a recovery. No replica campaigns this often before it is frozen. */
export const TERM_GAP = 1_000_000;

/** A replica that this recovery has created has a later term, and every other replica an earlier one. */
const termBeforeCreation = ({ term }: Recovery): number => term - TERM_GAP / 2;

const isComplete = (group: Group, { term }: Recovery): boolean => group.status().term >= term;

/** Throws RpcError unless the keys may arrive in their partition at `revision`. 0 stands for any revision. */
export function checkRestoredKeys({ partition, kvs }: RestoredKeys, routes: RoutingView, revision: number): void {
  for (const { key, lease, createRevision, modRevision, version } of kvs) {
    const reject = (why: string): never => {
      const name = JSON.stringify(Buffer.from(key.subarray(0, 64)).toString());
      throw errors.placementRejected(Code.invalidArgument, `the key ${name} cannot be restored: ${why}`);
    };
    if (key.length === 0 || version < 1 || createRevision < 1 || modRevision < createRevision)
      reject('it is malformed');
    if (routes.holderOf(key) !== partition) reject(`it does not belong to partition ${partition}`);
    // P8: the lease may have passed the key on since the backup, and its old token must not become valid again.
    if (lease !== 0n) reject('it has a lease');
    if (modRevision >= (revision || Number.MAX_SAFE_INTEGER / 2))
      reject(
        `this cluster has not reached its revision ${modRevision}, so the backup comes from a different history of the cluster`,
      );
  }
}

export async function discardReplica(group: Group): Promise<void> {
  group.setElsewhere([]);
  await group.discard();
}

/** All methods need the replica to be frozen. */
export class NewReplicas {
  readonly #self: NodeId;
  readonly #system: Pick<Group, 'store'>;
  /** By partition: the upload that the replica has the first `pages` pages of. A restart forgets it. */
  readonly #uploads = new Map<number, { readonly id: number; readonly term: number; pages: number }>();

  constructor(self: NodeId, system: Pick<Group, 'store'>) {
    this.#self = self;
    this.#system = system;
  }

  async createIfAbsent(group: Group, recovery: Recovery): Promise<void> {
    if (group.forced.lastTerm <= termBeforeCreation(recovery)) await this.#create(group, recovery);
  }

  async #create(group: Group, recovery: Recovery): Promise<void> {
    await discardReplica(group);
    const term = Math.max(group.status().term, termBeforeCreation(recovery)) + 1;
    await group.found(term, [this.#self], this.#system.store.routing.table);
  }

  /** Throws RpcError if an earlier page is missing. */
  checkOrder(group: Group, recovery: Recovery, keys: RestoredKeys): void {
    if (isComplete(group, recovery) || keys.page <= this.#pagesOf(recovery, keys)) return;
    throw errors.restoreInterrupted();
  }

  #pagesOf({ term }: Recovery, { partition, upload }: RestoredKeys): number {
    const known = this.#uploads.get(partition);
    return known?.id === upload && known.term === term ? known.pages : 0;
  }

  /** Stores a page that has passed `checkOrder`, unless the replica already has it. */
  async load(group: Group, recovery: Recovery, keys: RestoredKeys, revision: number): Promise<void> {
    const { upload: id, page, kvs, last } = keys;
    if (isComplete(group, recovery) || page < this.#pagesOf(recovery, keys)) return;
    if (page === 0) await this.#create(group, recovery);
    const { forced, store } = group;
    if (kvs.length > 0) {
      // The keys arrive as in a key move, which keeps their revisions and makes no events. No coordinator has term 0.
      const name = { term: 0, number: page + 1 };
      const at = kvs.reduce((most, kv) => Math.max(most, kv.modRevision + 1), Math.max(revision, store.revision + 1));
      const changes = kvs.map(({ key, value, createRevision, modRevision, version }) => ({
        key,
        value,
        came: { createRevision, modRevision, version },
      }));
      const outcome = TxnOutcome.encode({ name, state: TxnState.COMMITTED, revision: at, changes });
      await forced.commit(forced.lastTerm, unrequestedCommand(CommandKind.txnPrepare, TxnName.encode(name)));
      await forced.commit(forced.lastTerm, stamp(unrequestedCommand(CommandKind.txnCommit, outcome), at));
    }
    this.#uploads.set(group.id, { id, term: recovery.term, pages: page + 1 });
    if (!last) return;
    await forced.sync();
    await forced.commit(recovery.term, EMPTY);
    await forced.sync();
  }
}
