// How the partitions stand, as the system group's leader has to know it: from its own replica, or, where it holds none,
// as the partition's leader says.

import { Standing, StandingQuery, type StandingQueryInit } from '../../proto/gen/remote.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import { type GroupHandle, PeerMethod } from '../multiraft/types.js';
import { NO_CONF } from '../raft/conf-change.js';
import type { ConfState, NodeId } from '../raft/types.js';
import type { Clock, Workload } from '../runtime/ports.js';

/**
 * Answers as the partition's leader. The configuration is that of a moment after the question; with a `tablesIndex` also
 * none is under way that goes by older tables.
 */
export function serveStanding(group: GroupHandle, self: NodeId, system: GroupHandle, workload: Workload): void {
  group.setLeaderHandler(PeerMethod.standing, async (body) => {
    const { tablesIndex, unconfirmed } = StandingQuery.decode(body);
    if (system.store.appliedIndex < tablesIndex) throw errors.noLeader();
    if (!unconfirmed) await group.confirmLeadership();
    const { leadership, store } = group;
    if (!leadership.ready || (tablesIndex > 0 && group.status().confPending)) throw errors.noLeader();
    const { voters, learners, votersOutgoing, learnersNext, autoLeave } = store.confState;
    return Standing.encode({
      configuration: { voters, learners, votersOutgoing, learnersNext, autoLeave },
      leaderMemberId: self,
      term: leadership.term,
      appliedIndex: store.appliedIndex,
      revision: store.revision,
      keys: store.keyCount,
      sizeBytes: store.sizeBytes,
      busy: Math.round(1_000 * workload.busy),
    });
  });
}

/**
 * Asks the partition's leader, wherever it is. With a `tablesIndex` of the system group's log it must go by the tables from there
 * on, and with it every later leader. Rejects with RpcError.
 */
export async function askStanding(
  group: GroupHandle,
  timeoutMs: number,
  query: StandingQueryInit = {},
): Promise<Standing> {
  return Standing.decode(await group.callLeader(PeerMethod.standing, StandingQuery.encode(query), timeoutMs));
}

export const confOf = ({ configuration }: Standing): ConfState => configuration ?? NO_CONF;

interface Heard {
  conf: ConfState;
  leader: NodeId;
  atMs: number;
  asking: boolean;
}

export class Standings {
  readonly #clock: Clock;
  readonly #heard = new Map<number, Heard>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Undefined: not known yet. */
  conf(group: GroupHandle): ConfState | undefined {
    return group.isHere ? group.store.confState : this.#heard.get(group.id)?.conf;
  }

  leader(group: GroupHandle): NodeId {
    return group.isHere ? group.leadership.leader : (this.#heard.get(group.id)?.leader ?? 0n);
  }

  /** To be called again and again. `moving`: the partition may change now, so that what was heard is soon old. */
  look(group: GroupHandle, moving: boolean): void {
    if (group.isHere) return void this.#heard.delete(group.id);
    let heard = this.#heard.get(group.id);
    if (heard === undefined) {
      heard = { conf: NO_CONF, leader: 0n, atMs: Number.NEGATIVE_INFINITY, asking: false };
      this.#heard.set(group.id, heard);
    }
    const age = this.#clock.monotonicMs() - heard.atMs;
    if (heard.asking || age < (moving ? limits.standingFreshMs : limits.standingOldMs)) return;
    this.#ask(group, heard);
  }

  #ask(group: GroupHandle, heard: Heard): void {
    heard.asking = true;
    askStanding(group, limits.standingAskMs)
      .then((standing) => {
        const conf = confOf(standing);
        // The same object while nothing has changed: who looks for changes compares them.
        if (!sameConf(conf, heard.conf)) heard.conf = conf;
        heard.leader = standing.leaderMemberId;
        heard.atMs = this.#clock.monotonicMs();
      })
      // Without a leader it does not change.
      .catch(() => {})
      .finally(() => {
        heard.asking = false;
      });
  }
}

const sameConf = (a: ConfState, b: ConfState): boolean =>
  a.autoLeave === b.autoLeave &&
  (['voters', 'learners', 'votersOutgoing', 'learnersNext'] as const).every((ids) => a[ids].join() === b[ids].join());

interface Departure {
  /** Leadership of the system group in which it was asked. */
  readonly term: number;
  /** Of the system group's log: from there on the tables give it no vote. */
  readonly index: number;
  /** Those that have not said yet that they do without it. */
  readonly open: Set<GroupHandle>;
  readonly asked: Set<GroupHandle>;
}

/**
 * Members on their way out: when no partition counts their votes any more, and none ever will (M6 of docs/design/rules.md).
 * What this node has heard of a partition, or holds a copy of, may be old: only the partition's leader knows, and only once it
 * goes by tables in which the member leaves.
 */
export class Departures {
  readonly #system: GroupHandle;
  readonly #partitions: () => readonly GroupHandle[];
  readonly #departures = new Map<NodeId, Departure>();

  /** `partitions`: those that have a group now. A group that is created later has no leaving member (M13). */
  constructor(system: GroupHandle, partitions: () => readonly GroupHandle[]) {
    this.#system = system;
    this.#partitions = partitions;
  }

  /** To be called again and again while this node leads the system group. */
  look(): void {
    const { store, leadership } = this.#system;
    const { leaving } = store.memberTable;
    for (const [id, { term }] of this.#departures) {
      if (!leaving.has(id) || term !== leadership.term) this.#departures.delete(id);
    }
    for (const id of leaving) {
      const placed = this.#partitions().some((group) => store.placement.voters.get(group.id)?.includes(id));
      if (placed) this.#departures.delete(id);
      else this.#askAbout(id);
    }
  }

  #askAbout(id: NodeId): void {
    const { store, leadership } = this.#system;
    let departure = this.#departures.get(id);
    if (departure === undefined) {
      const { term } = leadership;
      departure = { term, index: store.appliedIndex, open: new Set(this.#partitions()), asked: new Set() };
      this.#departures.set(id, departure);
    }
    for (const group of departure.open) if (!departure.asked.has(group)) void this.#ask(group, id, departure);
  }

  async #ask(group: GroupHandle, id: NodeId, { index, open, asked }: Departure): Promise<void> {
    asked.add(group);
    // Nobody leads it, or its leader is not that far: asked again at the next look.
    const standing = await askStanding(group, limits.standingAskMs, { tablesIndex: index }).catch(() => undefined);
    if (standing !== undefined && !votesIn(confOf(standing), id)) open.delete(group);
    asked.delete(group);
  }

  hasLeft(id: NodeId): boolean {
    return this.#departures.get(id)?.open.size === 0;
  }
}

const votesIn = (conf: ConfState, id: NodeId): boolean => conf.voters.includes(id) || conf.votersOutgoing.includes(id);
