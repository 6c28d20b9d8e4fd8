// Metrics of the partitions as this node sees them, and of key moves between partitions.

import type { KeyMove } from '../../proto/gen/hexkeep.js';
import { FIRST_PARTITION } from '../../proto/slots.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { currentKeyMove } from '../placement/migration/key-move.js';
import type { Router } from '../placement/routing/router-types.js';
import type { Sources } from './sources.js';

/** `known` returns the newest revision that this node knows to be assigned, or 0 without a sequencer. */
export function addPartitionMetrics(sources: Sources, router: Router, known: () => number): void {
  addGroups(sources, router, known);
  addKeyMoves(sources, router);
}

function addGroups(sources: Sources, router: Router, known: () => number): void {
  const owners = () => router.groups.filter((_, i) => router.routes.view.owners.includes(i + FIRST_PARTITION));
  const perGroup = (name: string, help: string, value: (group: GroupHandle) => number): void =>
    sources.gauges(name, help, 'group', () => owners().map((group) => [String(group.id), value(group)]));
  sources.gauge(
    'hexkeep_partitions_in_reserve',
    'Partitions that own no keys. Per-group metrics omit them.',
    () => router.groups.length - owners().length,
  );
  perGroup('hexkeep_group_slots', 'Slots that a partition owns, of 16384.', (group) =>
    router.routes.view.slots.slotsOf(group.id),
  );
  perGroup('hexkeep_group_term', 'Raft term of a group.', (group) => group.status().term);
  perGroup('hexkeep_group_commit_index', 'Raft commit index of a group.', (group) => group.status().commit);
  perGroup('hexkeep_group_applied_index', 'Applied index of a group.', (group) => group.store.appliedIndex);
  perGroup('hexkeep_group_is_leader', 'Whether this node leads a group.', (group) =>
    group.leadership.isLeader ? 1 : 0,
  );
  perGroup(
    'hexkeep_group_closed_revision_lag',
    "How far a replica's closed revision is behind the newest known revision; 0 without a local replica. Reads and watches over several partitions wait for it.",
    (group) => (group.isHere ? Math.max(0, known() - group.closed.revision) : 0),
  );
}

const kindOf = ({ from, all }: KeyMove): 'split' | 'merge' | 'rule' => (from === 0 ? 'rule' : all ? 'merge' : 'split');

function addKeyMoves(sources: Sources, router: Router): void {
  const current = (): KeyMove | undefined => currentKeyMove(router.routes.view);
  const seen = { split: 0, merge: 0, rule: 0 };
  let countedVersion = 0;
  const count = (): void => {
    const { version } = router.routes.view.table;
    const move = version === countedVersion ? undefined : current();
    if (move === undefined) return;
    countedVersion = version;
    seen[kindOf(move)]++;
  };
  count();
  router.onChange(count);
  sources.counters(
    'hexkeep_key_moves_seen_total',
    'Splits, merges and changes of routing rules that this member has seen since it started.',
    'kind',
    () => Object.entries(seen),
  );
  sources.gauges('hexkeep_key_move_under_way', 'Whether keys are moving between partitions.', 'kind', () => {
    const move = current();
    return Object.keys(seen).map((kind) => [kind, move !== undefined && kindOf(move) === kind ? 1 : 0]);
  });
  sources.gauge(
    'hexkeep_key_move_keys',
    'Keys migrated so far by the current key move.',
    () => current()?.keysMoved ?? 0,
  );
}
