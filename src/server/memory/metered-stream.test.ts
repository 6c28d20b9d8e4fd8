import { expect, it } from 'vitest';
import { FakeContext } from '../../../test/support/fakes/call.js';
import { limits } from '../../limits.js';
import type { ServerStream } from '../../rpc/handlers.js';
import { MemoryBudget } from '../../rpc/memory-budget.js';
import { realTimers } from '../../runtime/real.js';
import { MeteredStream } from './metered-stream.js';

it('a large response is charged while the transport is full, and no longer once it has drained', () => {
  const budget = new MemoryBudget(2 ** 28, realTimers);
  let drain = (): void => {};
  const full: ServerStream<unknown> = {
    send: () => false,
    onDrain(fn) {
      drain = fn;
    },
    end() {},
    fail() {},
  };
  const stream = new MeteredStream(full, budget.forUser('a'), new FakeContext(Buffer.alloc(0), {}), () => {});
  const value = Buffer.alloc(2 * limits.largeMessageBytes);

  // A watch can last for days, so the charge must be released before the stream ends.
  for (let i = 0; i < 3; i++) {
    expect(stream.send({ value })).toBe(false);
    expect(budget.bytes).toBeGreaterThanOrEqual(value.length);
    drain();
    expect(budget.bytes).toBe(0);
  }
});
