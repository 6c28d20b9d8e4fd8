import { expect, it } from 'vitest';
import { RangeRequest, RangeResponse } from '../../proto/gen/rpc.js';
import { errors } from '../errors.js';
import { readAt } from './read-retries.js';
import type { ReadSnapshot } from './read-snapshots.js';

/** Snapshots have the revisions 1, 2, 3 and so on. `named` gives the revision that the read requests on each. */
async function revisionRead(compactRevision: number, named: (now: number) => number): Promise<number> {
  let revision = 0;
  const range: ReadSnapshot['range'] = async (request) => {
    if ((request.revision || revision) < compactRevision) throw errors.compacted();
    return RangeResponse.empty();
  };
  const read = (now: ReadSnapshot) => now.range({ ...RangeRequest.empty(), revision: named(now.revision) });
  return (await readAt(() => ({ revision: ++revision, range }), read)).revision;
}

it('a read of the current revision never fails as compacted', async () => {
  expect(await revisionRead(10, () => 0)).toBe(10);
  await expect(revisionRead(Number.POSITIVE_INFINITY, () => 0)).rejects.toThrow(errors.timeout().message);
});

it('a read of a compacted revision fails', async () => {
  await expect(revisionRead(10, () => 1)).rejects.toThrow(errors.compacted().message);
});

it('a transaction succeeds if only the branch that it took before the compaction names a compacted revision', async () => {
  expect(await revisionRead(10, (now) => (now === 5 ? 1 : 0))).toBe(10);
});
