import { expect, it } from 'vitest';
import { RecoveredPartition, RecoveryMember } from '../../../../proto/gen/hexkeep.js';
import { SnapshotHead } from '../../../../proto/gen/snapshot.js';
import { describeCreation } from './partition-recover.js';

it.each([
  [1, 2, 'restore 1 key from', 'leave out 2 keys with'],
  [0, 1, 'restore 0 keys from', 'leave out 1 key with'],
])('the preview counts %i restored and %i leased keys', (keys, leasedKeys, restored, leftOut) => {
  const partition = { ...RecoveredPartition.empty(), partition: 2, restores: true };
  const contents = { keys, leasedKeys, revision: 5, head: SnapshotHead.empty(), pages: () => expect.unreachable() };
  const text = describeCreation(partition, RecoveryMember.empty(), new Map([[2, contents]])).join('\n');
  expect(text).toContain(restored);
  expect(text).toContain(leftOut);
});
