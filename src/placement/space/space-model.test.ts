// The planner against a seeded model: members with different quotas fail, return, join and leave while the data grows.

import { expect, it } from 'vitest';
import { Dice } from '../../../jepsen-lite/search/model/profile.js';
import { seeds } from '../../../test/support/seeds.js';
import { NO_CONF } from '../../raft/conf-change.js';
import { nextPlacement, type PlannerView, replicasMin } from '../replicas/planner.js';
import { firstPlacement } from './first-placement.js';
import { nextRelief } from './relief.js';
import { checkRemovalFits, shortfallsOf } from './shortfalls.js';

/** A removal that left no running quorum (636, 925), and a target that could never be reached (909, 1500). */
const PAST_FAILURES = [636, 925, 909, 1500];
const ROUNDS_MAX = 300;
const QUOTA = 1_000_000;

interface Member {
  readonly id: bigint;
  readonly zone: string;
  readonly quotaBytes: number;
  readonly volumeBytes: number;
  down: boolean;
  isLeaving: boolean;
}

class Model {
  members: Member[] = [];
  readonly sizes = new Map<number, number>();
  /** The placement table, and the groups' configurations, which follow it after a while. */
  planned = new Map<number, readonly bigint[]>();
  actual = new Map<number, readonly bigint[]>();
  readonly factor: number;
  readonly #dice: Dice;
  readonly #zones: number;
  readonly #quotas: readonly number[];
  #lastId = 0n;

  constructor(dice: Dice) {
    this.#dice = dice;
    this.factor = dice.pick([1, 3, 3, 3, 5]);
    this.#zones = dice.pick([1, 3]);
    this.#quotas = dice.pick([[QUOTA], [QUOTA / 2, QUOTA, QUOTA, 2 * QUOTA]]);
    for (let n = this.factor + dice.scale(0, 5); n > 0; n--) this.add();
    const count = dice.scale(1, 8);
    const mean = (dice.scale(30, 70) * QUOTA * this.members.length) / (100 * this.factor * count);
    for (let number = 1; number <= count; number++)
      this.sizes.set(number, Math.round((mean * dice.scale(60, 140)) / 100));
    const plan = () => firstPlacement({ members: this.members, replicationFactor: this.factor, sizes: this.sizes });
    while (plan().problem !== undefined) this.scale(0.7);
    this.planned = new Map(plan().voters);
    this.actual = new Map(this.planned);
    for (const { id, quotaBytes } of this.members) expect(this.used(id)).toBeLessThanOrEqual(quotaBytes);
  }

  add(): void {
    const [id, quotaBytes] = [++this.#lastId, this.#dice.pick(this.#quotas)];
    const volumeBytes = this.#dice.pick([0.7, 3, 3, 3]) * quotaBytes;
    this.members.push({
      id,
      zone: `${Number(id) % this.#zones}`,
      quotaBytes,
      volumeBytes,
      down: false,
      isLeaving: false,
    });
  }

  scale(by: number): void {
    for (const [number, bytes] of this.sizes) this.sizes.set(number, Math.round(bytes * by));
  }

  /** Including the replicas that arrive or leave. */
  used(id: bigint): number {
    const holds = (number: number): boolean => [this.planned, this.actual].some((all) => all.get(number)?.includes(id));
    return [...this.sizes].reduce((sum, [number, bytes]) => sum + (holds(number) ? bytes : 0), 0);
  }

  running(number: number): number {
    return this.members.filter(({ id, down }) => !down && this.planned.get(number)?.includes(id)).length;
  }

  get view(): PlannerView {
    const present = new Set(this.members.filter(({ down }) => !down).map(({ id }) => id));
    return {
      table: { replicationFactor: this.factor, voters: this.planned, pinned: new Set() },
      places: this.members.filter(({ isLeaving }) => !isLeaving),
      present,
      partitions: [...this.actual].map(([number, voters]) => ({ number, conf: { ...NO_CONF, voters } })),
      replicationFactor: this.factor,
      avoid: (_, id) => !present.has(id),
      space: {
        members: new Map(this.members.map((member) => [member.id, member])),
        sizes: new Map([...this.sizes].map(([number, countedBytes]) => [number, { countedBytes, copiesBytes: 0 }])),
      },
    };
  }

  settle(): void {
    for (let round = 0; round < ROUNDS_MAX; round++) {
      const change = nextPlacement(this.view) ?? nextRelief(this.view);
      for (const { partition = 0, voters = [] } of change?.partitions ?? []) this.#step(partition, voters);
      const moving = [...this.planned].filter(([number, voters]) => this.actual.get(number) !== voters);
      if (change === undefined && moving.length === 0) return;
      if (moving.length > 0) this.actual.set(...this.#dice.pick(moving));
    }
    expect.fail('the replicas do not come to rest');
  }

  #step(partition: number, voters: readonly bigint[]): void {
    const leastLeft = Math.min(...this.members.map(({ id, quotaBytes }) => quotaBytes - this.used(id)));
    const [before, hadRunning] = [this.actual.get(partition) ?? [], this.running(partition)];
    this.planned.set(partition, voters);
    for (const { id, quotaBytes, volumeBytes } of this.members) {
      if (!voters.includes(id) || before.includes(id)) continue;
      expect(this.used(id), 'a copy exceeds a volume').toBeLessThanOrEqual(volumeBytes);
      const owed = Math.min(0.2 * quotaBytes, leastLeft, (2 / 3) * leastLeft);
      expect(quotaBytes - this.used(id), 'a copy takes the space of clients').toBeGreaterThanOrEqual(owed - 1);
    }
    const wanted = Math.min(this.factor, this.view.places.length);
    expect(this.running(partition)).toBeGreaterThanOrEqual(Math.min(hadRunning, replicasMin(wanted)));
  }

  /** A replica is missing only if it fits nowhere, and then it is reported. */
  checkAtRest(): void {
    const up = this.members.filter(({ down }) => !down);
    const waiting = shortfallsOf(this.view);
    for (const [number, bytes] of this.sizes) {
      const missing = Math.min(this.factor, up.length) - this.running(number);
      expect(waiting.filter(({ partition }) => partition === number)).toHaveLength(missing);
      for (const { id, quotaBytes, volumeBytes } of missing > 0 ? up : []) {
        if (!this.planned.get(number)?.includes(id))
          expect(this.used(id) + bytes).toBeGreaterThan(0.8 * Math.min(quotaBytes, volumeBytes) - 1);
      }
    }
  }

  remove(member: Member): void {
    try {
      if (!member.down) checkRemovalFits(this.view, member.id);
    } catch {
      return;
    }
    member.isLeaving = true;
    this.settle();
    expect(this.used(member.id), 'an accepted removal does not complete').toBe(0);
    this.members = this.members.filter((other) => other !== member);
  }

  keepsQuorumsWithout({ id }: Member): boolean {
    return [...this.planned].every(([number, ids]) => !ids.includes(id) || this.running(number) - 1 > ids.length / 2);
  }
}

it.each(seeds(40, { regressions: PAST_FAILURES }))('no copy takes the space of clients: seed %i', (seed) => {
  const dice = new Dice(seed);
  const model = new Model(dice);
  for (let event = 0; event < 10; event++) {
    model.settle();
    model.checkAtRest();
    const member = dice.pick(model.members);
    const kind = dice.pick(['fail', 'fail', 'return', 'add', 'remove', 'grow', 'grow', 'shrink']);
    if (kind === 'fail') member.down ||= model.keepsQuorumsWithout(member);
    else if (kind === 'return') for (const each of model.members) each.down = false;
    else if (kind === 'add') model.add();
    else if (kind !== 'remove') model.scale(kind === 'grow' ? 1.2 : 0.8);
    else if (model.members.filter(({ down }) => !down).length > 3) model.remove(member);
  }
});
