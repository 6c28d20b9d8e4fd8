// A cluster reduced to what its growth depends on: the bytes and writes of each slot, and the members of each partition.
// The growth planner, the choice of slots and the replica planner are the real ones.

import { SLOTS } from '../../../proto/slots.js';
import { type Place, replicasPerMember } from '../../../src/placement/replicas/assignment.js';
import { targetsOf } from '../../../src/placement/replicas/planner.js';
import { Fill, type StoredSize } from '../../../src/placement/space/space-rule.js';
import {
  afterMove,
  type ClusterLoad,
  fullestOf,
  type Goal,
  type PartitionLoad,
  sumOf,
} from '../../../src/placement/splits/cluster-load.js';
import { fits, maySpreadLoad, nextGrowth, type Transfer } from '../../../src/placement/splits/growth-planner.js';
import { hasSlot, rangesFor } from '../../../src/placement/splits/slot-cuts.js';
import { NO_CONF } from '../../../src/raft/conf-change.js';

export const QUOTA = 1e9;
/** The writes per second that keep a leader fully busy. */
export const LEADER_WRITES = 10_000;
const PARTITIONS_MAX = 24;
const STEPS_MAX = 100;

interface Slot {
  readonly slot: number;
  partition: number;
  bytes: number;
  writes: number;
}

interface Group {
  voters: readonly bigint[];
  history: number;
  copies: number;
}

const layouts = new Map<string, number>();

export class GrowthModel {
  readonly slots: readonly Slot[];
  readonly groups = new Map<number, Group>([[1, { voters: [], history: 0, copies: 0 }]]);
  hasAlarm = false;
  /** The most that any member has stored after a step. */
  peakBytes = 0;
  readonly #factor: number;
  readonly #zones: number;
  #places: Place[] = [];
  #paused: { partition: number; goal: Goal }[] = [];

  constructor(members: number, replicationFactor: number, { slots = 512, zones = 1 } = {}) {
    [this.#factor, this.#zones] = [replicationFactor, zones];
    const slotOf = (i: number): number => Math.floor(((i + 0.5) * SLOTS) / slots);
    this.slots = Array.from({ length: slots }, (_, i) => ({ slot: slotOf(i), partition: 1, bytes: 0, writes: 0 }));
    this.resize(members);
  }

  get owners(): number[] {
    return [...new Set(this.slots.map(({ partition }) => partition))];
  }

  get fullest(): number {
    return fullestOf(this.load());
  }

  /** The writes that each member applies. */
  get writesByMember(): number[] {
    const { members, partitions } = this.load();
    return members.map((id) => sumOf(partitions, ({ voters, writes }) => (voters.includes(id) ? writes : 0)));
  }

  /** Divides `total` over the slots in proportion to `weightOf`, and adds it to their bytes or writes. */
  add(field: 'bytes' | 'writes', total: number, weightOf: (index: number) => number = () => 1): void {
    const weights = this.slots.map((_, i) => weightOf(i));
    const sum = sumOf(weights, (weight) => weight);
    for (const [i, slot] of this.slots.entries()) slot[field] += (total * (weights[i] as number)) / sum;
  }

  resize(members: number): void {
    this.#places = Array.from({ length: members }, (_, i) => ({ id: BigInt(i + 1), zone: `${i % this.#zones}` }));
    this.#paused = [];
    this.#place();
  }

  /** Takes steps until none is needed, and returns their kinds. Throws if the cluster does not come to rest. */
  settle(): string[] {
    const steps: string[] = [];
    let continues: Goal | undefined;
    for (let attempts = 0; attempts < STEPS_MAX * 3 && steps.length < STEPS_MAX; attempts++) {
      const load = { ...this.load(), continues };
      const step = nextGrowth(load);
      if (step === undefined && this.hasAlarm && fullestOf(load) <= Fill.max * QUOTA) {
        this.hasAlarm = false;
        steps.push('disarm');
        continue;
      }
      if (step === undefined && continues === undefined) return steps;
      if (step === undefined || !('goal' in step) || step.goal !== continues) continues = undefined;
      if (step === undefined) continue;
      if (step.kind === 'merge') this.#move(load, this.#slotsOf(step.from), step.to);
      else if (this.#transfer(load, step)) continues = step.goal;
      else continue;
      steps.push(step.kind);
    }
    throw new Error(`the cluster does not come to rest: ${steps}`);
  }

  load(): ClusterLoad {
    const numbers = [...this.groups.keys()];
    const unused = numbers.length < PARTITIONS_MAX ? [numbers.length + 1] : [];
    const busy = new Map<bigint, number>();
    const partitions = [...numbers, ...unused].map((number): PartitionLoad => {
      const {
        voters = this.#targets(number).get(number) ?? [],
        history = 0,
        copies = 0,
      } = this.groups.get(number) ?? {};
      const slots = this.#slotsOf(number);
      const [liveBytes, writes] = [sumOf(slots, ({ bytes }) => bytes), sumOf(slots, (slot) => slot.writes)];
      const leader = voters.reduce((a, b) => ((busy.get(b) ?? 0) < (busy.get(a) ?? 0) ? b : a));
      busy.set(leader, (busy.get(leader) ?? 0) + writes / LEADER_WRITES);
      const pausedFor = this.#paused.filter(({ partition }) => partition === number).map(({ goal }) => goal);
      const size = { countedBytes: liveBytes + history, liveBytes, copiesBytes: copies };
      return { number, slots: 32 * slots.length, leader, voters, pausedFor, writes, ...size };
    });
    const [places, factor] = [this.#places, this.#factor];
    return {
      members: places.map(({ id }) => id),
      isAnyMemberDown: false,
      replicationFactor: factor,
      busy,
      partitions,
      partitionsMax: PARTITIONS_MAX,
      replicasPerMember: (count) =>
        layouts.getOrInsertComputed(`${[places.length, this.#zones, factor, count]}`, () =>
          replicasPerMember(places, factor, count),
        ),
      quotaBytes: QUOTA,
      hasSpaceAlarm: this.hasAlarm,
    };
  }

  #slotsOf(number: number): Slot[] {
    return this.slots.filter(({ partition }) => partition === number);
  }

  #transfer(load: ClusterLoad, { from, to, goal, portion }: Transfer): boolean {
    const own = this.#slotsOf(from);
    const weights = own.map(({ slot, bytes, writes }) => ({ slot, weight: goal === 'space' ? bytes : writes }));
    const owned = { firstSlot: own[0]?.slot ?? 0, endSlot: (own.at(-1)?.slot ?? 0) + 1 };
    const loaded = weights.filter(({ weight }) => weight > 0);
    const [range] = rangesFor(portion, loaded, owned).sort((a, b) => a.error - b.error);
    const moved = own.filter(({ slot }) => range !== undefined && hasSlot(range, slot));
    const movedBytes = sumOf(moved, ({ bytes }) => bytes);
    const mayMove = (goal === 'load' ? maySpreadLoad : fits)(load, afterMove(load, from, to, movedBytes));
    if (moved.length > 0 && mayMove) this.#move(load, moved, to);
    else this.#paused.push({ partition: from, goal });
    return moved.length > 0 && mayMove;
  }

  #move({ partitions }: ClusterLoad, slots: readonly Slot[], to: number): void {
    const { voters } = partitions.find(({ number }) => number === to) as PartitionLoad;
    this.groups.getOrInsertComputed(to, () => ({ voters, history: 0, copies: 0 }));
    for (const slot of slots) {
      (this.groups.get(slot.partition) as Group).copies += slot.bytes;
      slot.partition = to;
    }
    this.#paused = [];
    this.peakBytes = Math.max(this.peakBytes, this.fullest);
    this.#place();
  }

  #place(): void {
    for (const [number, voters] of this.#targets()) (this.groups.get(number) as Group).voters = voters;
  }

  /** With `founded`, no other partition moves, as when a group is created. */
  #targets(founded?: number): Map<number, bigint[]> {
    const numbers = [...this.groups.keys(), ...(founded === undefined ? [] : [founded])];
    const sizeOf = (number: number, { history, copies }: Group): StoredSize => ({
      countedBytes: history + sumOf(this.#slotsOf(number), ({ bytes }) => bytes),
      copiesBytes: copies,
    });
    const voters = new Map([...this.groups].map(([number, group]) => [number, group.voters]));
    const replicationFactor = this.#factor;
    const view = {
      table: { replicationFactor, voters, pinned: new Set(founded === undefined ? [] : numbers) },
      places: this.#places.map((place) => ({ ...place, down: false })),
      present: new Set<bigint>(),
      partitions: numbers.map((number) => ({ number, conf: NO_CONF })),
      owners: founded === undefined ? this.owners : [...this.owners, founded],
      replicationFactor,
      space: {
        members: new Map(this.#places.map(({ id }) => [id, { quotaBytes: QUOTA }])),
        sizes: new Map([...this.groups].map(([number, group]) => [number, sizeOf(number, group)])),
      },
    };
    return targetsOf(view, replicationFactor);
  }
}
