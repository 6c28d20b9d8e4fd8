import { expect, it } from 'vitest';
import type { NodeConfig } from '../config.js';
import { DiskFullError } from '../runtime/io-errors.js';
import type { Runtime } from '../runtime/ports.js';
import { realTimers } from '../runtime/real.js';
import type { ListenerDeps } from '../server/server.js';
import { ReopenError } from '../storage/disk-monitor.js';
import { type Node, startReopening } from './reopening-node.js';

it('serves the probes between attempts to reopen the stores, and frees their ports for each attempt', async () => {
  const events: string[] = [];
  const config = { listenClientUrls: [], listenMetricsUrls: [] } as unknown as NodeConfig;
  const runtime = {
    timers: { ...realTimers, after: (_: number, run: () => void) => realTimers.after(0, run) },
    logger: { error() {} },
  } as unknown as Runtime;
  const createFront = (async ({ http }: { http: ReadonlyMap<string, unknown> }) => {
    events.push(`serve ${[...http.keys()]}`);
    return { close: async () => void events.push('close') };
  }) as unknown as ListenerDeps['createFront'];
  const stoppedBy = (reason: Error | undefined) =>
    ({ ready: Promise.resolve(), stopped: Promise.resolve(reason) }) as Node;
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
