// Multi-part responses to a member without a replica, across a leader change. The new leader has multi-part responses
// of its own in progress, and must never continue one request with the rest of another.

import { afterEach, beforeEach, expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { ReadRange } from '../../../proto/gen/remote.js';
import { ReadPart } from '../../../proto/gen/snapshot.js';
import { SnapshotReader } from '../../../src/backup/snapshot-file.js';
import { type Client, op } from '../../../src/client/index.js';
import { limits } from '../../../src/limits.js';
import { type GroupHandle, PeerMethod } from '../../../src/multiraft/group-handle.js';

const FOLDERS = ['a', 'b', 'c', 'd', 'e', 'f'];
const KEYS = 60;
const usual = { ...limits };

let cluster: SimCluster;
/** A prefix whose keys are all in one partition, of which member `far` has no replica. */
let folder: string;
let far: string;
let client: Client;

const groupAt = (name: string) => {
  const router = cluster.node(name)?.services.router;
  if (router === undefined) throw new Error(`${name} does not run`);
  return router.forKey(Buffer.from(`${folder}/`));
};

beforeEach(async () => {
  // With the default limits, only responses of megabytes would be split.
  Object.assign(limits, { remoteResponseBytesMax: 1_000, snapshotBlockRecords: 10 });
  cluster = new SimCluster(1, 4, { partitions: 4, replicationFactor: 3 });
  await cluster.startAll();
  await cluster.world.until('replicas are placed', 120_000, () => cluster.isPlaced, 100);
  const without = (): string | undefined => cluster.names.find((name) => !groupAt(name).isHere);
  for (folder of FOLDERS) if (without() !== undefined) break;
  far = without() as string;
  client = cluster.client('c', { endpoints: [`${far}:2379`] });
});

afterEach(() => {
  Object.assign(limits, usual);
  cluster.closeClients();
});

async function write(part: string, value: string): Promise<number> {
  const puts = Array.from({ length: KEYS }, (_, i) => op.put(`${folder}/${part}/${i}`, value));
  const done = client.kv.txn().do(...puts);
  return (await cluster.world.wait(done.commit(), 10_000)).header?.revision ?? 0;
}

/** Holds back the first continuation request of each of two responses. Returns the functions that release them. */
function holdTwo(method: PeerMethod, cursorOf: (body: Uint8Array) => number): (() => void)[] {
  const held: (() => void)[] = [];
  const group = groupAt(far) as { callLeader: GroupHandle['callLeader'] };
  const { callLeader } = group;
  group.callLeader = async (...asked) => {
    if (asked[0] === method && cursorOf(asked[1]) !== 0 && held.length < 2) {
      await new Promise<void>((go) => held.push(go));
    }
    return callLeader(...asked);
  };
  return held;
}

async function changeLeader(): Promise<void> {
  const { world, names } = cluster;
  const leader = names.find((name) => groupAt(name).leadership.isLeader) as string;
  const next = names.find((name) => name !== leader && name !== far) as string;
  const to = cluster.node(next)?.services.memberId ?? 0n;
  await world.wait(groupAt(leader).transferLeadership(to), 5_000);
}

it('a range returns only the requested keys', async () => {
  const { world } = cluster;
  for (const part of ['x', 'y']) await write(part, 'z'.repeat(50));
  const held = holdTwo(PeerMethod.readRange, (body) => ReadRange.decode(body).cursor);
  const first = client.kv.prefix(`${folder}/x/`);
  await world.until('the first one has begun', 5_000, () => held.length === 1);
  await changeLeader();
  const second = client.kv.prefix(`${folder}/y/`);
  await world.until('the second one has begun', 5_000, () => held.length === 2);
  for (const go of held) go();
  for (const [part, answer] of [['x', first] as const, ['y', second] as const]) {
    const { kvs } = await world.wait(answer, 10_000);
    const own = kvs.filter(({ key }) => Buffer.from(key).toString().startsWith(`${folder}/${part}/`));
    expect([kvs.length, own.length]).toEqual([KEYS, KEYS]);
  }
});

it('a backup holds a single revision, and continues on the member where it started', async () => {
  const { world } = cluster;
  const save = async () => {
    const values = new Set<string>();
    let revision = 0;
    for await (const { head, events } of new SnapshotReader('it', client.maintenance.snapshot()).blocks()) {
      revision = head?.revision ?? revision;
      for (const { kv } of events) values.add(Buffer.from(kv?.value ?? []).toString());
    }
    return { revision, values: [...values] };
  };
  const before = await write('x', 'before');
  const held = holdTwo(PeerMethod.readPart, (body) => ReadPart.decode(body).cursor);
  const first = save();
  await world.until('the first one has begun', 5_000, () => held.length === 1);
  await changeLeader();
  const after = await write('x', 'after');
  // After this compaction, a backup that restarted could no longer read its revision.
  await world.wait(client.kv.compact(after), 5_000);
  await world.advance(2_000);
  const second = save();
  await world.until('the second one has begun', 5_000, () => held.length === 2);
  for (const go of held) go();
  const [one, other] = [await world.wait(first, 20_000), await world.wait(second, 20_000)];
  expect([one.values, other.values]).toEqual([['before'], ['after']]);
  expect(one.revision).toBeGreaterThanOrEqual(before);
  expect(one.revision).toBeLessThan(after);
});
