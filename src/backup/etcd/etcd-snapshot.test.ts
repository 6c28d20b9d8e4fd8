import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { ConfigError, CorruptionError } from '../../errors.js';
import { historyOf, importBytes as read } from './fixture.js';

/**
 * Saved by etcd 3.4.23 after: put a 1, put a 2, put gone x, del gone, put big (6,000 bytes), compact 6, put a 3, put
 * leased with a lease of 600 s, del big, users root and app, role reader, auth enable.
 */
const FILE = gunzipSync(readFileSync(new URL('../../../test/formats/etcd-3.4.db.gz', import.meta.url)));
const DATABASE = FILE.subarray(0, -32);

describe('a snapshot of etcd', () => {
  it('yields its history, leases and users', async () => {
    const blocks = await read(FILE);
    const head = blocks[0]?.head;
    expect(head).toMatchObject({ revision: 9, compactRevision: 6, users: { enabled: true } });
    expect(head?.users?.users).toMatchObject([
      { name: 'app', roles: ['reader'], password: expect.stringMatching(/^\$2a\$/) },
      { name: 'root', roles: ['root'] },
    ]);
    expect(historyOf(blocks)).toEqual(['put a@3', 'put big@6', 'put a@7', 'put leased@8', 'del big@9']);
    const lease = blocks.at(-1)?.events[3]?.kv?.lease;
    expect(blocks.flatMap(({ leases }) => leases)).toMatchObject([{ ID: lease, ttl: 600 }]);
  });

  it('completes a compaction that was in progress', async () => {
    const copy = Buffer.from(DATABASE);
    const name = 'scheduledCompactRev';
    for (let at = copy.indexOf(name); at >= 0; at = copy.indexOf(name, at + 1)) copy[at + name.length + 7] = 8;
    const blocks = await read(copy, true);
    expect(blocks[0]?.head).toMatchObject({ compactRevision: 8, removedRevision: 8 });
    expect(historyOf(blocks)).toEqual(['put big@6', 'put a@7', 'put leased@8', 'del big@9']);
  });

  it('needs --skip-hash-check only without a checksum, and never accepts a wrong one', async () => {
    await expect(read(DATABASE)).rejects.toThrow('snapshot missing hash');
    expect(await read(DATABASE, true)).toEqual(await read(FILE));
    const wrong = Buffer.concat([DATABASE, createHash('sha256').digest()]);
    await expect(read(wrong, true)).rejects.toThrow('checksum does not match');
  });

  it('is rejected if it is truncated', async () => {
    for (let size = 0; size < DATABASE.length; size += 1000) {
      await expect(read(DATABASE.subarray(0, size), true)).rejects.toThrow(CorruptionError);
    }
  });

  it('is read or rejected with a clear error, whichever byte at the start of a page is damaged', async () => {
    let rejected = 0;
    for (let page = 0; page < DATABASE.length; page += 4096) {
      for (let at = page; at < page + 160; at++) {
        const copy = Buffer.from(DATABASE);
        copy[at] = (copy[at] as number) ^ (1 << (at % 8));
        await read(copy, true).catch((error) => {
          if (!(error instanceof CorruptionError || error instanceof ConfigError)) throw error;
          rejected++;
        });
      }
    }
    expect(rejected).toBeGreaterThan(200);
  });
});
