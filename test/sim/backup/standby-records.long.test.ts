// Idempotency records across a promotion (G5). The search world `recoveries` adds load, crashes and logins.

import { expect, it } from 'vitest';
import { SwitchoverStep } from '../../../proto/gen/standby.js';
import { type Client, op } from '../../../src/client/index.js';
import type { NodeConfig } from '../../../src/config.js';
import { limits } from '../../../src/limits.js';
import { AUTO, STANDBYS, StandbyScene } from './standby-scene.js';

const SWITCHOVER = { switchover: true, quietMs: 0 };
const KEYS = ['a/fare', 'b/fare', 'c/fare', 'd/fare'];

async function following(sourceConfig?: Partial<NodeConfig>): Promise<StandbyScene> {
  const scene = new StandbyScene(1, AUTO, sourceConfig);
  await scene.source.startAll();
  await scene.startAll();
  await scene.reaches(await scene.put('first'));
  return scene;
}

const charge = ({ kv }: Client, idempotencyKey: string, keys = KEYS) =>
  kv
    .txn()
    .do(...keys.map((key) => op.add(key, 12)))
    .commit({ idempotencyKey });

/** Writes of every kind, within one partition and across several. Resolves to their responses, without the headers. */
async function writeAll(client: Client): Promise<unknown[]> {
  const { kv } = client;
  const puts = kv.txn().do(...KEYS.map((key) => op.put(`old${key}`, '')));
  return [
    await charge(client, 'all'),
    await charge(client, 'one', ['a/fare']),
    await puts.commit({ idempotencyKey: 'puts' }),
    await kv.put('b/fare', '5', { idempotencyKey: 'put', prevKv: true }),
    await kv.deletePrefix('old', { idempotencyKey: 'deletion' }),
  ].map((response) => ({ ...response, header: undefined }));
}

it.each([
  ['a switchover', SWITCHOVER, { partitions: 3, replicationFactor: 1 }],
  ['a promotion with a fence', { fenceSource: true }, { partitions: 1 }],
  ['a promotion of a quiet source', {}, undefined],
])('returns the first responses to retries after %s and a restart', async (_, request, sourceConfig) => {
  const scene = await following(sourceConfig);
  const responses = await scene.wait(writeAll(scene.writer));
  const keys = await scene.keysAt(scene.writer);
  expect((await scene.promote(request)).warning).toBe('');
  scene.crash(...STANDBYS);
  await scene.startAll();
  expect(await scene.wait(writeAll(scene.reader))).toEqual(responses);
  expect(await scene.keysAt(scene.reader)).toEqual(keys);
  expect(scene.failures).toEqual([]);
});

it('copies several pages before it stops the source, and only the newer records afterwards', async () => {
  const scene = await following();
  const value = Buffer.alloc(limits.idempotencyPageBytes / 2);
  const putAll = async ({ kv }: Client): Promise<void> => {
    for (let i = 0; i < 6; i++) await kv.put('large', value, { idempotencyKey: `put ${i}`, prevKv: true });
  };
  await scene.wait(putAll(scene.writer));
  await scene.reaches(await scene.put('last'));
  const events: (number | 'fence')[] = [];
  scene.wrapControl = (control) => ({
    ...control,
    async exchange(request, signal) {
      if (request.step === SwitchoverStep.PAUSE) {
        await charge(scene.writer, 'late');
        events.push('fence');
      }
      return control.exchange?.(request, signal);
    },
    async records(...args) {
      const pages = await control.records?.(...args);
      events.push(pages?.flatMap(({ records }) => records).length ?? 0);
      return pages;
    },
  });
  const { revision } = await scene.promote(SWITCHOVER);
  expect(events).toEqual([3, 2, 2, 'fence', 1]);
  await scene.wait(putAll(scene.reader).then(() => charge(scene.reader, 'late')));
  expect((await scene.status()).revision).toBe(revision);
});

it('executes the retry of a write that a forced promotion has lost after a failed switchover', async () => {
  const scene = await following();
  scene.wrapControl = (control) => ({
    ...control,
    async records(...args) {
      await charge(scene.writer, 'lost');
      const pages = await control.records?.(...args);
      for (const name of scene.source.names) scene.source.crash(name);
      return pages;
    },
  });
  await expect(scene.promote({ ...SWITCHOVER, timeoutMs: 2_000 })).rejects.toThrow(/not switched over/);
  await scene.promote({ force: true });
  expect(await scene.wait(scene.reader.kv.getText('a/fare'))).toBeUndefined();
  await scene.wait(charge(scene.reader, 'lost'));
  expect(await scene.wait(scene.reader.kv.getText('a/fare'))).toBe('12');
});

it('promotes beside a source that serves no records, and warns that they are missing', async () => {
  const scene = await following();
  scene.wrapControl = (control) => ({ ...control, records: async () => undefined, exchange: async () => undefined });
  expect((await scene.promote({ fenceSource: true })).warning).toMatch(/idempotency records.*applied again/);
});
