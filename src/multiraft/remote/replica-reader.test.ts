import { describe, expect, it } from 'vitest';
import { RangeRequest, RangeResponse } from '../../../proto/gen/rpc.js';
import type { GroupHandle } from '../group-handle.js';
import { readNow } from './replica-reader.js';

const ALL = RangeRequest.decode(RangeRequest.encode({ key: Buffer.from('\0'), rangeEnd: Buffer.from('\0') }));

describe('a read of the current state', () => {
  it('reports the revision that it read, not one written during the read', async () => {
    const store = {
      revision: 5,
      rangeFast: () => undefined,
      range: async () => {
        await Promise.resolve();
        store.revision = 9;
        return { ...RangeResponse.empty(), header: { clusterId: 0n, memberId: 0n, revision: 5, raftTerm: 0n } };
      },
    };
    const { revision } = await readNow({ store } as unknown as GroupHandle, ALL, 4);
    expect(revision).toBe(5);
  });
});
