import { expect, it } from 'vitest';
import { coalesced, SerialQueue } from './serial.js';

const tick = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

it('a queue runs one task at a time, continues after a failure, and is idle after the tasks that tasks add', async () => {
  const queue = new SerialQueue();
  const events: string[] = [];
  const task = (name: string) => async (): Promise<void> => {
    events.push(`${name} starts`);
    await tick();
    events.push(`${name} ends`);
    if (name === 'a') throw new Error('failed');
    if (name === 'b') void queue.run(task('c'));
  };
  const first = expect(queue.run(task('a'))).rejects.toThrow('failed');
  void queue.run(task('b'));
  await Promise.all([first, queue.idle()]);
  expect(events).toEqual(['a starts', 'a ends', 'b starts', 'b ends', 'c starts', 'c ends']);
});

it('coalesced calls share the next run, and never one that has already started', async () => {
  const releases: (() => void)[] = [];
  const run = coalesced(() => new Promise<number>((resolve) => releases.push(resolve.bind(null, releases.length))));
  const early = [run(), run()];
  await tick();
  const late = [run(), run(), run()];
  await tick();
  expect(releases).toHaveLength(1);
  releases[0]?.();
  await tick();
  releases[1]?.();
  expect(await Promise.all([...early, ...late])).toEqual([0, 0, 1, 1, 1]);
});
