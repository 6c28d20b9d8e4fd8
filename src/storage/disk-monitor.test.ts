import { expect, it } from 'vitest';
import type { Logger } from '../runtime/ports.js';
import { DiskMonitor } from './disk-monitor.js';

const NO_SPACE = '/data: the file system is out of space';

it.each([
  ['log', undefined, 'writes to the log do not complete'],
  ['state', undefined, 'writes to the state do not complete'],
  ['log', NO_SPACE, 'the disk is full, and writes to the log do not complete'],
  ['state', NO_SPACE, 'the disk is full, and writes to the state do not complete'],
  ['neither', NO_SPACE, undefined],
])('explains a waiting write (store: %s, shortage: %s)', (waiting, shortage, expected) => {
  const ignore = (): void => {};
  const monitor = new DiskMonitor({
    stores: { log: { isWriting: waiting === 'log', steps: 0 }, state: { isWriting: waiting === 'state', steps: 0 } },
    reserve: { shortage, start: ignore, close: async () => {} },
    config: { heartbeatMs: 100, electionMs: 1_000 },
    logger: { info: ignore, error: ignore } as unknown as Logger,
    onReopen: ignore,
  });
  monitor.start();
  expect(monitor.stall).toBeUndefined();
  for (let i = 0; i < 50; i++) monitor.check();
  expect(monitor.stall).toBe(expected);
});
