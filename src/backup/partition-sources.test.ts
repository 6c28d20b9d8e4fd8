// The snapshot data of a partition without a local replica must arrive complete, whatever happens to the partition's
// leader during the transfer.

import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { SimNetwork } from '../../jepsen-lite/runtime/sim-network.js';
import { SimNode } from '../../jepsen-lite/runtime/sim-node.js';
import { SimWorld } from '../../jepsen-lite/runtime/sim-world.js';
import { CompactionRequest, PutRequest } from '../../proto/gen/rpc.js';
import { ReadPart, type SnapshotBlock } from '../../proto/gen/snapshot.js';
import { MemoryState } from '../../test/support/fakes/memory-state.js';
import { config } from '../../test/support/fakes/node.js';
import { errors } from '../errors.js';
import type { NodeServices } from '../kv/node-services.js';
import { limits } from '../limits.js';
import type { GroupHandle, LeaderHandler } from '../multiraft/group-handle.js';
import { PartServer } from '../multiraft/remote/read-server.js';
import { encodeCommand } from '../mvcc/format/command.js';
import { type MvccStore, openMvcc } from '../mvcc/state-machine.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { EntryType } from '../raft/raft-types.js';
import type { Runtime } from '../runtime/ports.js';
import { partsOf } from './partition-sources.js';

/** Records per block. */
const RECORDS = 5;
const CHANGES = 3 * RECORDS;
const REVISION = CHANGES;

const usual = { ...limits };
let world: SimWorld;
let machine: SimNode;
let runtime: Runtime;
/** The replicas; the first is the leader. */
let leaders: { readonly store: MvccStore; readonly handler: LeaderHandler }[];
/** Runs before each request of the fetching node. */
let before: (call: number, isFirst: boolean) => void;
let calls: number;

async function replica(): Promise<{ store: MvccStore; handler: LeaderHandler }> {
  const store = await openMvcc({ self: 1n, state: new MemoryState(), quotaBytes: 1e9 });
  for (let i = 1; i <= CHANGES; i++)
    await apply(store, CommandKind.put, PutRequest.encode({ key: Buffer.from(`k${i}`) }));
  let handler: LeaderHandler | undefined;
  const group = {
    store,
    isHere: true,
    setLeaderHandler: (_: number, fn: LeaderHandler): void => {
      handler = fn;
    },
  };
  new PartServer({ group: group as unknown as GroupHandle, self: 1n, runtime, reach: async () => {} });
  return { store, handler: handler as LeaderHandler };
}

async function apply(store: MvccStore, kind: CommandKind, payload: Uint8Array): Promise<void> {
  const index = store.appliedIndex + 1;
  await store.apply([{ term: 1, index, type: EntryType.normal, data: encodeCommand(kind, 9n, index, payload) }]);
}

/** A fake group without a local replica. */
const group = {
  id: 1,
  isHere: false,
  leadership: { isLeader: false },
  async callLeader(_: number, body: Uint8Array): Promise<Uint8Array> {
    before(++calls, ReadPart.decode(body).cursor === 0);
    try {
      return await (leaders[0] as (typeof leaders)[number]).handler(body);
    } catch (error) {
      // The real leader client reports this error for requests that must not be retried.
      throw (error as Error).message === errors.leaderChanged().message ? errors.timeoutConnectionLost() : error;
    }
  },
};

beforeEach(async () => {
  world = new SimWorld(1);
  machine = new SimNode('n', world, new SimNetwork(world));
  runtime = machine.runtime();
  Object.assign(limits, { snapshotBlockRecords: RECORDS, snapshotPartAheadBytes: 1 });
  leaders = [await replica(), await replica()];
  before = () => {};
  calls = 0;
});

afterAll(() => {
  Object.assign(limits, usual);
});

function newServices(): NodeServices {
  const system = { store: { placement: { regions: new Map() } } };
  return { router: { groups: [group], system }, revisions: {}, runtime, config } as unknown as NodeServices;
}

async function read(takeMs = 0, services = newServices()): Promise<SnapshotBlock[]> {
  const blocks: SnapshotBlock[] = [];
  for await (const block of partsOf(services)(1, REVISION)) {
    blocks.push(block);
    if (takeMs > 0) await new Promise<void>((resolve) => void world.after(takeMs, resolve));
  }
  return blocks;
}

const wait = <T>(promise: Promise<T>): Promise<T> => world.wait(promise, 3_600_000);
const keysOf = (blocks: readonly SnapshotBlock[]): string[] =>
  blocks.flatMap(({ events }) => events.map(({ kv }) => String(kv?.key)));
const ALL = Array.from({ length: REVISION - 1 }, (_, i) => `k${i + 1}`);

describe('a snapshot part from another node', () => {
  it('has the contents of the leader', async () => {
    const blocks = await wait(read());
    expect(blocks[0]?.head?.revision).toBe(REVISION);
    expect(keysOf(blocks)).toEqual(ALL);
  });

  it('waits for a slow caller without using the disk, unaffected by later compactions', async () => {
    const reading = read(limits.requestTimeoutMs * 10);
    await world.advance(limits.requestTimeoutMs);
    expect(await runtime.disk.exists(config.dataDir)).toBe(false);
    for (const { store } of leaders)
      await apply(store, CommandKind.compact, CompactionRequest.encode({ revision: REVISION + 1 }));
    expect(keysOf(await wait(reading))).toEqual(ALL);
  });

  it('is complete for each of several snapshots that overlap', async () => {
    const services = newServices();
    const parts = await wait(Promise.all([0, 1_000, 10].map((takeMs) => read(takeMs, services))));
    expect(parts.map(keysOf)).toEqual([ALL, ALL, ALL]);
  });

  it('continues with the next leader if the leader is lost during the transfer', async () => {
    let begun = 0;
    before = (call, isFirst) => {
      if (isFirst) begun++;
      // The new leader does not know this cursor.
      if (call === 3) leaders.reverse();
      if (call === 6) throw errors.timeoutConnectionLost();
    };
    expect(keysOf(await wait(read()))).toEqual(ALL);
    expect(begun).toBe(3);
  });

  it.each([
    [3, ALL],
    [12, 'etcdserver: request timed out, possibly due to connection lost'],
  ])('continues only above the compaction of the next leader, at revision %i', async (revision, expected) => {
    await apply(leaders[1]!.store, CommandKind.compact, CompactionRequest.encode({ revision }));
    before = (call) => void (call === 3 && leaders.reverse());
    expect(await wait(read()).then(keysOf, (error: Error) => error.message)).toEqual(expected);
  });

  it('fails if the revision is compacted or there is no leader for a long time', async () => {
    before = () => {
      throw errors.timeout();
    };
    await expect(wait(read())).rejects.toThrow('request timed out');
    before = () => {};
    await apply(leaders[0]!.store, CommandKind.compact, CompactionRequest.encode({ revision: REVISION + 1 }));
    await expect(wait(read())).rejects.toThrow('compacted');
    before = () => {
      throw errors.timeoutConnectionLost();
    };
    await expect(wait(read())).rejects.toThrow('connection lost');
  });

  it('is closed at the leader if the rest is never requested', async () => {
    const { handler, store } = leaders[0]!;
    let views = 0;
    const frozen = store.frozen.bind(store);
    store.frozen = async () => {
      const view = await frozen();
      views++;
      return { ...view, close: async () => void views-- };
    };
    await handler(ReadPart.encode({ revision: REVISION }));
    expect(views).toBe(1);
    await world.advance(limits.requestTimeoutMs + 1);
    expect(views).toBe(0);
    for (let i = 0; i < limits.remoteCursorsMax; i++) await handler(ReadPart.encode({ revision: REVISION }));
    await expect(handler(ReadPart.encode({ revision: REVISION }))).rejects.toThrow('too many requests');
  });
});
