// An ownership group in operation: failing handlers, loads, caps, draining, deploys, the directory and the status.

import { afterEach, describe, expect, it } from 'vitest';
import { Code, type OwnedResource, textOf } from '../../../src/client/index.js';
import { sleep } from '../../../src/runtime/sleep.js';
import { ids, start, stop, WAIT_MS } from './ownership-scene.js';

afterEach(stop);

const fail = (): never => {
  throw new Error('no database');
};

describe('failing handlers', () => {
  it('lose their resources to a healthy worker, are tried with one, and get their share back once they work', async () => {
    const { world, group, wait, join, owns, acquired } = await start(20);
    let isBroken = true;
    const workers = [await join('healthy'), await join('broken', () => isBroken && fail())];
    await owns(workers, [20, 0], 3_000);
    await world.advance(1_000);
    expect((await wait(group.status())).workers).toMatchObject([{ resources: 20 }, { state: 'failing', resources: 0 }]);
    acquired.length = 0;
    await world.advance(15_000);
    expect([new Set(acquired.map(({ id }) => id)).size, workers[0]?.owned.length]).toEqual([1, 20]);
    isBroken = false;
    await owns(workers, [10, 10], 40_000);
  });

  it('also count when each takes long to fail', async () => {
    const { world, join, owns } = await start(4);
    const workers = [await join('healthy'), await join('broken', () => sleep(world, 12_000).then(fail))];
    await owns(workers, [4, 0], 45_000);
  });

  it('do not leave a worker on trial when it has kept a resource that works', async () => {
    const { world, group, wait, join, owns } = await start(2);
    const run = ({ id }: OwnedResource) => id !== 'late' && sleep(world, 12_000).then(fail);
    const a = await join('a', run, { handoverTimeoutMs: 100 });
    // The third failures come after 36 s, and the trial 10 s later, before this handler has run for twice 12 s.
    await world.advance(33_000);
    await wait(group.add(['late']));
    await world.advance(4_000);
    const b = await join('b');
    await owns([a, b], [1, 2], 2_000);
    await world.advance(25_000);
    expect((await wait(group.status())).workers).toMatchObject([{ state: 'active' }, { state: 'active' }]);
  });

  it('of one resource move it less and less often, and disturb no other', async () => {
    const { world, group, wait, join, acquired } = await start(0);
    const movedTo: string[] = [];
    const runOn = (name: string) => (cell: OwnedResource) => {
      if (cell.id !== 'poison') return;
      if (movedTo.at(-1) !== name) movedTo.push(name);
      fail();
    };
    for (const name of ['a', 'b', 'c']) await join(name, runOn(name));
    await wait(group.add([...ids(12), 'poison']));
    await world.advance(20_000);
    expect([new Set(movedTo.slice(0, 3)).size, movedTo.length]).toEqual([3, 6]);
    expect(acquired.filter(({ id }) => id !== 'poison')).toHaveLength(12);
    const { workers, resources, unowned } = await wait(group.status());
    expect([workers.map(({ state }) => state), unowned]).toEqual([['active', 'active', 'active'], ['poison']]);
    expect(resources.at(-1)).toMatchObject({ state: 'failing', error: 'no database', owner: undefined });
  });

  it('of all workers leave the resources assigned, so the group recovers with its database', async () => {
    const { world, join, owns } = await start(6);
    let isBroken = true;
    const run = () => isBroken && fail();
    const workers = [await join('a', run), await join('b', run)];
    await world.advance(4_000);
    isBroken = false;
    await world.advance(1_500);
    expect(workers.flatMap(({ owned }) => owned)).toHaveLength(6);
    await owns(workers, [3, 3], 40_000);
  });
});

it('writes little while all handlers fail, and serves every resource soon after the fault', async () => {
  const { world, keys, wait, join } = await start(200);
  let isBroken = true;
  const run = () => isBroken && sleep(world, 20).then(fail);
  const workers = [await join('a', run), await join('b', run), await join('c', run)];
  const revision = async () => (await wait(keys.kv.put('probe', ''))).revision;
  await world.advance(5_000);
  const before = await revision();
  await world.advance(10_000);
  expect((await revision()) - before).toBeLessThan(200);
  isBroken = false;
  await world.until('all are served', 1_500, () => workers.flatMap(({ owned }) => owned).length === 200);
});

describe('an owner key', () => {
  const MESSAGE = expect.stringContaining('"c0" was written without a lease');

  it('without a lease is deleted and reported', async () => {
    const { keys, group, wait, join, owns, errors } = await start(1);
    await wait(keys.kv.put('cells/c0/owner', 'by hand'));
    expect((await wait(group.status())).resources).toMatchObject([{ state: 'blocked' }]);
    await owns([await join('a')], [1], 1_000);
    expect(errors).toEqual([MESSAGE]);
  });

  it('that is overwritten without its lease is acquired again with a new token', async () => {
    const { world, keys, wait, join, owns, errors, acquired, write } = await start(1);
    await owns([await join('a')], [1]);
    await wait(keys.kv.put('cells/c0/owner', 'by hand'));
    await world.until('acquired again', 6_000, () => acquired.length === 2);
    expect([await wait(Promise.all(acquired.map(write))), errors]).toEqual([[false, true], [MESSAGE]]);
  });

  it('under another lease is respected, and shown as blocked', async () => {
    const { world, admin, keys, group, wait, join, owns } = await start(1);
    const session = await wait(admin.lease.session(5));
    await wait(keys.kv.put('cells/c0/owner', 'stranger', { lease: session.lease }));
    const a = await join('a');
    await world.advance(1_000);
    expect(await wait(group.status())).toMatchObject({
      resources: [{ state: 'blocked', worker: 'a' }],
      unowned: ['c0'],
    });
    await wait(session.close());
    await owns([a], [1], 1_000);
  });
});

it('spreads hot resources by their measured load, and then writes and moves nothing', async () => {
  const { world, keys, group, wait, join, owns, acquired } = await start(12);
  const options = { loadEveryMs: 500 };
  const workers = [await join('a', undefined, options), await join('b', undefined, options)];
  await owns(workers, [6, 6]);
  const hot = new Set(workers[0]?.owned.slice(0, 4));
  const running = { isOn: true };
  void (async () => {
    for (; running.isOn; await sleep(world, 100))
      for (const cell of acquired.filter(({ held }) => held)) cell.reportLoad(hot.has(cell.id) ? 100 : 1);
  })();
  await world.advance(4_000);
  const status = await wait(group.status());
  expect(status.workers.map(({ load }) => Math.round((load ?? 0) / 100))).toEqual([2, 2]);
  expect(status.resources.filter(({ load }) => load === 100)).toHaveLength(4);
  const revision = async () => (await wait(keys.kv.prefix('cells/'))).header?.revision;
  const before = await revision();
  await world.advance(3_000);
  expect(await revision()).toBe(before);
  // The next coordinator uses the same reports.
  const moved = acquired.length;
  await join('c', undefined, { ...options, joinDelayMs: 10_000 });
  const leaving = workers[0]?.owned.length as number;
  await wait(workers[0]?.leave() as Promise<void>);
  await world.advance(2_000);
  expect(acquired.length - moved).toBe(leaving);
  running.isOn = false;
});

it('turns counted work into a load per second', async () => {
  const { world, group, wait, join } = await start(2);
  const run = async (cell: OwnedResource): Promise<void> => {
    for (; cell.id === 'c0' && cell.held; await sleep(world, 10)) cell.countLoad(3);
  };
  await join('a', run, { loadEveryMs: 1_000 });
  await world.advance(4_000);
  expect((await wait(group.status())).resources.map(({ load }) => Math.round((load as number) / 20))).toEqual([15, 0]);
});

it('assigns no more than the cap, and shows what is left over', async () => {
  const { world, group, wait, join, owns } = await start(10);
  const workers = [await join('a', undefined, { resourcesMax: 2 }), await join('b', undefined, { resourcesMax: 5 })];
  await world.advance(1_000);
  const { resources, unowned } = await wait(group.status());
  expect([workers.map(({ owned }) => owned.length), unowned.length]).toEqual([[2, 5], 3]);
  expect(resources.filter(({ state }) => state === 'unassigned').map(({ id }) => id)).toEqual(unowned);
  await owns([...workers, await join('c')], [2, 4, 4]);
});

describe('draining', () => {
  it('by name lasts through a restart, until it is reversed', async () => {
    const { world, group, wait, join, owns } = await start(6);
    const [a, b] = [await join('pool/a'), await join('b')];
    await wait(group.drain('pool/a'));
    await owns([a, b], [0, 6]);
    await wait(a.leave());
    const again = await join('pool/a');
    await world.advance(1_000);
    const status = await wait(group.status());
    expect(status).toMatchObject({
      workers: [{ isCoordinator: true }, { state: 'draining', resources: 0 }],
      drained: ['pool/a'],
    });
    expect(JSON.parse(JSON.stringify(status)).workers[0].lease).toBe(String(status.workers[0]?.lease));
    await wait(group.undrain('pool/a'));
    await owns([again, b], [3, 3]);
  });

  it('keeps the resources until another worker can take them', async () => {
    const { wait, join, owns } = await start(4);
    const a = await join('a', undefined, { restartDelayMs: 60_000 });
    await owns([a], [4]);
    await expect(wait(a.drain({ timeoutMs: 1_000 }))).rejects.toThrow('still has resources after draining for 1000 ms');
    expect(a.owned).toHaveLength(4);
    const b = await join('b');
    await wait(a.drain());
    expect(a.owned).toEqual([]);
    await wait(a.leave());
    await owns([b], [4], 500);
  });
});

describe('a deploy', () => {
  const NAMES = ['a', 'b', 'c'];

  it('gives each restarted worker its own resources, whether it left or crashed', async () => {
    const { world, group, wait, join, owns, acquired } = await start(0);
    const options = { restartDelayMs: 5_000 };
    const workers = [];
    for (const name of NAMES) workers.push(await join(name, undefined, options));
    await wait(group.add(ids(30)));
    await owns(workers, [10, 10, 10]);
    await world.advance(500);
    acquired.length = 0;
    for (const [i, name] of NAMES.entries()) {
      const old = workers[i] as (typeof workers)[0];
      const before = old.owned.sort();
      if (name === 'b') old.client.close();
      else {
        await wait(old.leave());
        await world.advance(500);
        const reserved = (await wait(group.status())).resources.filter(({ state }) => state === 'reserved');
        expect(reserved).toMatchObject(before.map((id) => ({ id, worker: name })));
      }
      workers[i] = await join(name, undefined, options);
      await owns(workers, [10, 10, 10]);
      expect(workers[i]?.owned.sort()).toEqual(before);
    }
    await world.advance(6_000);
    expect(acquired).toHaveLength(30);
  });

  it('reserves nothing for a worker in a crash loop, until it has run for a minute', async () => {
    const { world, join, owns } = await start(4);
    const options = { restartDelayMs: 30_000 };
    const steady = await join('steady', undefined, options);
    for (let crashes = 0; crashes < 3; crashes++) {
      const looping = await join('looping', undefined, options);
      await owns([steady, looping], [2, 2], 1_000);
      await world.advance(200);
      looping.client.close();
      await world.advance(3_000);
    }
    const mended = await join('looping', undefined, options);
    await world.advance(55_000);
    expect([steady.owned.length, mended.owned.length]).toEqual([4, 0]);
    await owns([steady, mended], [2, 2], 6_000);
  });

  it('waits no longer than the delay, although the coordinator is replaced twice', async () => {
    const { world, keys, group, wait, join, owns } = await start(0);
    const [first, second] = [await join('first'), await join('second')];
    const gone = await join('gone', undefined, { restartDelayMs: 4_000, weight: 1_000 });
    await wait(group.add(ids(2)));
    await owns([gone], [2]);
    await world.advance(500);
    await wait(gone.leave());
    await world.advance(3_000);
    await wait(first.leave());
    const last = await join('last');
    await wait(second.leave());
    await world.advance(500);
    expect(last.owned).toEqual([]);
    await owns([last], [2], 1_000);
    await world.advance(500);
    expect((await wait(keys.kv.prefix('cells/.group/homes/'))).kvs).toEqual([]);
  });

  it('shows a resource as unassigned when its wait is over and no worker has room', async () => {
    const { world, group, wait, join, owns } = await start(2);
    const workers = [
      await join('a', undefined, { resourcesMax: 1 }),
      await join('b', undefined, { restartDelayMs: 1_000 }),
    ];
    await owns(workers, [1, 1]);
    await world.advance(200);
    await wait(workers[1]?.leave() as Promise<void>);
    const statesAfter = async (ms: number): Promise<string[]> => {
      await world.advance(ms);
      return (await wait(group.status())).resources.map(({ state }) => state).sort();
    };
    expect([await statesAfter(500), await statesAfter(1_000)]).toEqual([
      ['owned', 'reserved'],
      ['owned', 'unassigned'],
    ]);
  });

  it('that starts each new worker first moves each resource once', async () => {
    const { world, group, wait, join, owns, acquired } = await start(0);
    const workers = [];
    for (const name of NAMES) workers.push(await join(name));
    await wait(group.add(ids(30)));
    await owns(workers, [10, 10, 10]);
    acquired.length = 0;
    for (const [i, old] of workers.entries()) {
      workers[i] = await join(`new-${i}`, undefined, { joinDelayMs: 1_000 });
      await world.advance(500);
      await wait(old.leave());
      await owns(workers, [10, 10, 10], 300);
    }
    await world.advance(2_000);
    expect(acquired).toHaveLength(30);
  });

  it('from nothing waits for the other workers', async () => {
    const { world, join, owns, acquired } = await start(30);
    const workers = [];
    for (const name of NAMES) {
      workers.push(await join(name, undefined, { joinDelayMs: 2_000 }));
      await world.advance(500);
    }
    await owns(workers, [10, 10, 10], 1_000);
    await world.advance(2_000);
    expect(acquired).toHaveLength(30);
  });
});

describe('a directory', () => {
  it('follows owners, addresses and tokens', async () => {
    const { world, keys, group, wait, join, acquired } = await start(2, 4);
    const directory = await wait(group.directory());
    const changed: string[] = [];
    directory.onChange((some) => changed.push(...some));
    await expect(wait(directory.waitFor('c0', { timeoutMs: 100 }))).rejects.toThrow('"c0" got no owner within 100 ms');
    const a = await join('a', undefined, { address: 'a:80' });
    const first = await wait(directory.waitFor('c0'));
    expect(first).toEqual({ name: 'a', address: 'a:80', token: a.get('c0')?.token });
    // The token changes although the assignment does not.
    await wait(keys.kv.delete('cells/c0/owner'));
    const second = await wait(directory.waitFor('c0', { afterToken: first.token }));
    expect(second.token).toBe(acquired.at(-1)?.token);
    const b = await join('b', undefined, { address: 'b:80' });
    a.client.close();
    await world.until('b owns both', WAIT_MS, () => ids(2).every((id) => directory.lookup(id)?.address === 'b:80'));
    expect((await wait(group.directory())).lookup('c1')).toMatchObject({ token: b.get('c1')?.token });
    await wait(group.remove(['c1']));
    await world.advance(200);
    expect([directory.size, directory.lookup('c1'), b.get('c1'), changed.at(-1)]).toEqual([
      1,
      undefined,
      undefined,
      'c1',
    ]);
    const waiting = directory.waitFor('c1');
    keys.close();
    await expect(waiting).rejects.toMatchObject({ code: Code.canceled });
  });

  it('and a new worker refuse a group with a worker that publishes no tokens, until it has stopped', async () => {
    const { world, admin, keys, group, wait, join, owns } = await start(1);
    const errors: unknown[] = [];
    await wait(group.directory({ onError: (error) => errors.push(error) }));
    const session = await wait(admin.lease.session(5));
    const { lease } = session;
    const key = `cells/.group/workers/${BigInt.asUintN(64, lease).toString(16)}`;
    await wait(keys.kv.put(key, '{"name":"old","weight":1,"zone":""}', { lease }));
    await world.advance(100);
    const refusal = { code: Code.failedPrecondition, message: expect.stringMatching(/"old".*upgrade it to 0\.6\.0/) };
    expect(errors).toMatchObject([refusal]);
    await expect(wait(group.directory())).rejects.toMatchObject(refusal);
    await expect(join('a')).rejects.toMatchObject(refusal);
    await wait(session.close());
    await owns([await join('a')], [1], 1_000);
  });
});

it('refuses invalid settings and loads, and ignores malformed records', async () => {
  const { keys, group, wait, join, owns } = await start(1);
  for (const options of [{ resourcesMax: 0 }, { restartDelayMs: -1 }, { joinDelayMs: 1e10 }, { loadEveryMs: 5 }])
    await expect(join('a', undefined, options)).rejects.toThrow(RangeError);
  await expect(group.drain('')).rejects.toThrow('give a non-empty string');
  for (const key of ['loads/x', 'homes/c0', 'drained/%', 'plan'])
    await wait(keys.kv.put(`cells/.group/${key}`, '{"loads":[null]'));
  const a = await join('a');
  await owns([a], [1], 1_000);
  expect(() => a.get('c0')?.countLoad(-1)).toThrow('amount is -1');
  expect(() => a.get('c0')?.reportLoad(Number.NaN)).toThrow('load is NaN');
  expect(textOf((await wait(keys.kv.get('cells/c0/owner')))?.value as Uint8Array)).toBe('a');
});
