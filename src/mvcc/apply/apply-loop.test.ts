import { afterEach, expect, it } from 'vitest';
import { LeaseRevokeRequest, TxnRequest } from '../../../proto/gen/rpc.js';
import { FakeCluster } from '../../../test/support/fakes/group.js';
import { Replica } from '../../../test/support/fakes/replica.js';
import { limits } from '../../limits.js';
import { EntryType } from '../../raft/raft-types.js';
import { encodeCommand, encodeGrant } from '../format/command.js';
import { CommandKind } from '../state-machine-types.js';

const usual = { ...limits };
afterEach(() => void Object.assign(limits, usual));

it.each([{ massDeletionKeys: 5 }, { massDeletionBytes: 5_000 }])(
  'spreads many small deletions over event-loop ticks once they exceed %o',
  async (limit) => {
    const { scheduler, leader } = new FakeCluster();
    const replica = await Replica.on(undefined, false, { timers: leader.host.runtime.timers });
    const { store } = replica;
    const ids = [1n, 2n, 3n, 4n, 5n, 6n];
    for (const lease of ids) {
      await replica.run(CommandKind.leaseGrantExact, encodeGrant({ ID: lease, TTL: 60 }));
      const puts = [1, 2, 3].map((i) => ({ key: Buffer.from(`${lease}/${i}`), value: Buffer.alloc(1_000), lease }));
      await replica.run(CommandKind.txn, TxnRequest.encode({ success: puts.map((requestPut) => ({ requestPut })) }));
    }
    Object.assign(limits, limit);
    const entries = ids.map((ID, i) => ({
      index: store.appliedIndex + 1 + i,
      term: 1,
      type: EntryType.normal,
      data: encodeCommand(CommandKind.leaseRevoke, 2n, i, LeaseRevokeRequest.encode({ ID })),
    }));
    const applied = store.apply(entries);
    expect(store.keyCount).toBe(12);
    await scheduler.settle();
    await applied;
    expect(store.keyCount).toBe(0);
  },
);
