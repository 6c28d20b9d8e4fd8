// Overlapping reads in `atomically`, while other clients write.

import { expect, it } from 'vitest';
import { op, type StmAttempt, textOf } from '../../../src/client/index.js';
import { inScene, type Scene } from './recipe-scene.js';

const ROUNDS = 40;

async function numberAfter(scene: Scene, delayMs: number, attempt: StmAttempt, key: string): Promise<number> {
  await scene.sleep(delayMs);
  return Number(textOf((await attempt.get(key)) ?? Buffer.of()));
}

async function repeat(step: (round: number) => Promise<unknown>): Promise<void> {
  for (let round = 0; round < ROUNDS; round++) await step(round);
}

it.each([1, 3])('overlapping reads see one revision, with %i partitions', (partitions) =>
  inScene(
    async (scene) => {
      const { client } = scene;
      const write = (round: number): Promise<unknown> =>
        client.kv
          .txn()
          .do(...['a', 'b'].map((key) => (round % 3 === 0 ? op.delete(key) : op.put(key, String(round)))))
          .commit();
      const read = async (round: number): Promise<void> => {
        const [a, b] = await client.atomically((attempt) =>
          Promise.all([numberAfter(scene, 0, attempt, 'a'), numberAfter(scene, round / 10, attempt, 'b')]),
        );
        expect(a).toBe(b);
      };
      await Promise.all([write, write, write, read, read, read].map(repeat));
    },
    3,
    partitions,
  ),
);

it('a second read of a key does not hide a conflict of the first', () =>
  inScene(async (scene) => {
    const increment = (round: number): Promise<void> =>
      scene.client.atomically(async (attempt) => {
        const [count] = await Promise.all([
          numberAfter(scene, 0, attempt, 'count'),
          numberAfter(scene, round / 20, attempt, 'count'),
        ]);
        attempt.put('count', String(count + 1));
      });
    await Promise.all([increment, increment, increment].map(repeat));
    expect(await scene.client.kv.getText('count')).toBe(String(3 * ROUNDS));
  }, 3));
