import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { LimitEach, LimitsService } from '../../proto/gen/hexkeep.js';
import { KVService } from '../../proto/gen/rpc.js';
import { Client } from '../../src/client/index.js';
import { type EmbeddedCluster, startCluster } from '../../src/node/embedded.js';
import { Caller } from '../support/harness/rpc.js';

let cluster: EmbeddedCluster;
let callers: Caller[];

beforeAll(async () => {
  cluster = await startCluster({ nodes: 4, partitions: 2, replicationFactor: 3 });
  callers = cluster.endpoints.map((endpoint) => new Caller(endpoint));
}, 60_000);
afterAll(async () => {
  for (const caller of callers) caller.close();
  await cluster.close();
});

const key = Buffer.from('k');
const put = (caller: Caller | undefined): Promise<string> =>
  (caller as Caller).unary(KVService.put, { key }).then(
    () => 'ok',
    (error: Error) => error.message,
  );
const REFUSED = /^RESOURCE_EXHAUSTED: hexkeep: the limit "all" allows 1 requests a second: try again in \d+ ms$/;

describe('limits that change at run time', () => {
  it('a rate limit is enforced by each member separately until it is deleted', async () => {
    const [first, second, third] = callers;
    await first?.unary(LimitsService.set, { limit: { name: 'all', rate: 1, each: LimitEach.ADDRESS } });
    for (const caller of [second, third, first]) {
      // The member may learn of the limit slightly later. On a slow machine, only concurrent puts exceed the rate.
      const putTwice = (): Promise<string[]> => Promise.all([put(caller), put(caller)]);
      await expect.poll(putTwice, { timeout: 5_000 }).toContainEqual(expect.stringMatching(REFUSED));
    }
    await third?.unary(LimitsService.delete, { name: 'all' });
    for (const caller of callers) await expect.poll(() => put(caller), { timeout: 5_000 }).toBe('ok');
  }, 30_000);

  it('a quota counts the keys of all partitions, also on members without a replica', async () => {
    const [first] = callers;
    const prefix = Buffer.from('q');
    await first?.unary(LimitsService.set, { limit: { name: 'quota', prefix, keys: 10 } });
    let count = 0;
    const add = (caller: Caller | undefined): Promise<string> =>
      (caller as Caller).unary(KVService.put, { key: Buffer.from(`q${count++}`) }).then(
        () => 'ok',
        (error: Error) => error.message,
      );
    for (const caller of callers) {
      await expect.poll(() => add(caller), { timeout: 10_000, interval: 100 }).toMatch(/allows 10 keys/);
    }
    const { kvs } = (await first?.unary(KVService.range, { key: prefix, rangeEnd: Buffer.from('r') })) ?? { kvs: [] };
    expect(kvs.length).toBeGreaterThanOrEqual(10);
    // The quota is exceeded by keys that a member accepted before it learned of the limit or of other members' writes.
    expect(kvs.length).toBeLessThan(60);
    await first?.unary(LimitsService.delete, { name: 'quota' });
  }, 60_000);

  it('the client library waits and retries until the rate limit admits its requests', async () => {
    await callers[0]?.unary(LimitsService.set, { limit: { name: 'puts', verb: 'write', rate: 20, burst: 1 } });
    await using client = new Client({ endpoints: cluster.endpoints.slice(0, 1) });
    const startedMs = performance.now();
    await Promise.all(Array.from({ length: 21 }, (_, i) => client.kv.put('k', `${i}`)));
    expect(performance.now() - startedMs).toBeGreaterThan(950);
    await callers[0]?.unary(LimitsService.delete, { name: 'puts' });
  }, 30_000);
});
