// A promotion's quiet period covers the leases and keys of all the standby's partitions.

import { expect, it } from 'vitest';
import { PartitionsService } from '../../../proto/gen/hexkeep.js';
import type { Node } from '../../../src/node/node.js';
import { operatorOf, promote, withStandby } from './two-sites.js';

it('takes no expiry for a write', () =>
  withStandby(
    async (scene, source, standby) => {
      const { kv, lease } = operatorOf(source);
      const { id } = await lease.grant(3);
      for (let i = 0; i < 9; i++) await kv.put(`${i}/`, '', { lease: id });
      await scene.sleep(500);
      expect(await promote(standby, { quietMs: 4_000 })).toMatchObject({ epoch: 1 });
    },
    { partitions: 3 },
  ));

it('finds a renewed lease whose home is not the first partition', () =>
  withStandby(
    async (scene, source, standby) => {
      const client = operatorOf(source);
      const { router } = (source.node('n1') as Node).services;
      await client.call(PartitionsService.split, { from: 1, to: 2 }, 'once');
      await scene.until(() => router.routes.view.table.leaseRanges.some(({ active }) => active));
      await scene.startStandby(standby, source);
      for (;;) {
        const session = await client.lease.session(3);
        if (router.forLease(session.lease).id === 2) break;
        await session.close();
      }
      await scene.sleep(500);
      await expect(promote(standby, { quietMs: 5_000 })).rejects.toThrow('still renews');
    },
    { partitions: 0, grows: true },
  ));
