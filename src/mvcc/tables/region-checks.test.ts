import { expect, it } from 'vitest';
import { MemberChange } from '../../../proto/gen/placement.js';
import { Member } from '../../../proto/gen/rpc.js';
import { MemberAction, MemberTable } from './member-table.js';
import { checkMemberChange } from './region-checks.js';

/** Members 1 and 2 are in the region of a placement rule, and member 3 is not. */
function createTable(): MemberTable {
  const table = new MemberTable();
  for (const [i, region] of ['eu', 'eu', 'us'].entries()) {
    const ID = BigInt(i + 1);
    table.members.set(ID, { ...Member.empty(), ID });
    table.regions.set(ID, region);
  }
  return table;
}

function checkRemoval(table: MemberTable, ID: bigint): void {
  const change = { ...MemberChange.empty(), action: MemberAction.leave, member: { ...Member.empty(), ID } };
  const regions = new Map([[2, { partition: 2, regions: ['eu'], leaderRegion: '' }]]);
  checkMemberChange(change, table, { regions, voters: new Map([[2, [1n, 2n]]]) });
}

it.each<[string, (table: MemberTable) => unknown]>([
  ['is being removed', (table) => table.leaving.add(2n)],
  ['is a learner', (table) => table.members.set(2n, { ...Member.empty(), ID: 2n, isLearner: true })],
])("refuses to remove a member if the only other one in the rule's regions %s", (_, change) => {
  const table = createTable();
  expect(() => checkRemoval(table, 1n)).not.toThrow();
  change(table);
  expect(() => checkRemoval(table, 1n)).toThrow('the last voting member in the regions');
  expect(() => checkRemoval(table, 3n)).not.toThrow();
});

it("lets a voter record a region outside the rule's only if it had none", () => {
  const table = createTable();
  const change = MemberChange.decode(MemberChange.encode({ located: { memberId: 1n, region: 'us' } }));
  const regions = new Map([[2, { partition: 2, regions: ['eu'], leaderRegion: '' }]]);
  const check = (isEnabled: boolean) => () =>
    checkMemberChange(change, table, { regions, voters: new Map([[2, [1n]]]) }, isEnabled);
  expect(check(true)).toThrow();
  table.regions.delete(1n);
  expect(check(false)).toThrow();
  expect(check(true)).not.toThrow();
});
