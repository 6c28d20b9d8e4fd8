import { describe, expect, it } from 'vitest';
import { Balancer, type Move, NO_POLICY } from './balancer.js';
import type { Traits } from './records.js';

/** A balancer whose moves are stored at once. */
class Group {
  readonly balancer = new Balancer();
  readonly workers = new Map<string, Traits>();
  readonly resources = new Map<string, Traits>();
  readonly owners = new Map<string, string>();

  constructor(workers: number, resources: number, ofWorker = (_: number) => ({}), ofResource = (_: number) => ({})) {
    for (let i = 0; i < workers; i++) this.join(`w${i}`, ofWorker(i));
    for (let i = 0; i < resources; i++) this.add(`r${i}`, ofResource(i));
    this.settle();
  }

  join(id: string, traits: Partial<Traits> = {}): void {
    this.workers.set(id, { weight: 1, zone: '', ...traits });
    this.balancer.setWorker(id, this.workers.get(id));
  }

  add(id: string, traits: Partial<Traits> = {}): void {
    this.resources.set(id, { weight: 1, zone: '', ...traits });
    this.balancer.setResource(id, this.resources.get(id));
  }

  crash(id: string): void {
    this.workers.delete(id);
    this.balancer.setWorker(id, undefined);
    for (const resource of this.ownedBy(id)) this.owners.delete(resource);
  }

  ownedBy(worker: string): string[] {
    return [...this.owners].filter(([, owner]) => owner === worker).map(([id]) => id);
  }

  settle(): Move[] {
    const all: Move[] = [];
    for (let moves = this.balancer.plan(120); moves.length > 0; moves = this.balancer.plan(120)) {
      expect(moves.flatMap(({ from, to }) => [from, to]).filter(Boolean).length).toBeLessThanOrEqual(120);
      expect(new Set(moves.map(({ resource }) => resource)).size).toBe(moves.length);
      for (const { resource, from, to } of moves) {
        if (from !== undefined) this.balancer.setAssigned(from, resource, false);
        if (to !== undefined) this.balancer.setAssigned(to, resource, true);
        if (to === undefined) this.owners.delete(resource);
        else this.owners.set(resource, to);
      }
      expect(all.push(...moves)).toBeLessThan(50_000);
    }
    return all;
  }

  /** The largest deviation of a worker's load from its share, as a fraction of the share. */
  get imbalance(): number {
    const sum = (all: Map<string, Traits>): number =>
      [...all.values()].reduce((total, { weight }) => total + weight, 0);
    const loads = new Map<string, number>();
    for (const [id, owner] of this.owners)
      loads.set(owner, (loads.get(owner) ?? 0) + (this.resources.get(id)?.weight ?? 0));
    const mean = sum(this.resources) / sum(this.workers);
    return Math.max(...[...this.workers].map(([id, { weight }]) => Math.abs((loads.get(id) ?? 0) / weight / mean - 1)));
  }

  get misplaced(): number {
    return [...this.owners].filter(([id, owner]) => this.resources.get(id)?.zone !== this.workers.get(owner)?.zone)
      .length;
  }
}

const zoned = (zones: number) => (i: number) => ({ zone: `z${i % zones}` });

describe('10,000 resources over 50 workers', () => {
  it('are shared evenly, and only a joining or crashed worker’s share moves', () => {
    const group = new Group(50, 10_000);
    expect([group.owners.size, group.imbalance]).toEqual([10_000, 0]);
    group.join('new');
    const joined = group.settle();
    expect(joined.filter(({ to }) => to !== 'new')).toEqual([]);
    expect(joined.length).toBeLessThanOrEqual(10_000 / 51);
    expect(group.imbalance).toBeLessThan(0.03);
    const orphans = group.ownedBy('w7');
    group.crash('w7');
    expect(new Set(group.settle().map(({ resource }) => resource))).toEqual(new Set(orphans));
    expect(group.imbalance).toBeLessThan(0.03);
  });

  it('follow the weights of workers and resources', () => {
    const group = new Group(
      50,
      10_000,
      (i) => ({ weight: 1 + (i % 3) }),
      (i) => ({ weight: 1 + ((i * 7) % 20) }),
    );
    expect(group.imbalance).toBeLessThan(0.05);
    group.join('new', { weight: 2 });
    expect(group.settle().length).toBeLessThan(200);
    expect(group.imbalance).toBeLessThan(0.05);
  });

  it('stay within 10% of even when most prefer one zone', () => {
    const group = new Group(50, 10_000, zoned(5), (i) => ({ zone: i % 10 === 0 ? 'z1' : 'z0' }));
    expect(group.imbalance).toBeLessThanOrEqual(0.1);
    expect(group.ownedBy('w0').length).toBeGreaterThan(205);
  });
});

describe('a preferred zone', () => {
  it.each([6, 30, 3_000])('gets back its share of %i resources after an outage', (count) => {
    const group = new Group(3, count, zoned(3), zoned(3));
    expect(group.misplaced).toBe(0);
    group.crash('w1');
    group.settle();
    expect([group.owners.size, group.misplaced]).toEqual([count, count / 3]);
    group.join('back', { zone: 'z1' });
    expect([group.settle().length, group.misplaced]).toEqual([count / 3, 0]);
  });

  it('makes evenly loaded workers exchange resources', () => {
    const group = new Group(2, 8, zoned(2), zoned(2));
    for (let i = 0; i < 8; i++) group.add(`r${i}`, zoned(2)(i + 1));
    expect([group.settle().length, group.misplaced]).toEqual([8, 0]);
  });
});

it('leaves a very heavy resource alone on its worker', () => {
  const group = new Group(3, 60);
  group.add('r0', { weight: 100 });
  group.settle();
  expect(group.ownedBy(group.owners.get('r0') as string)).toEqual(['r0']);
});

it('moves nothing else when a few resources are removed', () => {
  const group = new Group(5, 1_000);
  const removed = group.ownedBy('w0').slice(0, 4);
  for (const id of removed) group.balancer.setResource(id, undefined);
  expect(group.settle()).toEqual(removed.map((resource) => ({ resource, from: 'w0' })));
});

it('removes a second assignment of a resource', () => {
  const group = new Group(2, 2);
  group.balancer.setAssigned('w1', 'r0', true);
  expect(group.balancer.plan(120)).toEqual([{ resource: 'r0', from: 'w1' }]);
});

it('plans the same number of moves again if they were not stored', () => {
  const group = new Group(1, 10);
  group.join('new');
  expect([group.balancer.plan(120).length, group.balancer.plan(120).length]).toEqual([5, 5]);
});

it('assigns everything and comes to rest after any sequence of changes', () => {
  let state = 1;
  const below = (bound: number): number => {
    state = (state * 48_271) % 2_147_483_647;
    return state % bound;
  };
  const group = new Group(1, 0);
  for (let i = 0; i < 1_000; i++) {
    const traits = { weight: 1 + below(9), zone: ['', 'a', 'b'][below(3)] as string };
    const kind = below(10);
    if (kind === 0) group.crash(`w${1 + below(8)}`);
    else if (kind === 1) group.join(`w${below(9)}`, traits);
    else group.add(`r${below(200)}`, traits);
    group.settle();
    expect(group.owners.size).toBe(group.resources.size);
  }
});

it('takes the excess from a worker above its cap, even if no other has room', () => {
  const group = new Group(2, 8);
  group.balancer.setWorker('w0', { weight: 1, zone: '', resourcesMax: 1 });
  group.balancer.setWorker('w1', { weight: 1, zone: '', resourcesMax: 5 });
  group.settle();
  expect([group.ownedBy('w0').length, group.ownedBy('w1').length]).toEqual([1, 5]);
});

describe('with resources that do not count against the caps', () => {
  /** Each worker has a cap and its resources. Only those that are named like lanes are capped. */
  function balancerOf(workers: Record<string, [resourcesMax: number, ...ids: string[]]>): Balancer {
    const balancer = new Balancer();
    for (const [worker, [resourcesMax, ...ids]] of Object.entries(workers)) {
      balancer.setWorker(worker, { weight: 1, zone: '', resourcesMax, isCapped: (id) => id.startsWith('lane') });
      for (const id of ids) {
        balancer.setResource(id, { weight: 1, zone: '' });
        balancer.setAssigned(worker, id, true);
      }
    }
    return balancer;
  }

  it('one is placed although an earlier resource finds no room', () => {
    const balancer = balancerOf({ w: [1, 'lane 1'] });
    for (const id of ['lane 2', 'cell']) balancer.setResource(id, { weight: 1, zone: '' });
    expect(balancer.plan(120)).toEqual([{ resource: 'cell', to: 'w' }]);
  });

  it('a capped resource does not follow one to a full worker', () => {
    const balancer = balancerOf({
      full: [1, 'lane 1'],
      adopting: [9, 'cell', 'lane 2'],
      busy: [9, 'lane 3', 'lane 4', 'lane 5', 'lane 6', 'lane 7'],
    });
    // The first resource that is tried has no cap, and fits best on the full worker.
    const isPinned = (id: string): boolean => id === 'lane 1';
    const moves = balancer.plan(120, { ...NO_POLICY, isPinned });
    expect(moves[0]).toEqual({ resource: 'lane 3', from: 'busy', to: 'adopting' });
    expect(moves.filter(({ resource, to }) => resource !== 'cell' && to === 'full')).toEqual([]);
  });

  it('a worker above its cap keeps them', () => {
    const balancer = balancerOf({ w: [1, 'cell', 'lane 1', 'lane 2'] });
    expect(balancer.plan(120)).toEqual([{ resource: 'lane 1', from: 'w' }]);
  });
});

it('asks for the homes of unassigned resources once for each batch, and still finds a surplus assignment', () => {
  const balancer = new Balancer();
  balancer.setWorker('w', { weight: 1, zone: '' });
  for (let i = 0; i < 10_000; i++) balancer.setResource(`r${i}`, { weight: 1, zone: '' });
  balancer.setAssigned('w', 'removed', true);
  let looks = 0;
  const homesOf = (): string[] => {
    looks++;
    return [];
  };
  const moves = balancer.plan(120, { ...NO_POLICY, homesOf });
  expect([moves.length, moves[0], looks]).toEqual([120, { resource: 'removed', from: 'w' }, 1]);
});

describe('with measured loads', () => {
  /** Each list has the weights of one worker's resources. Returns the workers' loads at rest, and the number of moves. */
  function rest(...lists: number[][]): [loads: number[], moves: number] {
    const balancer = new Balancer();
    const weights = new Map<string, number>();
    for (const [w, list] of lists.entries()) {
      balancer.setWorker(`w${w}`, { weight: 1, zone: '' });
      for (const [i, weight] of list.entries()) {
        weights.set(`${w}-${i}`, weight);
        balancer.setResource(`${w}-${i}`, { weight, zone: '' });
        balancer.setAssigned(`w${w}`, `${w}-${i}`, true);
      }
    }
    const pinned = new Set<string>();
    const policy = { ...NO_POLICY, isMeasured: true, isPinned: (id: string) => pinned.has(id) };
    let count = 0;
    // The second round shows that nothing moves back when the pins have ended.
    for (let round = 0; round < 2; round++, pinned.clear()) {
      for (let moves = balancer.plan(120, policy); moves.length > 0; moves = balancer.plan(120, policy)) {
        for (const { resource, from, to, needsRoom } of moves) {
          expect([round, count++ < 500]).toEqual([0, true]);
          if (needsRoom) pinned.add(resource);
          balancer.setAssigned(from as string, resource, false);
          balancer.setAssigned(to as string, resource, true);
        }
      }
    }
    const loadOf = (w: number): number =>
      [...balancer.assignedTo(`w${w}`)].reduce((sum, id) => sum + (weights.get(id) as number), 0);
    return [lists.map((_, w) => loadOf(w)), count];
  }
  const light = (count: number): number[] => Array(count).fill(10);

  it('a small difference moves nothing', () => {
    expect(rest(light(103), light(97))).toEqual([[1_030, 970], 0]);
  });

  it('a hot resource stays, and its neighbours leave', () => {
    expect(rest([5_000, ...light(10)], light(5), light(5))).toEqual([[5_000, 100, 100], 10]);
  });

  it('a heavy resource does not leave its zone and return whenever its pin ends', () => {
    const balancer = new Balancer();
    const add = (worker: string, id: string, weight: number, zone: string): void => {
      balancer.setResource(id, { weight, zone });
      balancer.setAssigned(worker, id, true);
    };
    for (const zone of ['a', 'b']) balancer.setWorker(zone, { weight: 1, zone });
    for (let i = 0; i < 15; i++) add('a', `light-${i}`, 100, '');
    add('b', 'hot', 2_900, 'b');
    add('b', 'heavy', 1_000, 'b');
    expect(balancer.plan(120, { ...NO_POLICY, isMeasured: true })).toEqual([]);
  });

  it('a worker makes room for one of two heavy resources', () => {
    const [loads] = rest([650, 650], light(90), light(90), light(90));
    expect(Math.max(...loads)).toBeLessThan(1_080);
  });
});
