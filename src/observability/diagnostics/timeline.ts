// The events that one member has seen since it started, and how the timelines of several members are merged.
// Every user may read them, so they name no key and no prefix.

import { type ClusterEvent, EventKind, Severity } from '../../../proto/gen/diagnostics.js';
import { AlarmType } from '../../../proto/gen/rpc.js';
import type { NodeServices } from '../../kv/node-services.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import { currentKeyMove } from '../../placement/migration/key-move.js';
import { capitalized, groupText } from '../doctor/wording.js';
import { memberName } from './member-calls.js';

/** For each kind, so that frequent events do not displace rare ones. */
const EVENTS_PER_KIND_MAX = 200;
const ELECTION_WINDOW_MS = 15 * 60_000;
const ELECTIONS_COUNTED_MAX = 100;
/** Equal events of different members are one event if they are at most this far apart. */
const SAME_EVENT_MS = 30_000;

type Services = Pick<NodeServices, 'memberId' | 'router' | 'runtime' | 'peer' | 'config'>;

export const alarmName = (alarm: number): string =>
  Object.entries(AlarmType).find(([, value]) => value === alarm)?.[0] ?? String(alarm);

/** A condition that holds for a while. Its beginning and its end are events, unless their text is empty. */
interface Condition {
  readonly kind: EventKind;
  readonly memberId: bigint;
  readonly severity: Severity;
  readonly began: string;
  readonly ended: string;
}

export class Timeline {
  readonly #services: Services;
  readonly #events = new Map<EventKind, ClusterEvent[]>();
  /** By group: the monotonic times at which it got another leader. */
  readonly #elections = new Map<number, number[]>();
  /** Undefined until `start`. */
  #conditions: Map<string, Condition> | undefined;

  constructor(services: Services) {
    this.#services = services;
    const { router, config, memberId } = services;
    this.#record(EventKind.CONNECTION, Severity.NOTE, `${config.name} started`, memberId);
    for (const group of new Set([router.system, ...router.groups])) this.#followLeader(group);
    // A small move may begin and end between two polls.
    router.onChange(() => this.poll());
  }

  /** Call it once the member has caught up, because the changes that it replays before that are not news. */
  start(): void {
    this.#conditions = this.#currentConditions();
  }

  poll(): void {
    const before = this.#conditions;
    if (before === undefined) return;
    const now = this.#currentConditions();
    this.#conditions = now;
    for (const [id, { kind, ended, memberId }] of before)
      if (!now.has(id)) this.#record(kind, Severity.NOTE, ended, memberId);
    for (const [id, { kind, severity, began, memberId }] of now)
      if (!before.has(id)) this.#record(kind, severity, began, memberId);
  }

  get events(): ClusterEvent[] {
    return [...this.#events.values()].flat().sort((a, b) => a.timeMs - b.timeMs);
  }

  /** The most leader changes of one group in the last 15 minutes. */
  get elections(): number {
    const sinceMs = this.#services.runtime.clock.monotonicMs() - ELECTION_WINDOW_MS;
    return Math.max(0, ...Array.from(this.#elections.values(), (times) => times.filter((ms) => ms > sinceMs).length));
  }

  #followLeader(group: GroupHandle): void {
    const times: number[] = [];
    this.#elections.set(group.id, times);
    let known = group.leadership;
    group.onLeadership((now) => {
      const { leader, term } = now;
      if (leader === 0n || (leader === known.leader && term === known.term)) return;
      const isChange = known.leader !== 0n;
      known = now;
      if (isChange && times.push(this.#services.runtime.clock.monotonicMs()) > ELECTIONS_COUNTED_MAX) times.shift();
      // A member that starts learns of an election that may be old. The winner records it in any case.
      if (!isChange && !now.isLeader) return;
      const text = `${this.#nameOf(leader)} became the leader of ${groupText(group.id)} in term ${term}`;
      this.#record(EventKind.ELECTION, Severity.NOTE, text, leader);
    });
  }

  #nameOf(id: bigint): string {
    return id === this.#services.memberId ? this.#services.config.name : memberName(this.#services, id);
  }

  #currentConditions(): Map<string, Condition> {
    const { router, memberId: self } = this.#services;
    const { memberTable, alarms, compactRevision } = router.system.store;
    const conditions = new Map<string, Condition>();
    const add = (
      id: string,
      kind: EventKind,
      memberId: bigint,
      began: string,
      ended: string,
      severity: Severity = Severity.NOTE,
    ): void => {
      conditions.set(id, { kind, memberId, severity, began, ended });
    };
    for (const [id, member] of memberTable.members) {
      const name = this.#nameOf(id);
      // A new member has no name yet, and a slow poll must give the same text as a fast one.
      const added = `Member ${id.toString(16)} was added${member.isLearner ? ' as a learner' : ''}`;
      add(`member ${id}`, EventKind.MEMBERSHIP, id, added, `${name} was removed`);
      if (!member.isLearner) {
        const wasLearner = this.#conditions?.has(`member ${id}`) === true;
        add(`voter ${id}`, EventKind.MEMBERSHIP, id, wasLearner ? `${name} was promoted to a voter` : '', '');
      }
      if (id === self || member.name === '' || memberTable.leaving.has(id)) continue;
      if (this.#services.peer(id)?.up !== true)
        add(`down ${id}`, EventKind.CONNECTION, id, `${name} became unreachable`, '', Severity.WARNING);
      else
        add(
          `up ${id}`,
          EventKind.CONNECTION,
          id,
          this.#conditions?.has(`down ${id}`) ? `${name} became reachable` : '',
          '',
        );
    }
    for (const { alarm, memberID } of alarms) {
      const text = `The ${alarmName(alarm)} alarm of ${this.#nameOf(memberID)} was`;
      add(
        `alarm ${alarm} ${memberID}`,
        EventKind.ALARM,
        memberID,
        `${text} raised`,
        `${text} cleared`,
        Severity.CRITICAL,
      );
    }
    const move = currentKeyMove(router.routes.view);
    if (move !== undefined) {
      const { from, to, all } = move;
      const what =
        from === 0
          ? 'a change of routing rules'
          : `the ${all ? 'merge' : 'split'} of partition ${from} into partition ${to}`;
      add(`move ${what}`, EventKind.KEY_MOVE, 0n, `${capitalized(what)} began`, `${capitalized(what)} ended`);
    }
    add(
      `compaction ${compactRevision}`,
      EventKind.COMPACTION,
      0n,
      `History was compacted at revision ${compactRevision}`,
      '',
    );
    return conditions;
  }

  #record(kind: EventKind, severity: Severity, text: string, memberId: bigint): void {
    if (text === '') return;
    const { runtime, config } = this.#services;
    const events = this.#events.getOrInsertComputed(kind, () => []);
    const event = { timeMs: Math.round(runtime.clock.wallMs()), kind, severity, text, memberId, seenBy: [config.name] };
    if (events.push(event) > EVENTS_PER_KIND_MAX) events.shift();
  }
}

/** Merges the events of several members, oldest first. An event that several saw gets the earliest of their times. */
export function mergeEvents(events: readonly ClusterEvent[]): ClusterEvent[] {
  const merged: ClusterEvent[] = [];
  const newest = new Map<string, ClusterEvent>();
  for (const event of events.toSorted((a, b) => a.timeMs - b.timeMs)) {
    const same = newest.get(event.text);
    const isRepeat = same?.seenBy.some((name) => event.seenBy.includes(name));
    if (same !== undefined && !isRepeat && event.timeMs - same.timeMs <= SAME_EVENT_MS) {
      same.seenBy.push(...event.seenBy);
      continue;
    }
    const copy = { ...event, seenBy: [...event.seenBy] };
    newest.set(event.text, copy);
    merged.push(copy);
  }
  return merged;
}
