import { expect, it } from 'vitest';
import { SerialQueue } from './serial-queue.js';

it('runs tasks in order, also after a failure, and forgets cancelled ones while a long one runs', async () => {
  const queue = new SerialQueue();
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
