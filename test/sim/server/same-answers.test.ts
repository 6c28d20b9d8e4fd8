// The RPCs that a quota or a lease can refuse. The long test compares all of them.

import { describe, expect, it } from 'vitest';
import { compareAnswers, NAMES } from './same-answers.js';
import { CASES } from './same-answers-cases.js';
import { Scene, WAIT_MS } from './same-answers-scene.js';

it('every row of the method table has a case', () => expect(Object.keys(CASES).sort()).toEqual([...NAMES].sort()));

describe('members with and without a replica', () =>
  compareAnswers(1, 3, ['KV.range', 'KV.put', 'KV.txn', 'Lock.lock', 'Limits.get']));

it("a member without a replica keeps a prefix's history from filling the members with one", async () => {
  const scene = new Scene(1, { partitions: 0, grows: true, quotaBytes: 200_000 });
  await scene.start();
  const { world, names } = scene.cluster;
  const key = Buffer.from('k/1');
  const member = names.find((name) => !scene.services(name).router.forKey(key).isHere) ?? expect.unreachable();
  const overwrite = async (): Promise<void> => {
    await scene.call(member, 'Limits.set', { limit: { name: 'q', prefix: key, bytes: 20_000 } });
    for (; ; await scene.pause(1_100)) await scene.call(member, 'KV.put', { key, value: Buffer.alloc(10_000) });
  };
  await expect(world.wait(overwrite(), WAIT_MS)).rejects.toThrow('bytes of history');
});
