import { expect, it } from 'vitest';
import { coalesced, Lane, SerialQueue } from './serial.js';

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

it('a Lane runs tasks in order, also after a failure, and forgets cancelled ones while a long one runs', async () => {
  const queue = new Lane(1);
  const ran: string[] = [];
  let fail = (_: Error): void => {};
  const results = [queue.run<unknown>(() => new Promise((_, reject) => (fail = reject)))];
  results.push(queue.run(async () => ran.push('second')));
  let newest = 0;
  for (let i = 0; i < 100; i++) {
    newest = i;
    const check = (): void => {
      if (i < newest) throw new Error('cancelled');
    };
    results.push(queue.run(async () => ran.push(`task ${i}`), check));
  }
  expect([queue.length, ran]).toEqual([3, []]);
  fail(new Error('failed'));
  const rejected = (await Promise.allSettled(results)).filter(({ status }) => status === 'rejected');
  expect([rejected.length, ran, queue.length]).toEqual([100, ['second', 'task 99'], 0]);
});
