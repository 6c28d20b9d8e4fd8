// Write latency during a partition split. Simulated time makes it independent of machine load.

import { describe, expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { withLimits } from '../../../jepsen-lite/sim/tight-limits.js';
import { RoutingEdit } from '../../../proto/gen/routing.js';
import { PeerMethod } from '../../../src/multiraft/group-handle.js';

const WAIT_MS = 60_000;
const KEYS = 400;
const WRITERS = 6;

describe('while a partition is split', () => {
  it('no write fails, and none waits longer than moving one batch of keys takes', () =>
    withLimits({ movePageKeys: 20 }, async () => {
      const cluster = new SimCluster(1, 3, { partitions: 3 });
      const { world } = cluster;
      await cluster.startAll();
      const { kv } = cluster.client('client');
      const [first = ''] = cluster.names;
      const router = () => cluster.node(first)?.services.router;
      const keys: string[] = [];
      for (let i = 0; keys.length < KEYS; i++) {
        if (router()?.forKey(Buffer.from(`k${i}/x`)).id === 1) keys.push(`k${i}/x`);
      }
      await world.wait(Promise.all(keys.map((key) => kv.put(key, '0'))), WAIT_MS);
      let on = true;
      let longestMs = 0;
      const write = async (writer: number): Promise<number> => {
        let done = 0;
        for (let n = writer; on; n += 7) {
          const beganMs = world.nowMs;
          await kv.put(keys[n % KEYS] as string, String(n));
          longestMs = Math.max(longestMs, world.nowMs - beganMs);
          done++;
        }
        return done;
      };
      const writers = Promise.all(Array.from({ length: WRITERS }, (_, i) => write(i)));
      await world.advance(1_000);
      const body = RoutingEdit.encode({ slots: { from: 1, to: 3 } });
      await world.wait(Promise.resolve(router()?.system.callLeader(PeerMethod.routingChange, body)), WAIT_MS);
      const table = () => router()?.system.store.routing.table;
      await world.until('the keys have moved', WAIT_MS, () => table()?.pending === false);
      on = false;
      const done = await world.wait(writers, WAIT_MS);
      const found = await world.wait(kv.prefix('k'), WAIT_MS);
      cluster.closeClients();
      expect(found.kvs).toHaveLength(KEYS);
      expect(Math.min(...done)).toBeGreaterThan(20);
      expect(longestMs).toBeLessThan(100);
    }));
});
