// Runs on a group's leader and reconciles the group's Raft configuration with the tables, one safe step at a time. A
// pure function computes each step, so a new leader continues where the last one stopped.
//
// - A new replica starts as a learner and becomes a voter only after it has caught up.
// - A voter is removed no earlier than in the joint change that promotes its replacement.
// - A leader that is to be removed transfers leadership first.
// - No step produces a configuration without a reachable quorum.

import { invariant } from '../../errors.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import type { MemberTableView } from '../../mvcc/tables/member-table.js';
import { changeConf, encodeConfChange, isJoint, membersOf, sortedIds } from '../../raft/conf-change.js';
import type { ConfChange, ConfState, NodeId, ProposeResult, RaftStatus } from '../../raft/raft-types.js';
import type { Logger } from '../../runtime/ports.js';

/** A group whose configuration can be changed. */
export interface PlacedGroup extends GroupHandle {
  /** On the leader, proposes a configuration change. An empty list leaves the joint configuration. See RaftCore. */
  changeConf(changes: readonly ConfChange[]): ProposeResult;
}

/**
 * A learner may lag by this many `step` calls (one election timeout by default) and still be promoted (thesis 4.2.1).
 */
export const CATCH_UP_STEPS = 10;

export class Reconfigurer {
  readonly #group: PlacedGroup;
  readonly #self: NodeId;
  readonly #logger: Logger;
  #term = 0;
  /**
   * The commit index at the latest `step` calls, oldest first. Cleared in a new term and when nothing is left to do.
   */
  #commits: number[] = [];
  #transferring = false;

  constructor(group: PlacedGroup, self: NodeId, logger: Logger) {
    this.#group = group;
    this.#self = self;
    this.#logger = logger;
  }

  /** Takes at most one step; call periodically. Returns true when nothing is left to do. */
  step(wanted: Wanted): boolean {
    const { leadership } = this.#group;
    if (!leadership.ready || this.#transferring) return false;
    const status = this.#group.status();
    // A new leader does not know its followers' progress yet.
    if (this.#term !== status.term) {
      this.#term = status.term;
      this.#commits = [];
      return false;
    }
    const replicas = replicasOf(status, this.#self, this.#commits);
    this.#commits = [...this.#commits, status.commit].slice(-CATCH_UP_STEPS);
    const step = nextStep(replicas, wanted);
    if (step.kind === 'change') checkStep(replicas, wanted, step.changes);
    this.#execute(step);
    if (step.kind !== 'done') return false;
    this.#commits = [];
    return true;
  }

  #execute(step: Step): void {
    if (step.kind === 'leaveJoint') this.#group.changeConf([]);
    else if (step.kind === 'change') {
      const { ok } = this.#group.changeConf(step.changes);
      if (ok)
        this.#logger.info(
          { group: this.#group.id, changes: step.changes.map(({ type, node }) => `${type} ${node.toString(16)}`) },
          'changing the voters or learners of a Raft group',
        );
    } else if (step.kind === 'transfer') this.#transfer(step.among);
  }

  #transfer(among: readonly NodeId[]): void {
    this.#transferring = true;
    this.#group
      .handOver('removal', (id) => among.includes(id))
      // A failed transfer is logged, and the next step prefers another voter.
      .catch(() => {})
      .finally(() => {
        this.#transferring = false;
      });
  }
}

function replicasOf({ conf, progress, commit }: RaftStatus, self: NodeId, commits: readonly number[]) {
  // Compare learners with an older commit index. A distant or slow learner always lags by more than one interval, so
  // under constant writes it would otherwise never be promoted.
  const [earlier = commit] = commits;
  const before = commits.at(-1) ?? commit;
  const needed = (id: NodeId): number => (conf.voters.includes(id) ? before : earlier);
  return {
    self,
    conf,
    caughtUp: (id: NodeId) => id === self || (progress.get(id)?.match ?? 0) >= needed(id),
    active: (id: NodeId) => id === self || progress.get(id)?.recentlyActive === true,
  };
}

export interface WantedOptions {
  /** The group's current configuration. */
  readonly conf: ConfState;
  readonly table: Pick<MemberTableView, 'members' | 'leaving' | 'removed'>;
  /** The voters according to the placement table. Undefined: all eligible members. */
  readonly placed?: readonly NodeId[] | undefined;
  /** Whether a leaving member must remain a voter for now. */
  readonly keep?: (id: NodeId) => boolean;
  /** Whether an unwanted replica stays as a learner for now, so that its in-flight requests can complete. */
  readonly lingers?: (id: NodeId) => boolean;
  /** Whether a member is disconnected. */
  readonly isAbsent?: (id: NodeId) => boolean;
  /** Whether the placement rules and its space allow a replica on a member. */
  readonly isAllowed?: (id: NodeId) => boolean;
}

/** Derives a group's desired Raft configuration from the member and placement tables. */
export function desiredConfiguration({
  conf,
  table,
  placed,
  keep,
  lingers,
  isAbsent = () => false,
  isAllowed = () => true,
}: WantedOptions): Wanted {
  const voters = new Set<NodeId>();
  const learners = new Set<NodeId>();
  const present = membersOf(conf);
  // While a disconnected voter is being removed, disconnected new members stay learners, so that the removal does not
  // wait for their promotion (M2).
  const removesDead = conf.voters.some((id) => table.leaving.has(id) && isAbsent(id));
  for (const [id, member] of table.members) {
    // L1: outside the regions, only an existing voter stays, until the planner has replaced it.
    if (!isAllowed(id) && !conf.voters.includes(id)) continue;
    const isLearner = member.isLearner || (removesDead && isAbsent(id) && !conf.voters.includes(id));
    const leaves = table.leaving.has(id) && keep?.(id) !== true;
    if (!leaves && isLearner) learners.add(id);
    else if (!leaves && (placed?.includes(id) ?? true)) voters.add(id);
    else if (present.has(id) && lingers?.(id) === true) learners.add(id);
  }
  // In the first state format, a member enters the table only when it publishes itself. Leave unknown members
  // unchanged.
  for (const id of present) {
    if (table.members.has(id) || table.removed.has(id)) continue;
    (conf.voters.includes(id) ? voters : learners).add(id);
  }
  // No member that the tables assign as a voter is left. Keep the current configuration rather than have no voters.
  if (voters.size === 0) return { voters: new Set(conf.voters), learners: new Set(conf.learners) };
  return { voters, learners };
}

/** A group's desired configuration. Invariant: the two sets are disjoint. */
export interface Wanted {
  readonly voters: ReadonlySet<NodeId>;
  readonly learners: ReadonlySet<NodeId>;
}

/** The leader's view of its replicas. */
export interface Replicas {
  readonly self: NodeId;
  readonly conf: ConfState;
  /** Whether a replica has all entries up to a recent commit index. */
  readonly caughtUp: (id: NodeId) => boolean;
  /** Whether a replica has responded within an election timeout. */
  readonly active: (id: NodeId) => boolean;
}

export type Step =
  | { readonly kind: 'done' }
  /** Nothing can be done until a replica catches up or responds. */
  | { readonly kind: 'wait' }
  | { readonly kind: 'leaveJoint' }
  /** The leader must hand over to one of these voters. */
  | { readonly kind: 'transfer'; readonly among: readonly NodeId[] }
  | { readonly kind: 'change'; readonly changes: readonly ConfChange[] };

const DONE: Step = { kind: 'done' };
const WAIT: Step = { kind: 'wait' };
const change = (...changes: ConfChange[]): Step => ({ kind: 'change', changes });

export function nextStep(replicas: Replicas, wanted: Wanted): Step {
  const { conf } = replicas;
  if (isJoint(conf)) return { kind: 'leaveJoint' };
  const present = membersOf(conf);
  const missing = sortedIds([...wanted.voters, ...wanted.learners]).find((id) => !present.has(id));
  if (missing !== undefined) return change({ type: 'addLearner', node: missing });
  const idle = conf.learners.find((id) => !wanted.voters.has(id) && !wanted.learners.has(id));
  if (idle !== undefined) return change({ type: 'remove', node: idle });
  return voters(replicas, wanted);
}

function voters(replicas: Replicas, wanted: Wanted): Step {
  const { self, conf, caughtUp, active } = replicas;
  const toPromote = sortedIds(wanted.voters).filter((id) => !conf.voters.includes(id));
  const surplus = conf.voters.filter((id) => !wanted.voters.has(id));
  if (toPromote.length === 0 && surplus.length === 0) return DONE;
  const ready = toPromote.find((id) => caughtUp(id) && active(id));
  if (toPromote.length > 0 && ready === undefined) return WAIT;
  // Remove inactive voters first, because they reduce the failure tolerance, and the leader last.
  const others = surplus.filter((id) => id !== self);
  const outgoing = others.find((id) => !active(id)) ?? others[0] ?? surplus[0];
  if (ready !== undefined && (outgoing === undefined || outgoing === self)) {
    if (!hasMajority([...conf.voters, ready], active)) return WAIT;
    return change({ type: 'addVoter', node: ready });
  }
  if (outgoing === undefined) return WAIT;
  if (outgoing === self) {
    const among = conf.voters.filter((id) => wanted.voters.has(id) && caughtUp(id) && active(id));
    return among.length === 0 ? WAIT : { kind: 'transfer', among };
  }
  const leave: ConfChange = { type: wanted.learners.has(outgoing) ? 'addLearner' : 'remove', node: outgoing };
  const left = conf.voters.filter((id) => id !== outgoing);
  if (ready !== undefined) left.push(ready);
  if (!hasMajority(left, active)) return WAIT;
  return ready === undefined ? change(leave) : change({ type: 'addVoter', node: ready }, leave);
}

const hasMajority = (ids: readonly NodeId[], active: (id: NodeId) => boolean): boolean =>
  ids.filter(active).length > ids.length / 2;

/**
 * Asserts the safety rules of a step just before it is taken, independently of how it was chosen. Throws
 * InvariantViolation.
 */
export function checkStep(
  { self, conf, caughtUp, active }: Replicas,
  wanted: Wanted,
  changes: readonly ConfChange[],
): void {
  const { voters } = changeConf(conf, encodeConfChange(changes, true));
  const shown = changes.map(({ type, node }) => `${type} ${node.toString(16)}`).join(', ');
  const check = (holds: boolean, what: string): void => invariant(holds, `configuration change (${shown}) ${what}`);
  if (voters.length === conf.voters.length && voters.every((id) => conf.voters.includes(id))) return;
  const promoted = voters.filter((id) => !conf.voters.includes(id));
  check(promoted.every(caughtUp), 'would promote a replica that has not caught up');
  // Existing replicas must not be removed before their replacements vote.
  check(voters.length >= Math.min(conf.voters.length, wanted.voters.size), 'would leave too few voters');
  check(voters.includes(self) || !conf.voters.includes(self), 'would remove the leader from the voters');
  check(voters.filter(active).length > voters.length / 2, 'would leave no reachable quorum');
}
