// The replicas in the stores of a stopped member (docs/design/recovery.md).

import { foundersOf, type Identity, systemGroupOf } from '../../data-directory/member-identity.js';
import { migrateState } from '../../migrations/old-state.js';
import { finishDiscard, reconcile } from '../../multiraft/replica/reconcile.js';
import { decodeCommand } from '../../mvcc/format/command.js';
import { getConf } from '../../mvcc/format/state-records.js';
import { type MvccStore, openMvcc } from '../../mvcc/state-machine.js';
import type { Command } from '../../mvcc/state-machine-types.js';
import { firstTable } from '../../mvcc/tables/routing-record.js';
import { RoutingView } from '../../placement/routing/routing-view.js';
import { firstConf } from '../../raft/conf-change.js';
import { type Entry, EntryType, NO_NODE } from '../../raft/raft-types.js';
import type { Runtime } from '../../runtime/ports.js';
import type { GroupLog, GroupState } from '../../storage/storage-types.js';
import type { Stores } from '../../storage/stores.js';

const READ_BYTES = 1024 * 1024;

export interface StoppedReplica {
  readonly group: number;
  /** The data directory, as the operator named it. */
  readonly dataDir: string;
  readonly identity: Identity;
  readonly log: GroupLog;
  readonly state: GroupState;
  /** The last entry that may be applied. Default: the end of the log. */
  readonly lastIndex?: number | undefined;
}

/** Opens every group of the member, including those without data. */
export async function openReplicas(dataDir: string, identity: Identity, stores: Stores): Promise<StoppedReplica[]> {
  const replicas: StoppedReplica[] = [];
  for (let group = systemGroupOf(identity); group <= identity.partitions; group++) {
    const log = await stores.log.openGroup(group);
    const state = await stores.state.openGroup(group, log.firstIndex);
    replicas.push({ group, dataDir, identity, log, state });
  }
  return replicas;
}

/** Completes what a crash interrupted, as a start does. Rejects with CorruptionError if log and state disagree. */
export async function checkReplica({ log, state }: StoppedReplica): Promise<void> {
  await finishDiscard(log, state);
  await reconcile({ log, state, confState: getConf(state), mayLoseEnd: true });
}

export const hasData = ({ log }: StoppedReplica): boolean => log.lastIndex > 0;

/** Chooses each group's most up-to-date replica, as a Raft election would (thesis section 3.6.1). */
export function newestReplicas(replicas: readonly StoppedReplica[]): Map<number, StoppedReplica> {
  const lastTerm = ({ log }: StoppedReplica): number => log.term(log.lastIndex) ?? 0;
  const oldestFirst = replicas
    .filter(hasData)
    .sort((a, b) => a.group - b.group || lastTerm(a) - lastTerm(b) || a.log.lastIndex - b.log.lastIndex);
  return new Map(oldestFirst.map((replica) => [replica.group, replica]));
}

function* entriesFrom(log: GroupLog, first: number, last = log.lastIndex): Generator<readonly Entry[]> {
  for (let index = first; index <= last;) {
    const entries = log.entries(index, last + 1, READ_BYTES);
    index += entries.length;
    yield entries;
  }
}

export function* commandsFrom(log: GroupLog, first: number): Generator<Command & { readonly index: number }> {
  for (const entries of entriesFrom(log, first)) {
    for (const { type, data, index } of entries)
      if (type === EntryType.normal && data.length > 0) yield { ...decodeCommand(data), index };
  }
}

/**
 * Applies the whole log, also beyond the commit index: the leader acknowledges a write before its followers learn of the
 * commit. An older state is migrated first. The caller must close the store.
 */
export async function replay(replica: StoppedReplica, { timers, logger }: Runtime): Promise<MvccStore> {
  const { group, identity, log, state } = replica;
  const { partitions, grows } = identity;
  await migrateState(state, logger);
  const store = await openMvcc({
    self: NO_NODE,
    state,
    quotaBytes: 0,
    sequenced: partitions > 1,
    keyOwnershipOf: (table) => new RoutingView(partitions, table).belongingTo(group),
    timers,
  });
  try {
    // A founder's initial state is in no log entry, and is lost if the member crashed before its first flush.
    const founders = foundersOf(identity);
    if (store.confState.voters.length === 0 && founders.length > 0) {
      store.setConfState(firstConf(founders.map(({ ID }) => ID)));
      if (group === systemGroupOf(identity)) store.seedMembers(founders);
      const table = firstTable([], grows);
      if (table !== undefined) store.seedRouting(table);
    }
    for (const entries of entriesFrom(log, state.appliedIndex + 1, replica.lastIndex)) await store.apply(entries);
    return store;
  } catch (error) {
    await store.close().catch(() => {});
    throw error;
  }
}
