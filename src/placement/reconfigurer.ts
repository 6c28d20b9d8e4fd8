// Brings one group's configuration, at whoever leads it, to what the tables say: one safe step at a time, each worked out by a
// pure function, so that whoever leads the group can go on where the last leader stopped.
//
// - A replica comes as a learner, and votes once it has caught up: never counted before.
// - A voter goes only when every voter that is to replace it votes, in the same joint change at the earliest.
// - Who leads and is to go hands over first.
// - No step leaves a configuration without a majority that answers.

import { errors, invariant } from '../errors.js';
import type { GroupHandle } from '../multiraft/types.js';
import type { MemberTableView } from '../mvcc/member-table.js';
import { changeConf, encodeConfChange, isJoint, membersOf } from '../raft/conf-change.js';
import type { ConfChange, ConfState, NodeId, ProposeResult, RaftStatus } from '../raft/types.js';
import type { Logger } from '../runtime/ports.js';

/** A group whose configuration can be changed. */
export interface PlacedGroup extends GroupHandle {
  /** At the leader: appends a change, none: leaves a joint configuration. See RaftCore. */
  changeConf(changes: readonly ConfChange[]): ProposeResult;
}

/** In so many looks, an election timeout by the defaults, a learner that is to vote may be behind (thesis 4.2.1). */
const CATCH_UP_LOOKS = 10;

export class Reconfigurer {
  readonly #group: PlacedGroup;
  readonly #self: NodeId;
  readonly #logger: Logger;
  #term = 0;
  /** What was committed at the last looks of this term since there was nothing to do, oldest first. */
  #commits: number[] = [];
  #transferring = false;
  /** Did not take over at the last attempt, as a member with a CORRUPT alarm never does. */
  #declined: NodeId | undefined;

  constructor(group: PlacedGroup, self: NodeId, logger: Logger) {
    this.#group = group;
    this.#self = self;
    this.#logger = logger;
  }

  /** One look, and at most one step; to be called again and again. True when nothing is left to do. */
  step(wanted: Wanted): boolean {
    const { leadership } = this.#group;
    if (!leadership.ready || this.#transferring) return false;
    const status = this.#group.status();
    // A new leader does not know yet what its replicas have.
    if (this.#term !== status.term) {
      this.#term = status.term;
      this.#commits = [];
      return false;
    }
    const replicas = { ...replicasOf(status, this.#self, this.#commits), declined: this.#declined };
    this.#commits = [...this.#commits, status.commit].slice(-CATCH_UP_LOOKS);
    const step = nextStep(replicas, wanted);
    if (step.kind === 'change') checkStep(replicas, wanted, step.changes);
    this.#take(step);
    if (step.kind !== 'done') return false;
    this.#commits = [];
    return true;
  }

  #take(step: Step): void {
    if (step.kind === 'leaveJoint') this.#group.changeConf([]);
    else if (step.kind === 'change') {
      const { ok } = this.#group.changeConf(step.changes);
      if (ok) this.#log({ changes: step.changes.map(({ type, node }) => `${type} ${node.toString(16)}`) }, 'changing');
    } else if (step.kind === 'transfer') this.#transfer(step.to);
  }

  #transfer(to: NodeId): void {
    this.#log({ to: to.toString(16) }, 'handing leadership over for a change of');
    this.#transferring = true;
    this.#group
      .transferLeadership(to)
      .catch((error) => {
        this.#declined = to;
        if (!errors.stopped.is(error)) this.#log({ error: String(error) }, 'no handover, no change of');
      })
      .finally(() => {
        this.#transferring = false;
      });
  }

  #log(fields: Record<string, unknown>, what: string): void {
    this.#logger.info({ group: this.#group.id, ...fields }, `${what} the configuration`);
  }
}

function replicasOf({ conf, progress, commit }: RaftStatus, self: NodeId, commits: readonly number[]) {
  // What a learner far away, or a slow one, has just said is older than a look: while others write it would never vote.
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
  /** The group's configuration now. */
  readonly conf: ConfState;
  readonly table: Pick<MemberTableView, 'members' | 'leaving' | 'removed'>;
  /** Who is to vote here of those that may; undefined: all of them. */
  readonly placed?: readonly NodeId[] | undefined;
  /** Members on their way out that have to vote on here for now. */
  readonly keep?: (id: NodeId) => boolean;
  /** Replicas that are wanted no more and learn on for now: what they have begun has to come to its end. */
  readonly lingers?: (id: NodeId) => boolean;
  /** Members that are not connected. */
  readonly isAbsent?: (id: NodeId) => boolean;
}

/** What a group's configuration should be, by the tables. */
export function wantedOf({ conf, table, placed, keep, lingers, isAbsent = () => false }: WantedOptions): Wanted {
  const voters = new Set<NodeId>();
  const learners = new Set<NodeId>();
  const present = membersOf(conf);
  // M2: the removal of a dead voter does not wait for a new member that is absent too.
  const removesDead = conf.voters.some((id) => table.leaving.has(id) && isAbsent(id));
  for (const [id, member] of table.members) {
    const isLearner = member.isLearner || (removesDead && isAbsent(id) && !conf.voters.includes(id));
    const leaves = table.leaving.has(id) && keep?.(id) !== true;
    if (!leaves && isLearner) learners.add(id);
    else if (!leaves && (placed?.includes(id) ?? true)) voters.add(id);
    else if (present.has(id) && lingers?.(id) === true) learners.add(id);
  }
  // States of the first version know a member only once it has published itself: what is not known stays as it is.
  for (const id of present) {
    if (table.members.has(id) || table.removed.has(id)) continue;
    (conf.voters.includes(id) ? voters : learners).add(id);
  }
  // Those that were placed are all gone: better nothing changes than nobody votes.
  if (voters.size === 0) return { voters: new Set(conf.voters), learners: new Set(conf.learners) };
  return { voters, learners };
}

/** What a group's configuration is to become. Invariant: nobody is in both. */
export interface Wanted {
  readonly voters: ReadonlySet<NodeId>;
  readonly learners: ReadonlySet<NodeId>;
}

/** What the leader knows of its replicas. */
export interface Replicas {
  readonly self: NodeId;
  readonly conf: ConfState;
  /** Whether a replica has all that was committed a moment ago. */
  readonly caughtUp: (id: NodeId) => boolean;
  /** Whether a replica was heard from within an election timeout. */
  readonly active: (id: NodeId) => boolean;
  /** Gets the leadership only if no other voter can. */
  readonly declined?: NodeId | undefined;
}

export type Step =
  | { readonly kind: 'done' }
  /** Nothing is to be done until a replica has caught up or is heard from. */
  | { readonly kind: 'wait' }
  | { readonly kind: 'leaveJoint' }
  | { readonly kind: 'transfer'; readonly to: NodeId }
  | { readonly kind: 'change'; readonly changes: readonly ConfChange[] };

const DONE: Step = { kind: 'done' };
const WAIT: Step = { kind: 'wait' };
const change = (...changes: ConfChange[]): Step => ({ kind: 'change', changes });
const ascending = (ids: Iterable<NodeId>): NodeId[] => [...ids].sort((a, b) => (a < b ? -1 : a > b ? 1 : 0));

export function nextStep(replicas: Replicas, wanted: Wanted): Step {
  const { conf } = replicas;
  if (isJoint(conf)) return { kind: 'leaveJoint' };
  const present = membersOf(conf);
  const missing = ascending([...wanted.voters, ...wanted.learners]).find((id) => !present.has(id));
  if (missing !== undefined) return change({ type: 'addLearner', node: missing });
  const idle = conf.learners.find((id) => !wanted.voters.has(id) && !wanted.learners.has(id));
  if (idle !== undefined) return change({ type: 'remove', node: idle });
  return voters(replicas, wanted);
}

function voters(replicas: Replicas, wanted: Wanted): Step {
  const { self, conf, caughtUp, active } = replicas;
  const promising = ascending(wanted.voters).filter((id) => !conf.voters.includes(id));
  const surplus = conf.voters.filter((id) => !wanted.voters.has(id));
  if (promising.length === 0 && surplus.length === 0) return DONE;
  const ready = promising.find((id) => caughtUp(id) && active(id));
  if (promising.length > 0 && ready === undefined) return WAIT;
  // Who is silent goes first: as long as it counts, the others are needed. And the leader last.
  const others = surplus.filter((id) => id !== self);
  const going = others.find((id) => !active(id)) ?? others[0] ?? surplus[0];
  if (ready !== undefined && (going === undefined || going === self)) {
    if (!hasMajority([...conf.voters, ready], active)) return WAIT;
    return change({ type: 'addVoter', node: ready });
  }
  if (going === undefined) return WAIT;
  if (going === self) {
    const able = conf.voters.filter((id) => wanted.voters.has(id) && caughtUp(id) && active(id));
    const to = able.find((id) => id !== replicas.declined) ?? able[0];
    return to === undefined ? WAIT : { kind: 'transfer', to };
  }
  const leave: ConfChange = { type: wanted.learners.has(going) ? 'addLearner' : 'remove', node: going };
  const left = conf.voters.filter((id) => id !== going);
  if (ready !== undefined) left.push(ready);
  if (!hasMajority(left, active)) return WAIT;
  return ready === undefined ? change(leave) : change({ type: 'addVoter', node: ready }, leave);
}

const hasMajority = (ids: readonly NodeId[], active: (id: NodeId) => boolean): boolean =>
  ids.filter(active).length > ids.length / 2;

/** What every step must keep, asserted where it is taken: whatever led to it. Throws InvariantViolation. */
export function checkStep(
  { self, conf, caughtUp, active }: Replicas,
  wanted: Wanted,
  changes: readonly ConfChange[],
): void {
  const { voters } = changeConf(conf, encodeConfChange(changes, true));
  const shown = changes.map(({ type, node }) => `${type} ${node.toString(16)}`).join(', ');
  const promise = (holds: boolean, what: string): void =>
    invariant(holds, `a change of configuration (${shown}) ${what}`);
  if (voters.length === conf.voters.length && voters.every((id) => conf.voters.includes(id))) return;
  const comers = voters.filter((id) => !conf.voters.includes(id));
  promise(comers.every(caughtUp), 'would count a replica that has not caught up');
  // Copies are not given up for ones that are still to come.
  promise(voters.length >= Math.min(conf.voters.length, wanted.voters.size), 'would leave too few voters');
  promise(voters.includes(self) || !conf.voters.includes(self), 'would take the vote of the leader');
  promise(voters.filter(active).length > voters.length / 2, 'would leave no majority that answers');
}
