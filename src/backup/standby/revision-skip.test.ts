import { expect, it } from 'vitest';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import { takeUpTo } from './revision-skip.js';

const TARGET = 2 ** 40 + 7;

/** A client's write shares each request. */
function sequencer(countMax: number) {
  const state = { last: 5, requests: 0 };
  const take = async (count: number): Promise<number> => {
    state.requests++;
    if (count + 1 > countMax) throw errors.implausiblePeerRevision();
    state.last += count;
    return state.last - count + 1;
  };
  return { state, take, current: async () => state.last };
}

it('skips with one request', async () => {
  const revisions = sequencer(Number.POSITIVE_INFINITY);
  await takeUpTo(revisions, TARGET);
  expect(revisions.state).toEqual({ last: TARGET, requests: 1 });
});

it('skips in steps at a sequencer of release 0.5.0', async () => {
  const revisions = sequencer(limits.revisionSkipMax);
  await takeUpTo(revisions, TARGET);
  expect(revisions.state.last).toBe(TARGET);
});

it('gives up if a short step is refused too', async () => {
  await expect(takeUpTo(sequencer(0), TARGET)).rejects.toSatisfy(errors.implausiblePeerRevision.is);
});
