import { describe, expect, it } from 'vitest';
import { Dice } from '../../../jepsen-lite/search/model/profile.js';
import { GrowthModel, LEADER_WRITES, QUOTA } from '../../../test/support/fakes/growth-model.js';
import { seeds } from '../../../test/support/seeds.js';

/** Adds data until the alarm stays, and returns how many quotas were added. */
function fill(model: GrowthModel): number {
  for (let added = 0; ; added += 0.04) {
    model.settle();
    if (model.hasAlarm) return added - 0.04;
    model.add('bytes', 0.04 * QUOTA);
    model.hasAlarm = model.fullest > QUOTA;
  }
}

describe('the capacity', () => {
  it.each([
    [5, [5, 6, 7, 8, 9, 10, 12]],
    [3, [3, 4, 5, 8, 9]],
  ])('with %i replicas is nearly that of all members, which never overflow before', (factor, sizes) => {
    for (const members of sizes) {
      const model = new GrowthModel(members, factor);
      expect(fill(model), `${members} members`).toBeGreaterThan((0.9 * members) / factor);
    }
  });

  it.each([5, 3])('with %i replicas rises with each member that joins a full cluster', (factor) => {
    const model = new GrowthModel(factor, factor);
    let quotas = fill(model);
    for (let members = factor + 1; members <= 2 * factor + 2; members++) {
      model.resize(members);
      model.settle();
      expect(model.hasAlarm, `${members} members`).toBe(false);
      quotas += 0.04 + fill(model);
      expect(quotas, `${members} members`).toBeGreaterThan((0.88 * members) / factor);
    }
  });

  it.each([
    [10, 0.9, false],
    [6, 0.5, false],
    [6, 0.9, true],
    [10, 0.99, true],
  ])('of %i members, after a share of %d was history, leaves the alarm: %s', (members, history, hasAlarm) => {
    const model = new GrowthModel(5, 5);
    Object.assign(model.groups.get(1) ?? {}, { history: history * QUOTA });
    model.add('bytes', (1 - history) * QUOTA);
    model.hasAlarm = true;
    model.resize(members);
    expect(model.settle().length === 0).toBe(hasAlarm);
    expect(model.hasAlarm).toBe(hasAlarm);
  });
});

describe('a busy cluster', () => {
  it.each([
    [5, 9, 1],
    [5, 12, 2],
    [5, 15, 3],
    [3, 8, 2],
    [3, 9, 3],
    [3, 12, 4],
    [3, 16, 5],
  ])('with %i replicas on %i members gets %i equal partitions on their own members', (factor, members, count) => {
    const model = new GrowthModel(factor, factor);
    model.add('writes', 5 * LEADER_WRITES);
    model.add('bytes', QUOTA / 10);
    for (let size = factor + 1; size <= members; size++) {
      const before = Math.max(...model.writesByMember);
      model.resize(size);
      model.settle();
      expect(Math.max(...model.writesByMember)).toBeLessThanOrEqual(before + 1);
    }
    expect(model.owners).toHaveLength(count);
    expect(Math.max(...model.writesByMember)).toBeLessThan((1.15 * 5 * LEADER_WRITES) / count);
    model.resize(3);
    expect(model.settle()).toEqual(Array(count - 1).fill('merge'));
  });

  it('evens out three partitions although no leader is busy after the first move', () => {
    const model = new GrowthModel(9, 3);
    model.add('writes', 1.21 * LEADER_WRITES, (i) => (i % 2) + 1);
    model.settle();
    expect(Math.max(...model.writesByMember)).toBeLessThan(0.45 * LEADER_WRITES);
  });
});

it.each(seeds(25))('comes to rest and stays there (seed %i)', (seed) => {
  const dice = new Dice(seed);
  const factor = dice.pick([3, 3, 5, 5, 1]);
  const members = (): number => 3 + dice.below(12);
  const model = new GrowthModel(members(), factor, { slots: dice.pick([8, 64, 256]), zones: dice.pick([1, 1, 2, 3]) });
  const shape = (): (() => number) => {
    const skew = dice.pick([0, 1, 4, 30]);
    return () => dice.float() ** skew + 1e-9;
  };
  for (let event = 0; event < 8; event++) {
    const kind = dice.pick(['resize', 'resize', 'data', 'data', 'load', 'history', 'compact']);
    if (kind === 'resize') model.resize(members());
    if (kind === 'data' && !model.hasAlarm) model.add('bytes', dice.float() * 0.6 * QUOTA, shape());
    if (kind === 'load') {
      for (const slot of model.slots) slot.writes = 0;
      model.add('writes', dice.pick([0, 0.3, 1, 5]) * LEADER_WRITES, shape());
    }
    for (const [number, group] of model.groups) {
      if (kind === 'compact') Object.assign(group, { history: 0, copies: 0 });
      if (kind === 'history' && model.owners.includes(number)) group.history += (QUOTA / 4) * dice.float();
    }
    const before = model.fullest;
    model.hasAlarm ||= before > QUOTA;
    const hadAlarm = model.hasAlarm;
    model.peakBytes = 0;
    model.settle();
    if (!hadAlarm) expect(model.peakBytes, 'the peak').toBeLessThanOrEqual(QUOTA);
    expect(model.fullest, 'the fullest member').toBeLessThanOrEqual(Math.max(before + 1, 0.97 * QUOTA));
    expect(model.settle()).toEqual([]);
  }
});
