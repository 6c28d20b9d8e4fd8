import { expect, it } from 'vitest';
import { EventType, KeyValue } from '../../../../proto/gen/kv.js';
import { SyncTracker } from '../../base/sync.js';
import type { GroupAccess } from './context.js';
import { OwnerDirectory } from './directory.js';
import { Layout } from './layout.js';
import { encodeProgress, encodeWorker } from './records.js';

const layout = new Layout('cells');
const leased = (key: string, value: string): KeyValue => ({
  ...KeyValue.empty(),
  key: Buffer.from(key),
  value: Buffer.from(value),
  lease: 10n,
});

it('drops an owner as soon as its worker leaves, although its assignment still exists', async () => {
  const offer = { name: 'a', address: 'a:80', weight: 1, zone: '', resourcesMax: undefined, restartDelayMs: 0 };
  const worker = leased(layout.worker('a'), encodeWorker(offer, 'active'));
  const assignment = leased(layout.assignment('a', 'c0'), encodeProgress({ token: 7, error: undefined }));
  let leave = (): void => {};
  const left = new Promise<void>((resolve) => {
    leave = resolve;
  });
  const kv = {
    range: async (prefix: Uint8Array) => ({
      header: { revision: 7 },
      kvs: [worker, assignment].filter(({ key }) => String(key).startsWith(Buffer.from(prefix).toString())),
    }),
  };
  const sync = new SyncTracker(() => 'a watch');
  async function* batches(prefix: string) {
    await left;
    if (prefix === layout.workers)
      yield { revision: 8, events: [{ type: EventType.DELETE, kv: { ...worker, modRevision: 8 } }] };
    await new Promise(() => {});
  }
  const watches = { prefix: (prefix: string) => Object.assign(batches(prefix), { sync }) };
  const access = { connection: {}, kv, watches, layout } as unknown as GroupAccess;
  const directory = await OwnerDirectory.open(access, {}, new AbortController().signal);
  const changed: string[] = [];
  directory.onChange((ids) => changed.push(...ids));
  expect(directory.lookup('c0')).toEqual({ name: 'a', address: 'a:80', token: 7 });
  leave();
  await new Promise((resolve) => setImmediate(resolve));
  expect([directory.lookup('c0'), changed]).toEqual([undefined, ['c0']]);
  sync.set('stale', new Error('lost'));
  expect(directory.sync.error?.message).toBe('the directory of "cells/.group/": lost');
  directory.close();
  expect(directory.sync.state).toBe('closed');
});
