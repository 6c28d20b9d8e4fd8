import { expect, it } from 'vitest';
import { RoutingStamp } from '../../proto/gen/routing.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { createKeyMover } from './key-mover.js';

it.each([
  ['when attaching succeeds', true],
  ['even if attaching fails', false],
])('attaches leases to the destination partition before moving a batch of keys, %s', async (_, isKnown) => {
  const done: string[] = [];
  const ahead = [{ group: { id: 3 } as GroupHandle, leases: [9n] }];
  const mover = createKeyMover({
    transactions: {
      leasesToMove: async () => ahead,
      movePage: async () => {
        done.push('page');
        return 'moved';
      },
    },
    lessor: {
      attempt: async (asked) => {
        done.push(...asked.map(({ group, leases }) => `${group.id}: ${leases}`));
        if (!isKnown) throw new Error('it is ending');
        return { error: undefined } as never;
      },
    },
  });
  await mover.movePage({ stamp: RoutingStamp.empty(), keysMax: 0 });
  expect(done).toEqual(['3: 9', 'page']);
});
