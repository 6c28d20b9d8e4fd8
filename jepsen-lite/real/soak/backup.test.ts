// The comparison of a restore with the recorded state. No member runs: the client's reads are replaced.

import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { type KeyValue, Kv, Leases, Users } from '../../../src/client/index.js';
import { removeFolder, temporaryFolder } from '../../../test/support/harness/cleanup.js';
import { RealCluster } from '../cluster.js';
import { SoakBackup } from './backup.js';

const [key, value] = [Buffer.from('a'), Buffer.from('one')];
const A: KeyValue = { key, value, createRevision: 2, modRevision: 4, version: 3, lease: 7n };
const RECORDED = new Map([
  ['key a', `2 4 3 7 ${createHash('sha1').update(value).digest('base64')}`],
  ['lease 7', '60'],
]);

/** Verifies a restore that has `keys`, and the leases of `ttls`. */
async function verify(keys: readonly KeyValue[], ttls: Readonly<Record<string, number>>): Promise<void> {
  const folder = temporaryFolder('soak-backup');
  const listener = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  onTestFinished(() => {
    vi.restoreAllMocks();
    listener.close();
    removeFolder(folder);
  });
  await once(listener, 'listening');
  const network = { clientAddress: () => `127.0.0.1:${(listener.address() as AddressInfo).port}` };
  const cluster = { names: [], network, start: vi.fn(), close: vi.fn() };
  vi.spyOn(RealCluster, 'create').mockResolvedValue(cluster as unknown as RealCluster);
  vi.spyOn(Users.prototype, 'list').mockResolvedValue(['root']);
  vi.spyOn(Kv.prototype, 'scan').mockImplementation(async function* () {
    yield* keys;
  });
  vi.spyOn(Leases.prototype, 'list').mockResolvedValue(Object.keys(ttls).map(BigInt));
  vi.spyOn(Leases.prototype, 'timeToLive').mockImplementation(
    async (id) => ({ grantedTtlSeconds: ttls[`${id}`] }) as Awaited<ReturnType<Leases['timeToLive']>>,
  );
  await new SoakBackup(folder).verify({ revision: 4, state: RECORDED });
}

describe('the comparison of a restore', () => {
  it('accepts the recorded state', async () => {
    await expect(verify([A], { 7: 60 })).resolves.toBeUndefined();
  });

  it.each<[string, KeyValue[], Record<string, number>, RegExp]>([
    ['a missing key', [], { 7: 60 }, /key a is missing/],
    ['an extra key', [A, { ...A, key: Buffer.from('b') }], { 7: 60 }, /key b is 2 4 3 7 \S+, and was missing/],
    ['another value', [{ ...A, value: Buffer.from('two') }], { 7: 60 }, /key a is 2 4 3 7 /],
    ['a key without its lease', [{ ...A, lease: 0n }], { 7: 60 }, /key a is 2 4 3 0 /],
    ['a missing lease', [A], {}, /lease 7 is missing, and was 60/],
    ['an extra lease', [A], { 7: 60, 8: 5 }, /lease 8 is 5, and was missing/],
    ['another TTL', [A], { 7: 30 }, /lease 7 is 30, and was 60/],
  ])('finds %s', async (_, keys, ttls, message) => {
    await expect(verify(keys, ttls)).rejects.toThrow(message);
  });
});
