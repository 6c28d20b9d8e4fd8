import { expect, it } from 'vitest';
import { FairQueue } from './fair-queue.js';

it('a queue bounds running work, first serves the caller with the least running work, and skips cancelled work', async () => {
  const queue = new FairQueue(2, 3);
  const callers = { a: {}, b: {} };
  const begun: string[] = [];
  const ends = new Map<string, () => void>();
  const cancels = new Map<string, (byCaller: boolean) => void>();
  const run = (name: `${'a' | 'b'}${number}`): Promise<unknown> => {
    const work = (): Promise<void> => {
      begun.push(name);
      return new Promise((resolve) => ends.set(name, resolve));
    };
    const context = { onCancel: (fn: (byCaller: boolean) => void) => void cancels.set(name, fn) };
    return queue.run(callers[name[0] as 'a' | 'b'], 1, context, work).catch(String);
  };
  const end = async (name: string): Promise<void> => {
    ends.get(name)?.();
    await new Promise(setImmediate);
  };
  const results = (['a1', 'a2', 'a3', 'a4', 'a5', 'a6', 'b1', 'b2'] as const).map(run);
  expect(begun).toEqual(['a1', 'a2', 'b1']);
  expect(await results[5]).toContain('too many requests');
  cancels.get('a3')?.(true);
  expect(await results[2]).toContain('context canceled');
  await end('b1');
  expect(begun.slice(3)).toEqual(['b2']);
  for (const name of ['b2', 'a1']) await end(name);
  expect(begun.slice(4)).toEqual(['a4']);
});
