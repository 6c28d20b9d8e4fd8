import { beforeEach, describe, expect, it } from 'vitest';
import { Coordinated, track, type Watched } from '../../test/support/fakes/coordination.js';
import { type Admission, exclusive, permits, shared } from '../lock-queue/candidate.js';
import type { Locks } from './lock.js';

const NAME = Buffer.from('n');
const never = new AbortController().signal;

let node: Coordinated;

beforeEach(() => {
  node = new Coordinated([1n, 2n, 3n, 4n, 5n, 6n]);
});

describe('read-write locks and semaphores', () => {
  const acquire = (lease: bigint, admission: Admission, signal = never, onlyTry = false) =>
    track(node.kinds.acquire({ name: NAME, lease, admission, onlyTry }, signal));
  const isHeld = (...all: Watched<unknown>[]): boolean[] => all.map((one) => one.value !== undefined);
  const release = async (one: Watched<{ key: Buffer; token: number } | undefined>): Promise<void> => {
    await node.done(node.kinds.release(one.value?.key as Buffer, one.value?.token as number));
  };

  it('admits readers together and writers alone, in arrival order', async () => {
    const all: Watched<Awaited<ReturnType<Locks['acquire']>>>[] = [];
    for (const [i, kind] of [shared, shared, exclusive, shared].entries()) {
      all.push(acquire(BigInt(i + 1), kind));
      await node.settle();
    }
    expect(isHeld(...all)).toEqual([true, true, false, false]);
    const [first, second, writer, third] = all as [(typeof all)[0], (typeof all)[0], (typeof all)[0], (typeof all)[0]];
    await release(second);
    expect(isHeld(writer)).toEqual([false]);
    await release(first);
    expect(isHeld(writer, third)).toEqual([true, false]);
    await release(writer);
    expect(isHeld(third)).toEqual([true]);
    expect(node.subscriptions()).toBe(0);
  });

  it('admits as many semaphore holders as there are permits, and one more per release', async () => {
    const all: Watched<Awaited<ReturnType<Locks['acquire']>>>[] = [];
    for (let lease = 1n; lease <= 6n; lease++) {
      all.push(acquire(lease, permits(2)));
      await node.settle();
    }
    const holders = (): number[] => all.flatMap((one, i) => (one.value === undefined ? [] : [i]));
    expect(holders()).toEqual([0, 1]);
    for (const [i, gone] of all.slice(0, 4).entries()) {
      await release(gone as (typeof all)[0]);
      expect(holders()).toEqual(Array.from({ length: i + 3 }, (_, n) => n));
    }
    expect(node.subscriptions()).toBe(0);
    expect(() => permits(0)).toThrow('between 1 and 10000');
  });

  it('makes a candidate wait if it specifies fewer permits than the holders did', async () => {
    const all: Watched<Awaited<ReturnType<Locks['acquire']>>>[] = [];
    for (let lease = 1n; lease <= 4n; lease++) {
      all.push(acquire(lease, permits(3)));
      await node.settle();
    }
    // The fourth candidate waits, and rewrites its key when it is admitted.
    await release(all[0] as (typeof all)[0]);
    expect(isHeld(...all)).toEqual([true, true, true, true]);
    const modest = acquire(5n, permits(2));
    await node.settle();
    await release(all[1] as (typeof all)[0]);
    expect(isHeld(modest)).toEqual([false]);
    await release(all[2] as (typeof all)[0]);
    expect(isHeld(modest)).toEqual([true]);
    expect(node.subscriptions()).toBe(0);
  });

  it('fails a try-lock without waiting or leaving a key behind', async () => {
    acquire(1n, shared);
    await node.settle();
    expect(
      (await node.done(node.kinds.acquire({ name: NAME, lease: 2n, admission: exclusive, onlyTry: true }, never)))
        .value,
    ).toBeUndefined();
    expect([...node.store.current.keys()]).toEqual(['n/r1']);
    const other = acquire(3n, shared, never, true);
    await node.settle();
    expect(isHeld(other)).toEqual([true]);
  });

  it('rejects a release with the wrong token', async () => {
    const one = acquire(1n, exclusive);
    await node.settle();
    const { key, token } = one.value as { key: Buffer; token: number };
    expect((await node.done(node.kinds.release(key, token + 1))).error?.message).toMatch(/the key has another holder/);
    await release(one);
    await release(one);
    expect(node.store.current.size).toBe(0);
  });

  it('does not let one lease hold a lock in both shared and exclusive mode', async () => {
    acquire(1n, shared);
    await node.settle();
    const alone = acquire(1n, exclusive);
    await node.settle();
    expect(alone.error?.message).toMatch(/in a different mode/);
    expect([...node.store.current.keys()]).toEqual(['n/r1']);
  });
});
