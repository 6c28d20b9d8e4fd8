import { describe, expect, it } from 'vitest';
import { ChangeBatch } from '../../../proto/gen/changes.js';
import { EventType, KeyValue } from '../../../proto/gen/kv.js';
import {
  type SnapshotBlock,
  type SnapshotChange,
  SnapshotHead,
  SnapshotLease,
  SnapshotRouting,
} from '../../../proto/gen/snapshot.js';
import { UserTable } from '../../../proto/gen/users.js';
import { ContentDigest } from '../restoring/content-digest.js';
import { type ReplayTarget, replay } from './replay.js';

const put = (modRevision: number, lease = 0n): SnapshotChange => ({
  type: EventType.PUT,
  kv: { ...KeyValue.empty(), key: Buffer.from(`k${modRevision}`), modRevision, lease },
  sub: 0,
  came: 0,
});
const lease = (ID: bigint, ttl = 5): SnapshotLease => ({ ...SnapshotLease.empty(), ID, ttl });

/** Has one put for each revision. Its time is `revision` seconds. */
const batch = (after: number, revision: number, rest: Partial<ChangeBatch> = {}): ChangeBatch => ({
  ...ChangeBatch.empty(),
  after,
  revision,
  timeMs: 1_000 * revision,
  events: Array.from({ length: revision - after }, (_, i) => put(after + 1 + i)),
  ...rest,
});

/** Replays onto a base at revision 3 with lease 1. */
async function run(log: readonly ChangeBatch[], target: ReplayTarget, secondLog = log) {
  const base = {
    async *blocks(): AsyncGenerator<SnapshotBlock, void, void> {
      yield { head: { ...SnapshotHead.empty(), revision: 3, timeMs: 3_000 }, leases: [], events: [] };
      yield { head: undefined, leases: [lease(1n)], events: [] };
      yield { head: undefined, leases: [], events: [put(2), put(3)] };
    },
  };
  let passes = 0;
  const batches = async function* () {
    yield* passes++ === 0 ? log : secondLog;
  };
  const source = replay(base, batches, target);
  const blocks: SnapshotBlock[] = [];
  for await (const block of source.blocks()) blocks.push(block);
  const digest = new ContentDigest();
  for (const block of blocks) digest.add(block);
  return {
    head: blocks[0]?.head,
    leases: blocks.flatMap(({ leases }) => leases.map(({ ID, ttl }) => `${ID}:${ttl}`)),
    revisions: blocks.flatMap(({ events }) => events.map(({ kv }) => kv?.modRevision)),
    digest: digest.value.toString('hex'),
  };
}

describe('replay', () => {
  it('stops at a revision inside a batch, and skips what the base or an earlier batch has', async () => {
    const { head, revisions } = await run([batch(1, 2), batch(2, 5), batch(4, 9)], { revision: 7 });
    expect([head?.revision, revisions]).toEqual([7, [2, 3, 4, 5, 6, 7]]);
  });

  it('has no write from after the target time', async () => {
    expect((await run([batch(3, 5), batch(5, 9)], { timeMs: 8_999 })).revisions).toEqual([2, 3, 4, 5]);
  });

  it('applies grants, ends and complete lists, and sorts leases by unsigned ID', async () => {
    const log = [
      batch(3, 4, { leases: [lease(-1n), lease(2n, 0.25)] }),
      batch(4, 6, { endedLeases: [1n] }),
      batch(6, 7, { leases: [lease(2n, 9)], hasAllLeases: true }),
    ];
    expect((await run(log, { revision: 5 })).leases).toEqual(['1:5', '2:0.25', '-1:5']);
    expect((await run(log, { revision: 6 })).leases).toEqual(['2:0.25', '-1:5']);
    expect((await run(log, 'latest')).leases).toEqual(['2:9']);
  });

  it('takes users and rules only from batches up to the target', async () => {
    const log = [
      batch(3, 5, {
        users: { ...UserTable.empty(), revision: 4 },
        routing: { ...SnapshotRouting.empty(), rules: ['a/ +1'] },
      }),
    ];
    expect((await run(log, { revision: 4 })).head).toMatchObject({ users: undefined, routing: undefined });
    expect((await run(log, 'latest')).head).toMatchObject({ users: { revision: 4 }, routing: { rules: ['a/ +1'] } });
  });

  it('keeps placement rules without routing rules, and drops them with the last one', async () => {
    const routing = {
      ...SnapshotRouting.empty(),
      placement: [{ prefixes: [Buffer.from('a/')], regions: ['eu'], leaderRegion: '', partition: 2 }],
    };
    const log = [batch(3, 4, { routing }), batch(4, 5, { routing: SnapshotRouting.empty() })];
    expect((await run(log, { revision: 4 })).head?.routing).toEqual(routing);
    expect((await run(log, 'latest')).head?.routing).toBeUndefined();
  });

  it('has a digest that depends on the contents but not on the batching', async () => {
    const { digest } = await run([batch(3, 9)], { revision: 6 });
    expect((await run([batch(3, 4), batch(4, 6)], 'latest')).digest).toBe(digest);
    expect((await run([batch(3, 6, { events: [put(6)] })], 'latest')).digest).not.toBe(digest);
    expect((await run([batch(3, 6, { leases: [lease(2n)] })], 'latest')).digest).not.toBe(digest);
  });

  it.each<[ChangeBatch[], ReplayTarget, string]>([
    [[batch(3, 4), batch(6, 8)], 'latest', 'revisions 5 to 6 are missing'],
    [[batch(3, 4)], { revision: 5 }, 'ends at revision 4'],
    [[batch(3, 4)], { timeMs: 4_001 }, 'ends at revision 4'],
    [[], { revision: 2 }, 'older than the base'],
    [[], { timeMs: 1 }, 'before the base'],
    [[batch(3, 5, { events: [put(5), put(4)] })], 'latest', 'not in revision order'],
  ])('rejects a target that the log cannot produce (%#)', async (log, target, message) => {
    await expect(run(log, target)).rejects.toThrow(message);
  });

  it('ignores a gap after the target', async () => {
    expect((await run([batch(3, 4), batch(6, 8)], { revision: 4 })).revisions).toEqual([2, 3, 4]);
  });

  it('fails if the log shrinks between the passes', async () => {
    await expect(run([batch(3, 5)], 'latest', [batch(3, 4)])).rejects.toThrow('changed while it was read');
  });
});
