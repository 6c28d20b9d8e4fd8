import { once } from 'node:events';
import { expect, it } from 'vitest';
import type { NodeConfig } from '../config.js';
import { UnreadableError } from '../disk/os/unreadable-files.js';
import { limits } from '../limits.js';
import { DiskFullError } from '../runtime/io-errors.js';
import type { Runtime } from '../runtime/ports.js';
import { realTimers } from '../runtime/real.js';
import type { ListenerDeps } from '../server/server.js';
import { ReopenError } from '../storage/disk-monitor.js';
import { type Node, type ReopeningDeps, startReopening } from './reopening-node.js';

const urls = { listenClientUrls: [], advertiseClientUrls: [], listenMetricsUrls: [] };
const config = { dataDir: '/data', ...urls } as unknown as NodeConfig;
const runtime = {
  timers: { ...realTimers, after: (_: number, run: () => void) => realTimers.after(0, run) },
  logger: { error() {} },
} as unknown as Runtime;
const stoppedBy = (reason: Error | undefined) =>
  ({ ready: Promise.resolve(), stopped: Promise.resolve(reason) }) as Node;

it('serves the probes between attempts to reopen the stores, and frees their ports for each attempt', async () => {
  const events: string[] = [];
  const createFront = (async ({ http }: { http: ReadonlyMap<string, unknown> }) => {
    events.push(`serve ${[...http.keys()]}`);
    return { close: async () => void events.push('close') };
  }) as unknown as ListenerDeps['createFront'];
  const attempts = [
    async () => stoppedBy(new ReopenError('full')),
    () => Promise.reject(new DiskFullError('still full')),
    async () => stoppedBy(undefined),
  ];
  const repair = { run: () => expect.fail('a full disk needs no repair') };
  const node = await startReopening(config, runtime, { createFront, repair }, () => {
    events.push('open');
    return attempts.shift()?.() ?? expect.fail('too many attempts');
  });
  expect(await node.stopped).toBeUndefined();
  expect(events).toEqual(['open', 'open', 'serve /livez,/readyz,/health', 'close', 'open']);
});

const failed = (syscall: string): Error => Object.assign(new Error('EIO'), { code: 'EIO', syscall });
const quiet: ReopeningDeps = {
  createFront: async () => ({ addresses: [], close: async () => {} }),
  repair: { run: () => expect.fail('nothing is damaged') },
};

it('reopens the stores after failed reads at the start and later, but not after a failed sync', async () => {
  const fatal = failed('fsync');
  const attempts = [failed('open'), stoppedBy(failed('read')), failed('read'), stoppedBy(fatal)];
  const node = await startReopening(config, runtime, quiet, async () => {
    const attempt = attempts.shift() ?? expect.fail('too many attempts');
    return attempt instanceof Error ? Promise.reject(attempt) : attempt;
  });
  expect(await node.stopped).toBe(fatal);
});

it('gives up a start whose reads keep failing', async () => {
  let attempts = 0;
  const start = startReopening(config, runtime, quiet, async () => {
    attempts++;
    throw failed('read');
  });
  await expect(start).rejects.toThrow('EIO');
  expect(attempts).toBe(1 + limits.readRetriesMax);
});

it('repeats a repair whose reads fail, and cancels it once the unreadable file can be read again', async () => {
  const readable = new AbortController();
  const reasons = [new UnreadableError('/data/member/state/000005.ldb', 0, readable.signal), undefined];
  const failures = [failed('read')];
  const waitForPeers = async (_: Error, signal: AbortSignal): Promise<void> => {
    if (failures.length > 0) throw failures.pop();
    setImmediate(() => readable.abort());
    await once(signal, 'abort');
  };
  const deps = { ...quiet, repair: { run: waitForPeers } };
  const node = await startReopening(config, runtime, deps, async () => stoppedBy(reasons.shift()));
  expect([await node.stopped, reasons, readable.signal.aborted]).toEqual([undefined, [], true]);
});
