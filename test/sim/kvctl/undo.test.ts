import { afterEach, describe, expect, it } from 'vitest';
import { applyPlan, keysAt } from '../../../cli/kvctl/commands/history/undo/apply.js';
import { makePlan } from '../../../cli/kvctl/commands/history/undo/plan.js';
import { snapshotKeys } from '../../../cli/kvctl/commands/history/undo/snapshot-keys.js';
import { Spool } from '../../../cli/kvctl/commands/history/undo/spool.js';
import type { Context } from '../../../cli/kvctl/context.js';
import { keyRange } from '../../../cli/kvctl/syntax/key-range.js';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { RegionsScene } from '../../../jepsen-lite/sim/regions-scene.js';
import { EventType, KeyValue } from '../../../proto/gen/kv.js';
import { SnapshotBlock, SnapshotHead } from '../../../proto/gen/snapshot.js';
import type { Client } from '../../../src/client/index.js';
import type { KeyRange } from '../../../src/lock-queue/candidate.js';

const progress = { update: (): void => {} };
let spool = new Spool();
afterEach(async () => {
  await spool.close();
  spool = new Spool();
});

describe('the steps of an undo', () => {
  it.each<[string, (client: Client) => Promise<unknown>]>([
    ['a new key', ({ kv }) => kv.put('p/9', 'other')],
    ['a put', ({ kv }) => kv.put('p/3', 'other')],
    ['a deletion', ({ kv }) => kv.delete('p/3')],
  ])('stop at %s after the last check, and say what was done', async (_, interfere) => {
    const cluster = new SimCluster(1, 1, { partitions: 2 });
    await cluster.startAll();
    const client = cluster.client('operator');
    const wait = <T>(promise: Promise<T>): Promise<T> => cluster.world.wait(promise, 10_000);
    const context: Pick<Context, 'ask'> = { ask: (method, request, kind) => wait(client.call(method, request, kind)) };
    const putAll = async (value: string): Promise<number> => {
      for (const key of ['p/1', 'p/2']) await wait(client.kv.put(key, value));
      return (await wait(client.kv.put('p/3', value))).revision;
    };
    const [to, previewed] = [await putAll('old'), await putAll('new')];
    const range = { key: Buffer.from('p/'), rangeEnd: Buffer.from('p0') };
    const plan = await makePlan({
      range,
      earlier: keysAt(context, range, to),
      present: keysAt(context, range, previewed),
      placed: [],
      writesMax: 2,
      restoresLeased: false,
      spool,
      isAlive: async () => false,
      onDifference: async () => {},
    });
    await wait(interfere(client));
    const { signal } = new AbortController();
    await expect(applyPlan(context, plan, previewed, { signal, progress, rerun: '' })).rejects.toThrow(
      /another client changed keys.*2 of 3 changes are confirmed.*before "p\/3"/,
    );
    const { kvs } = await wait(client.kv.prefix('p/'));
    expect(kvs.filter(({ value }) => `${value}` === 'old').map(({ key }) => `${key}`)).toEqual(['p/1', 'p/2']);
  });
});

it('divides an undo only where it puts placed keys', async () => {
  const scene = await RegionsScene.start(['eu']);
  const client = scene.client('eu');
  const { kv } = client;
  const context: Pick<Context, 'ask'> = {
    ask: (method, request, kind) => scene.wait(client.call(method, request, kind)),
  };
  const placed = ['c/b/', 'c/d/'];
  await scene.wait(client.placement.set(placed, { regions: ['eu'] }));
  const keys = ['c/a', 'c/b/1', 'c/b/2', 'c/b/3', 'c/c', 'c/d/1', 'c/e'];
  let to = 0;
  for (const key of keys) to = (await scene.wait(kv.put(key, 'good'))).revision;
  /** Deletes the keys, undoes that, and returns the keys of each step. */
  const undo = async (prefix: string, deleted: readonly string[], writesMax = 10): Promise<string[]> => {
    for (const key of deleted) await scene.wait(kv.delete(key));
    const previewed = (await scene.wait(kv.prefix(''))).header?.revision ?? 0;
    const range = keyRange(prefix, undefined, { prefix: true, fromKey: false }) as KeyRange;
    const plan = await makePlan({
      range,
      earlier: keysAt(context, range, to),
      present: keysAt(context, range, previewed),
      placed: placed.map((text) => Buffer.from(text)),
      writesMax,
      restoresLeased: false,
      spool,
      isAlive: async () => false,
      onDifference: async () => {},
    });
    await applyPlan(context, plan, previewed, { signal: new AbortController().signal, progress, rerun: '' });
    expect((await scene.wait(kv.prefix(''))).kvs.map(({ key }) => `${key}`)).toEqual(keys);
    const steps = await Promise.all(plan.steps.map((load) => load()));
    return steps.map(({ writes }) => writes.map(({ key }) => Buffer.from(key)).join(' '));
  };
  expect(await undo('c/', keys, 2)).toEqual(['c/a', 'c/b/1 c/b/2', 'c/b/3', 'c/c', 'c/d/1', 'c/e']);
  expect(await undo('', ['c/b/2', 'c/d/1'])).toEqual(['c/b/2', 'c/d/1']);
  expect(await undo('c/b/', ['c/b/1', 'c/b/3'])).toEqual(['c/b/1 c/b/3']);
  await scene.wait(kv.put('c/d/2', 'bad'));
  expect(await undo('c/', ['c/a', 'c/e'])).toEqual(['c/a c/d/2 c/e']);
  expect(scene.close()).toEqual([]);
});

describe('the keys of a snapshot', () => {
  const changes = ['p/b=1', 'p/a=2', 'q=3', 'p/c=4', 'p/b=5', 'p/c', 'p/a moved', 'p/a=8'];
  async function* blocks(): AsyncGenerator<SnapshotBlock, void, void> {
    yield { ...SnapshotBlock.empty(), head: { ...SnapshotHead.empty(), revision: 8, compactRevision: 2 } };
    for (const [i, change] of changes.entries()) {
      const [key = '', value = ''] = change.split(/[= ]/);
      const kv = { ...KeyValue.empty(), key: Buffer.from(key), value: Buffer.from(value), modRevision: i + 1 };
      const type = change.includes('=') ? EventType.PUT : EventType.DELETE;
      yield { ...SnapshotBlock.empty(), events: [{ type, kv, sub: 0, came: value === 'moved' ? i + 1 : 0 }] };
    }
  }
  const prefix = Buffer.from('p/');

  it.each([1, 500, 1e6])('are sorted and at the revision, with runs of %i bytes', async (runBytes) => {
    const found: string[] = [];
    const { keys } = await snapshotKeys({ blocks }, { prefix, revision: 7, runBytes }, spool, progress);
    for await (const { key, value } of keys) found.push(`${key}=${value}`);
    expect(found).toEqual(['p/a=2', 'p/b=5']);
  });

  it('are refused only if a missing partition may have changed them', async () => {
    const read = (after: number, ...prefixes: string[]) => {
      const missing = [{ partition: 2, after, prefixes: prefixes.map((one) => Buffer.from(one)) }];
      async function* partial(): AsyncGenerator<SnapshotBlock, void, void> {
        for await (const block of blocks()) yield { ...block, head: block.head && { ...block.head, missing } };
      }
      return snapshotKeys({ blocks: partial }, { prefix, revision: 7 }, spool, progress);
    };
    await expect(read(6, 'p/vienna/')).rejects.toThrow('lacks changes to partition 2 ("p/vienna/") after revision 6');
    await expect(read(0)).rejects.toThrow('lacks all keys of partition 2');
    expect((await read(7, 'p/')).revision).toBe(7);
    expect((await read(0, 'q/')).revision).toBe(7);
  });

  it.each([1, 9])('are not available at revision %i', async (revision) => {
    await expect(snapshotKeys({ blocks }, { prefix, revision }, spool, progress)).rejects.toThrow('revisions 2 to 8');
  });
});
