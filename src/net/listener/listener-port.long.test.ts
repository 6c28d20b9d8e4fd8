import { status } from '@grpc/grpc-js';
import { afterEach, expect, it } from 'vitest';
import { call, client, closeServed, failure, serve, served, unary } from '../../../test/support/listener.js';

afterEach(closeServed);

it('a listener lets calls in flight finish on close, then aborts the rest', async () => {
  let finish = (): void => {};
  let cut = 0;
  let arrived = (): void => {};
  // Ensures that both calls are in flight before the listener closes, however slow the machine is.
  const underWay = new Promise<void>((resolve) => {
    let left = 2;
    arrived = () => --left === 0 && resolve();
  });
  const address = await serve([
    unary(
      '/t.S/Finish',
      () =>
        new Promise((resolve) => {
          finish = () => resolve({ version: 1 });
          arrived();
        }),
    ),
    unary('/t.S/Never', (_request, context) => {
      context.onCancel(() => cut++);
      arrived();
      return new Promise(() => {});
    }),
  ]);
  const to = client(address);
  const finishes = call(to, '/t.S/Finish', new Uint8Array(0));
  const never = failure(call(to, '/t.S/Never', new Uint8Array(0)));
  await underWay;
  const closing = served()?.close(400);
  setTimeout(() => finish(), 50);
  expect((await finishes).version).toBe(1);
  await closing;
  expect([status.UNAVAILABLE, status.CANCELLED, status.INTERNAL]).toContain((await never).code);
  expect(cut).toBe(1);
  await expect(fetch(`http://${address}/version`)).rejects.toThrow();
});
