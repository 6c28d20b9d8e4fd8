import { expect, it } from 'vitest';
import { RangeRequest } from '../../proto/gen/rpc.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import type { Routes } from '../placement/routing/router-types.js';
import { acknowledgedWritesOf } from './acknowledged-writes.js';
import { CatchUp } from './catch-up.js';
import type { NodeServices } from './node-services.js';
import type { ReadRequest } from './read-request.js';

const WRITTEN = 8;

/** A replica whose ReadIndex round closes the revision of the write. */
function replicaAt(revision: number): GroupHandle {
  const closed = { revision };
  const readIndex = async (): Promise<number> => {
    closed.revision = WRITTEN;
    return WRITTEN;
  };
  return { isHere: true, closed, readIndex } as unknown as GroupHandle;
}

it.each([
  ['before', 20, WRITTEN],
  ['after', 9, 5],
])(
  'a snapshot from %s the end of a key move decides whether the former holder catches up',
  async (_, pastUntil, closed) => {
    const [formerHolder, owner] = [replicaAt(5), replicaAt(10)];
    const services = {
      config: { electionMs: 1_000 },
      revisions: { isSinglePartition: false, learn() {} },
      router: { groups: [] },
      runtime: { clock: { monotonicMs: () => 0 } },
    } as unknown as NodeServices;
    const key = Buffer.from('moved');
    acknowledgedWritesOf(services).add([owner], WRITTEN, key);
    const routes = { view: { pastUntil }, holdersSince: () => [formerHolder, owner] } as unknown as Routes;
    const read = { ranges: [{ ...RangeRequest.empty(), key }] } as unknown as ReadRequest;
    await new CatchUp(services).before(read, routes, [owner]);
    expect(formerHolder.closed.revision).toBe(closed);
  },
);
