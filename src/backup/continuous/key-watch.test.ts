import { describe, expect, it } from 'vitest';
import { NEVER, scene } from '../../../test/support/fakes/backup-scene.js';
import { StoreError } from '../../runtime/object-store.js';
import { keyNameOf } from '../copy-key.js';
import { NeededKeys } from '../repository/needed-keys.js';
import type { MemberKeys } from '../repository/repository.js';

const [A, B] = [Buffer.alloc(32, 1), Buffer.alloc(32, 2)];
const MINUTE = 60_000;
const NEEDS_KEY = expect.stringContaining('cannot be restored without this key');

const memberWith = (keys: readonly Buffer[]): MemberKeys => ({ current: () => keys[0], all: () => keys });

describe("a backup with the member's key", () => {
  it('continues a plaintext backup, says that it needs the key, and lets the plaintext expire', async () => {
    const { world, start, store, repository, catalog, restore, cluster, values } = scene(2_000);
    const needed = async () => new NeededKeys(repository).ofHistory(await catalog(), NEVER);
    const has = (text: string): boolean => store.objects.values().some((data) => Buffer.from(data).includes(text));
    values.set(2, 'earlier secret');
    const old = start();
    await world.advance(10_000);
    old.stop();
    values.set(cluster.revision + 2, 'later secret');
    const upgraded = start({ fullIntervalMs: 2 * MINUTE, retentionMs: 3 * MINUTE }, undefined, memberWith([A]));
    await world.advance(10_000);
    expect([upgraded.warnings, await needed()]).toEqual([[NEEDS_KEY], ['', keyNameOf(A)]]);
    expect([has('earlier secret'), has('later secret')]).toEqual([true, false]);
    await restore({ revision: old.stats.revision - 1 });
    await world.advance(6 * MINUTE);
    expect([has('earlier secret'), upgraded.stats.neededKeys]).toEqual([false, [keyNameOf(A)]]);
    expect([upgraded.failures, (await catalog()).gaps]).toEqual([[], []]);
    await restore({}, [A]);
  });

  it('notices a plaintext backup also if the target fails at first', async () => {
    const { world, start, store, repository, catalog } = scene(2_000);
    const old = start();
    await world.advance(10_000);
    old.stop();
    const get = store.get.bind(store);
    let failures = 2;
    store.get = (key, signal, pieceBytes?: number) => {
      if (pieceBytes !== undefined && failures-- > 0) throw new StoreError('503 SlowDown');
      return get(key, signal);
    };
    const upgraded = start({}, undefined, memberWith([A]));
    await world.advance(MINUTE);
    expect(upgraded.warnings).toContainEqual(NEEDS_KEY);
    expect((await catalog()).ranges).toHaveLength(2);

    failures = 1;
    const unread: string[] = [];
    const needed = new NeededKeys(repository, ({ message }) => unread.push(message));
    expect([await needed.ofHistory(await catalog(), NEVER), unread]).toEqual([[keyNameOf(A)], ['503 SlowDown']]);
  });

  it('is taken over by a member with another key, which alone restores the later changes', async () => {
    const { world, start, catalog, restore } = scene(2_000);
    const first = start({}, undefined, memberWith([A]));
    await world.advance(40_000);
    first.stop();
    const second = start({}, undefined, memberWith([B]));
    await world.advance(3 * MINUTE);
    const { gaps, ranges } = await catalog();
    expect([second.failures, second.warnings, gaps, ranges.length]).toEqual([[], [NEEDS_KEY], [], 2]);
    expect(second.stats.neededKeys).toEqual([A, B].map(keyNameOf));
    expect((await restore({}, [B])).revision).toBe(second.stats.revision);
    await restore({ revision: first.stats.revision - 1 }, [A]);
  });

  it('follows a rotation with one full snapshot, even if the old key is removed at once', async () => {
    const { world, start, catalog, restore } = scene(2_000);
    const keys = [A];
    const writer = start({}, undefined, memberWith(keys));
    await world.advance(20_000);
    keys[0] = B;
    await world.advance(3 * MINUTE);
    expect([writer.failures, writer.warnings, (await catalog()).ranges.length]).toEqual([[], [NEEDS_KEY], 2]);
    await restore({}, [B]);
    await restore({ revision: 5 }, [B, A]);
    await expect(restore({ revision: 5 }, [B])).rejects.toThrow(keyNameOf(A));
  });

  it('continues as plaintext after encryption was turned off, also once the key is gone', async () => {
    const { world, start, restore } = scene(2_000);
    const writers = [memberWith([A]), memberWith([]), undefined];
    for (const member of writers) {
      const writer = start({}, undefined, member);
      await world.advance(10_000);
      writer.stop();
      expect(writer.failures).toEqual([]);
    }
    expect((await restore({})).revision).toBeGreaterThan(12);
  });

  it("moves to a key of its own, and reads what the member's key has encrypted", async () => {
    const { world, start, restore } = scene(2_000);
    const first = start({}, undefined, memberWith([A]));
    await world.advance(10_000);
    first.stop();
    const second = start({}, [B], memberWith([A]));
    await world.advance(10_000);
    expect([second.failures, (await restore({}, [B])).revision]).toEqual([[], second.stats.revision]);
  });
});
