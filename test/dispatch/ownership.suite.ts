// The ownership recipe on real processes of etcd and of Hexkeep.

import { join as joinPath } from 'node:path';
import { pathToFileURL } from 'node:url';
import { beforeAll, describe, expect, it } from 'vitest';
import { Client, type OwnedResource, op } from '../../src/client/index.js';
import { Cluster } from '../support/harness/cluster.js';
import { cachedBuild, hasRelease, RELEASE_0_1 } from '../support/harness/release.js';
import { until } from '../support/harness/wait.js';

/** More than fit into one transaction, so that every kind of batch reaches its largest size. */
const CELLS = Array.from({ length: 300 }, (_, i) => `c${i}`);
const BUILD_MS = 180_000;

it.each(['etcd', 'hexkeep'] as const)('balances, hands over, takes over and fences on %s', async (kind) => {
  await using cluster = await Cluster.start({ kind, size: 1 });
  const acquired: OwnedResource[] = [];
  const errors: unknown[] = [];
  const connect = (): Client => new Client({ endpoints: cluster.endpoints });
  const join = (client: Client, name: string, ttlSeconds: number) => {
    const options = { name, session: () => client.lease.session(ttlSeconds), onError: (e: unknown) => errors.push(e) };
    return client.ownership.group('cells').join(options, (cell) => acquired.push(cell));
  };
  using client = connect();
  using crashing = connect();
  const group = client.ownership.group('cells');
  const write = async (cell: OwnedResource): Promise<boolean> =>
    (await client.kv.txn().if(cell.guard()).do(op.put('data', cell.id)).commit()).succeeded;

  await group.add(CELLS);
  const a = await join(crashing, 'a', 4);
  await until('a owns every cell', () => a.owned.length === CELLS.length);
  const [b, c] = [await join(client, 'b', 30), await join(client, 'c', 30)];
  const counts = (): number[] => [a, b, c].map(({ owned }) => owned.length);
  const isShared = (): boolean => counts().reduce((x, y) => x + y) === CELLS.length && Math.min(...counts()) >= 98;
  await until('the shares are equal', isShared);

  // The coordinator crashes, and its standby reassigns the cells after the history has been compacted.
  const stale = acquired.findLast(({ id, held }) => held && a.owned.includes(id)) as OwnedResource;
  await client.kv.compact((await client.kv.put('other', '')).revision);
  crashing.close();
  await until('b and c have taken over', () => b.owned.length + c.owned.length === CELLS.length);
  const current = acquired.findLast(({ id }) => id === stale.id) as OwnedResource;
  expect([await write(stale), await write(current)]).toEqual([false, true]);
  expect((await group.ownerOf(stale.id))?.token).toBe(current.token);

  await b.leave();
  await group.remove(CELLS.slice(1));
  await until('c owns the last cell', () => c.owned.join() === CELLS[0]);
  await c.leave();
  expect([await group.workers(), await group.ownerOf('c0'), errors]).toEqual([[], undefined, []]);
});

describe.runIf(hasRelease(RELEASE_0_1))('workers of release 0.1.0', () => {
  let Released: typeof Client;
  beforeAll(async () => {
    const folder = await cachedBuild(RELEASE_0_1);
    ({ Client: Released } = await import(pathToFileURL(joinPath(folder, 'dist', 'src', 'client', 'index.js')).href));
  }, BUILD_MS);

  it.each(['etcd', 'hexkeep'] as const)('share a group under either coordinator on %s', async (kind) => {
    await using cluster = await Cluster.start({ kind, size: 1 });
    using client = new Client({ endpoints: cluster.endpoints });
    using released = new Released({ endpoints: cluster.endpoints });
    const errors: unknown[] = [];
    const options = ({ lease }: Client, name: string) => ({
      name,
      session: () => lease.session(30),
      onError: (error: unknown) => errors.push(error),
    });
    const group = client.ownership.group('cells');
    const joinOld = (name: string) => released.ownership.group('cells').join(options(released, name), () => {});
    const cells = CELLS.slice(0, 12).sort();
    await released.ownership.group('cells').add(cells);
    const first = await joinOld('first');
    const settings = { ...options(client, 'new'), address: 'new:80', restartDelayMs: 100, loadEveryMs: 100 };
    const current = await group.join(settings, (cell) => cell.reportLoad(5));
    const second = await joinOld('second');
    using directory = await group.directory();
    const workers = { first, new: current, second };
    const share = async (...counts: number[]): Promise<void> => {
      const isRouted = ([name, { owned }]: [string, { owned: string[] }], i: number): boolean =>
        owned.length === counts[i] && owned.every((id) => directory.lookup(id)?.name === name);
      await until(`the workers own ${counts}`, () => Object.entries(workers).every(isRouted));
      for (const id of cells) expect(directory.lookup(id)).toMatchObject((await group.ownerOf(id)) as object);
      expect((await group.status()).resources.map(({ owner }) => owner)).toEqual(
        cells.map((id) => directory.lookup(id)),
      );
    };

    await share(4, 4, 4);
    await first.leave();
    await share(0, 6, 6);
    await group.drain('second');
    await share(0, 12, 0);
    expect((await group.status()).workers).toMatchObject([{ isLegacy: false }, { isLegacy: true, state: 'draining' }]);
    // The coordinator of release 0.1.0 ignores the keys that it does not know.
    await current.leave();
    await share(0, 0, 12);
    await second.leave();
    expect(errors).toEqual([]);
  });
});
