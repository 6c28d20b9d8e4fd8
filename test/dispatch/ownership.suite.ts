// The ownership recipe on real processes of etcd and of Hexkeep.

import { expect, it } from 'vitest';
import { Client, type OwnedResource, op } from '../../src/client/index.js';
import { Cluster } from '../support/harness/cluster.js';
import { until } from '../support/harness/wait.js';

/** More than fit into one transaction, so that every kind of batch reaches its largest size. */
const CELLS = Array.from({ length: 300 }, (_, i) => `c${i}`);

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
