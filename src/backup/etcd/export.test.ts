import { describe, expect, it } from 'vitest';
import { EventType, KeyValue } from '../../../proto/gen/kv.js';
import { type SnapshotChange, SnapshotHead, type SnapshotLease, SnapshotRouting } from '../../../proto/gen/snapshot.js';
import { User, UserTable } from '../../../proto/gen/users.js';
import { PageFlag, SHA256_BYTES } from './bolt-format.js';
import { BoltWriter } from './bolt-writer.js';
import { LOCKOUT } from './export-losses.js';
import { exportBlocks, historyOf, importBytes } from './fixture.js';
import { Bucket, encodeRevision, HEAD_KEY, plainLease } from './schema.js';

function put(key: string, modRevision: number, more: Partial<KeyValue> = {}, came = 0): SnapshotChange {
  const kv = { ...KeyValue.empty(), key: Buffer.from(key), createRevision: 2, modRevision, version: 1, ...more };
  return { type: EventType.PUT, kv, sub: 0, came };
}

const del = (key: string, modRevision: number, came = 0): SnapshotChange => ({
  ...put(key, modRevision, { createRevision: 0, version: 0 }, came),
  type: EventType.DELETE,
});

async function roundTrip(given: Partial<SnapshotHead>, events: SnapshotChange[], leases: SnapshotLease[] = []) {
  const head = { ...SnapshotHead.empty(), compactRevision: -1, ...given };
  const { file, summary } = await exportBlocks([
    { head, leases: [], events: [] },
    { head: undefined, leases, events: [] },
    ...events.map((event) => ({ head: undefined, leases: [], events: [event] })),
  ]);
  return { file, summary, head, blocks: await importBytes(file) };
}

/** Imports a database with these entries, which must be sorted within each bucket. */
function importEntries(entries: readonly (readonly [string, Uint8Array, Uint8Array])[]) {
  const db = new BoltWriter(Object.values(Bucket));
  for (const entry of entries) db.put(...entry);
  return importBytes(Buffer.concat([db.finish(), db.take()]), true);
}

describe('an export', () => {
  it.each([0, 1, 4, 5, 197, 198, 199, 200, 201, 1_000])(
    'keeps %i changes, and no branch has a single child',
    async (n) => {
      const events = Array.from({ length: n }, (_, i) =>
        put(`k${i}`, 2 * i + 2, { value: Buffer.alloc(1_500 + i, 1) }),
      );
      const { file, summary, head, blocks } = await roundTrip({ revision: 2 * n + 5 }, events);
      expect(blocks[0]?.head).toEqual(head);
      const encoded = (changes: SnapshotChange[]) => Buffer.concat(changes.map(({ kv }) => KeyValue.encode(kv ?? {})));
      expect(encoded(blocks.flatMap((block) => block.events)).equals(encoded(events))).toBe(true);
      expect(summary).toMatchObject({ changes: n, bytes: file.length, losses: [] });
      for (let at = 0; at < file.length - SHA256_BYTES; at += 4096 * (1 + file.readUInt32LE(at + 12))) {
        if (file.readUInt16LE(at + 8) === PageFlag.branch) expect(file.readUInt16LE(at + 10)).toBeGreaterThan(1);
      }
    },
  );

  it('drops moves between partitions, and compacted versions that were not removed yet', async () => {
    const { blocks } = await roundTrip({ revision: 30, compactRevision: 20, removedRevision: 3 }, [
      put('old', 2),
      put('stale', 4),
      put('twice', 5),
      put('late', 6),
      put('old', 7),
      put('gone', 8),
      del('gone', 9),
      del('stale', 10, 10),
      put('arrived', 2, {}, 10),
      del('twice', 11, 11),
      put('twice', 5, {}, 11),
      del('last', 20),
      del('late', 25, 25),
      put('late', 6, {}, 25),
      put('old', 26),
    ]);
    expect(historyOf(blocks)).toEqual([
      'put late@6',
      'put old@7',
      'put arrived@2',
      'put twice@5',
      'del last@20',
      'put old@26',
    ]);
    expect(blocks.at(-1)?.events.map(({ came }) => came)).toEqual([0, 0, 10, 11, 0, 0]);
  });

  it('keeps a reloaded key, which is stored below its mod revision', async () => {
    const given = { revision: 30, compactRevision: 30, removedRevision: 30 };
    const { blocks } = await roundTrip(given, [put('a', 25, {}, 4), put('b', 3, {}, 6)]);
    expect(historyOf(blocks)).toEqual(['put a@25', 'put b@3']);
    expect(blocks.at(-1)?.events.map(({ came }) => came)).toEqual([4, 6]);
  });

  it('marks abandoned revisions as compacted for etcd, and keeps the older history for Hexkeep', async () => {
    const given = { revision: 101, abandoned: [{ after: 3, until: 100 }] };
    const { file, summary, head, blocks } = await roundTrip(given, [put('a', 2), put('a', 3), put('a', 101)]);
    expect(blocks[0]?.head).toEqual(head);
    expect(historyOf(blocks)).toEqual(['put a@2', 'put a@3', 'put a@101']);
    for (const name of ['finishedCompactRev', 'scheduledCompactRev'])
      expect(file.includes(Buffer.concat([Buffer.from(name), encodeRevision(100)]))).toBe(true);
    expect(summary.losses).toEqual([expect.stringContaining('at revision 100, as compacted')]);
  });

  it('says what etcd loses, and keeps it for Hexkeep', async () => {
    const root = { ...User.empty(), name: 'root', password: 'scrypt:hash', roles: ['root'] };
    const users = { ...UserTable.empty(), revision: 4, enabled: true, users: [root] };
    const limits = { revision: 1, limits: [{ name: 'tenant', limit: Buffer.of(1) }] };
    const owned = { ...plainLease(7n, 2), ttlMs: 1_500, owner: 'root', ownerRevision: 2 };
    const events = [put('a', 2, { lease: 5n }), del('a', 3), put('b', 4, { lease: 9n })];
    const placement = [{ prefixes: [Buffer.from('vienna/')], regions: ['eu'], leaderRegion: '', partition: 2 }];
    const given = {
      revision: 4,
      users,
      limits,
      routing: { ...SnapshotRouting.empty(), rules: ['cells/ +1'], placement },
    };
    const { summary, head, blocks } = await roundTrip(given, events, [owned]);
    expect(blocks[0]?.head).toEqual(head);
    expect(blocks[1]?.leases).toEqual([owned, { ...plainLease(9n, 1), ending: true }]);
    expect(summary.losses).toEqual([
      LOCKOUT,
      ...[
        /scrypt.*"root"/,
        /limits: "tenant"/,
        /rules: "cells\/ \+1"/,
        /placement rules.*"vienna\/"/,
        /rounded up.*1 lease/,
        /granted.*1 lease/,
        /revocation.*1 lease/,
      ].map((text) => expect.stringMatching(text)),
    ]);
  });
});

describe('an import', () => {
  it("ignores Hexkeep's records once etcd has run on the file", async () => {
    const own = [Bucket.hexkeep, HEAD_KEY, SnapshotHead.encode({ routing: { rules: ['a/ +1'] } })] as const;
    expect((await importEntries([own]))[0]?.head?.routing).toBeDefined();
    const version = [Bucket.cluster, Buffer.from('clusterVersion'), Buffer.from('3.4.0')] as const;
    expect((await importEntries([own, version]))[0]?.head?.routing).toBeUndefined();
  });

  it('keeps a key whose lease is missing, and the revision of an empty entry', async () => {
    const blocks = await importEntries([
      [Bucket.key, encodeRevision(2), KeyValue.encode(put('a', 2, { lease: 5n }).kv ?? {})],
      [Bucket.key, encodeRevision(3), KeyValue.encode(put('a', 3, { lease: 5n }).kv ?? {})],
      [Bucket.key, encodeRevision(1_000), Buffer.alloc(0)],
    ]);
    expect(blocks[0]?.head?.revision).toBe(1_000);
    expect(blocks[1]?.events.map(({ kv }) => kv?.lease)).toEqual([5n, 0n]);
  });

  it('reads storage version 3.7, and rejects 3.8', async () => {
    const read = (version: string) =>
      importEntries([[Bucket.meta, Buffer.from('storageVersion'), Buffer.from(version)]]);
    expect(await read('3.7.0')).toHaveLength(1);
    await expect(read('3.8.0')).rejects.toThrow('storage version 3.8.0');
  });
});
