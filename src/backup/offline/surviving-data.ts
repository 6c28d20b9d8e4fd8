// Combines the replicas of stopped members into one cluster state (docs/design/recovery.md).

import { EventType } from '../../../proto/gen/kv.js';
import { RoutingTable } from '../../../proto/gen/routing.js';
import type { SnapshotBlock, SnapshotChange } from '../../../proto/gen/snapshot.js';
import { FIRST_PARTITION, SYSTEM_GROUP } from '../../../proto/slots.js';
import type { Identity } from '../../data-directory/member-identity.js';
import { systemGroupOf } from '../../data-directory/member-identity.js';
import { ConfigError, invariant } from '../../errors.js';
import { hasCorruptAlarm } from '../../mvcc/apply/corrupt-alarm.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { stateAt } from '../../mvcc/state-transfer.js';
import { firstTable, storedTable } from '../../mvcc/tables/routing-record.js';
import { StandbyPhase } from '../../mvcc/tables/standby-table.js';
import { RoutingView } from '../../placement/routing/routing-view.js';
import type { Runtime } from '../../runtime/ports.js';
import { VERSION } from '../../version.js';
import { cut } from '../cluster-snapshot.js';
import { headTablesOf } from '../head-tables.js';
import { SnapshotFormat } from '../snapshot-file.js';
import { finishBatch, finishTransactions, isNewerTable } from './finish-transactions.js';
import { commandsFrom, replay, type StoppedReplica } from './stopped-replica.js';

type Blocks = AsyncGenerator<SnapshotBlock, void, void>;
type Replicas = ReadonlyMap<number, StoppedReplica>;

/** What is left of one group. */
export interface GroupReport {
  readonly group: number;
  /** Empty if no directory has a replica. */
  readonly dataDir: string;
  readonly revision: number;
  /** Log entries beyond the replica's commit index. They are kept. */
  readonly uncommittedEntries: number;
  /** Whether the partition may lack its part of a transaction that is kept in another partition. */
  readonly mayBreakTransactions: boolean;
  readonly mayBeLost: string;
}

const newestTable = (tables: readonly RoutingTable[]): RoutingTable =>
  tables.reduce((a, b) => (isNewerTable(b, a) ? b : a));

/** The partitions that hold current keys or leases under this table. */
function partitionsInUse(partitions: number, table: RoutingTable): number[] {
  const view = new RoutingView(partitions, table);
  return [...new Set([...view.leaseHomes, ...(table.moving ? view.owners : view.slots.owners)])].sort((a, b) => a - b);
}

/** The partitions that may be in use but have no replica. Changes nothing, so it assumes that every logged table applies. */
export function possiblyMissing({ partitions, grows }: Identity, replicas: Replicas): number[] {
  const tables = [firstTable([], grows) ?? RoutingTable.empty()];
  for (const { log, state } of replicas.values()) {
    tables.push(storedTable(state));
    for (const { kind, payload } of commandsFrom(log, state.appliedIndex + 1)) {
      if (kind === CommandKind.route) tables.push(RoutingTable.decode(payload));
    }
  }
  const newest = newestTable(tables);
  // Keys of a pending change may have started to move in the entries that are not applied yet.
  return partitionsInUse(partitions, { ...newest, moving: true }).filter((partition) => !replicas.has(partition));
}

export class SurvivingData {
  readonly #replicas: Replicas;
  readonly #identity: Identity;
  readonly #runtime: Runtime;
  /** The partitions that may lack their part of a transaction that another partition has. */
  #incomplete: ReadonlySet<number> = new Set();
  /** Each group's revision at the end of its log. Finishing a later transaction does not close the gap after it. */
  readonly #logEnds = new Map<number, number>();
  /** The partitions of a standby that may lack changes which it has already copied. */
  lackingBatches: readonly number[] = [];
  readonly stores = new Map<number, MvccStore>();

  private constructor(identity: Identity, replicas: Replicas, runtime: Runtime) {
    this.#identity = identity;
    this.#replicas = replicas;
    this.#runtime = runtime;
  }

  /** Applies the replicas' logs to their states, which changes them. The caller must close the result. */
  static async open(identity: Identity, replicas: Replicas, runtime: Runtime): Promise<SurvivingData> {
    const system = replicas.get(systemGroupOf(identity));
    if (system === undefined)
      throw new ConfigError(
        'there is no data: the member never received a log entry; use the data directory of another member',
      );
    const data = new SurvivingData(identity, replicas, runtime);
    try {
      for (const [group, replica] of replicas) data.stores.set(group, await replay(replica, runtime));
      data.lackingBatches = await finishBatch(data.stores);
      for (const [group, { revision }] of data.stores) data.#logEnds.set(group, revision);
      const logs = new Map([...replicas].map(([group, { log }]) => [group, log]));
      data.#incomplete = new Set([
        ...data.lackingBatches,
        ...(await finishTransactions(logs, data.stores, data.table)),
      ]);
      return data;
    } catch (error) {
      await data.close().catch(() => {});
      throw error;
    }
  }

  async close(): Promise<void> {
    for (const store of this.stores.values()) await store.close();
  }

  get system(): MvccStore {
    return this.stores.get(systemGroupOf(this.#identity)) as MvccStore;
  }

  get table(): RoutingTable {
    return newestTable([...this.stores.values()].map(({ routing }) => routing.table));
  }

  get revision(): number {
    return Math.max(...[...this.stores.values()].flatMap((store) => [store.revision, store.compactRevision]));
  }

  /** The last revision up to which no partition has lost a change. Their logs may end at different moments. */
  get completeRevision(): number {
    const ends = partitionsInUse(this.#identity.partitions, this.table).map((group) => this.#logEnds.get(group) ?? 0);
    return Math.max(1, Math.min(...ends));
  }

  /** The partitions that are in use, but have no replica. */
  get missing(): number[] {
    return partitionsInUse(this.#identity.partitions, this.table).filter((partition) => !this.stores.has(partition));
  }

  get format(): SnapshotFormat {
    if (this.table.hasMoved) return SnapshotFormat.withMovedKeys;
    return this.system.users.revision > 1 ? SnapshotFormat.withUsers : SnapshotFormat.plain;
  }

  /** Whether this is a standby that has only a part of its source's keys. The system group's phase may lag. */
  get isLoadingStandby(): boolean {
    return this.stores.get(FIRST_PARTITION)?.standby.phase === StandbyPhase.loading;
  }

  report(): GroupReport[] {
    const found = [...this.#replicas.values()].map((replica) => {
      const { group, dataDir, log } = replica;
      const revision = this.#logEnds.get(group) as number;
      const uncommittedEntries = log.lastIndex - Math.max(log.hardState.commit, log.firstIndex - 1);
      const mayBreakTransactions = this.#incomplete.has(group);
      return { group, dataDir, revision, uncommittedEntries, mayBreakTransactions, mayBeLost: this.#lossOf(replica) };
    });
    const mayBeLost = 'all its keys and leases, and the keys attached to those leases';
    const nothing = { dataDir: '', revision: 0, uncommittedEntries: 0, mayBreakTransactions: true, mayBeLost };
    return [...found, ...this.missing.map((group) => ({ group, ...nothing }))].sort((a, b) => a.group - b.group);
  }

  #lossOf({ group, identity }: StoppedReplica): string {
    const { standby } = this.stores.get(group) as MvccStore;
    if (hasCorruptAlarm(this.system.alarms, identity.memberId))
      return 'any data, because this member has a CORRUPT alarm; use another member if there is one';
    if (group === SYSTEM_GROUP) return 'the latest changes to users, limits and routing rules';
    if (standby.phase === StandbyPhase.loading) return 'any key, because this standby has not completed its first load';
    const parts = this.#incomplete.has(group) ? ', including its part of transactions that other partitions keep' : '';
    return `writes after revision ${this.#logEnds.get(group)}${parts}`;
  }

  /** Yields everything that the replicas have, as a snapshot. */
  async *blocks(): Blocks {
    const { clusterId, memberId, partitions: count } = this.#identity;
    const { revision, completeRevision, table, system } = this;
    const view = new RoutingView(count, table);
    const partitions = [...this.stores.keys()].filter((group) => group !== SYSTEM_GROUP);
    invariant(partitions.length > 0, 'a snapshot needs at least one partition');
    // History is incomplete up to the revision at which a lost partition gave up its last keys.
    const former = view.holdersSince(0).filter((p) => !this.stores.has(p) && !view.owners.includes(p));
    const incompleteUntil = Math.max(-1, ...former.map((p) => Math.min(revision, view.heldUntil(p))));
    const readPart = (partition: number): Blocks => this.#part(partition, revision, view);
    for await (const block of cut({ readPart, newest: async () => ({ revision, partitions }) })) {
      const head = block.head && {
        ...block.head,
        compactRevision: Math.max(block.head.compactRevision, incompleteUntil),
        clusterId,
        memberId,
        partitions: count,
        grows: table.leaseHomes > 0,
        serverVersion: VERSION,
        unconfirmed: true,
        completeRevision: completeRevision < revision ? completeRevision : 0,
        ...headTablesOf(system, count, table),
        timeMs: Math.floor(this.#runtime.clock.wallMs()),
      };
      yield { ...block, head };
    }
  }

  async *#part(partition: number, revision: number, view: RoutingView): Blocks {
    // A restore deletes a key that left one partition and arrived in none. If the target's replica ends before the move,
    // the source's version is the newest one left, so its departure is omitted.
    const isLostMove = ({ type, kv, came }: SnapshotChange): boolean => {
      if (came === 0 || type !== EventType.DELETE || kv === undefined) return false;
      const target = view.ownerOf(kv.key) ?? view.slots.partitionOf(kv.key);
      return (this.stores.get(target)?.revision ?? 0) < came;
    };
    for await (const block of stateAt(await (this.stores.get(partition) as MvccStore).frozen(), revision)) {
      yield { ...block, events: block.events.filter((event) => !isLostMove(event)) };
    }
  }
}
