import { setImmediate } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { fakeRouter } from '../../test/support/fakes/router.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { compact } from './compaction.js';

type Services = Parameters<typeof compact>[0];
type Outcome = Awaited<ReturnType<GroupHandle['propose']>>;

/** Two partitions on which the physical removal of history fails because of disk corruption. */
function damaged(): Services {
  const removal = Promise.reject(new Error('damaged'));
  // The real store handles this rejection by logging it.
  removal.catch(() => {});
  const response = { kind: 'compact', physical: removal } as const;
  const outcome: Outcome = { index: 1, term: 1, revision: 0, error: undefined, response };
  const propose = async () => outcome;
  const [first, second] = [1, 2].map((id) => ({ id, propose, reader: { closedRevision: async () => 9 } }));
  const groups = [first, second] as unknown as [GroupHandle, GroupHandle];
  const ways = { forKey: () => groups[0], forRange: () => groups, forLease: () => groups[0] };
  return { router: fakeRouter(groups, ways), revisions: { known: 9 } } as unknown as Services;
}

describe('compaction of several partitions', () => {
  it('resolves before history is physically removed, and reports a removal error only to a caller that waits for it', async () => {
    const { physical } = await compact(damaged(), 5);
    // An unhandled rejection would fail the run.
    await setImmediate();
    await expect(physical()).rejects.toThrow('damaged');
  });
});
