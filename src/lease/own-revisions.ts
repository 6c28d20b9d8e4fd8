// Logs a command that deletes the keys of leases, so that each lease gets its own revision, as in etcd. A watch gets a
// revision in one response, and many leases in one could exceed the size that a client accepts.

import type { GroupHandle } from '../multiraft/group-handle.js';
import type { LeaderTerm } from '../multiraft/leadership/leader-term.js';
import { encodeLeaseLives } from '../mvcc/format/command.js';
import type { CommandKind, LeaseLife } from '../mvcc/state-machine-types.js';

/**
 * The sequencer gives a log entry one revision, so each lease with keys in `group` gets an entry, and the others share
 * one. Rejects like `LeaderTerm.log` if any entry fails.
 */
export async function logWithOwnRevisions(
  { store }: Pick<GroupHandle, 'store'>,
  term: LeaderTerm,
  kind: CommandKind,
  lives: readonly LeaseLife[],
): Promise<void> {
  const entries: LeaseLife[][] = [];
  const withoutKeys: LeaseLife[] = [];
  for (const life of lives) {
    if (store.leaseKeyCount(life.id) > 0) entries.push([life]);
    else withoutKeys.push(life);
  }
  if (withoutKeys.length > 0) entries.push(withoutKeys);
  await Promise.all(entries.map((entry) => term.log(kind, encodeLeaseLives(entry))));
}
