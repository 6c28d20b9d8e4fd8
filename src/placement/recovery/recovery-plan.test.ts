import { expect, it } from 'vitest';
import { RecoveryPhase } from '../../../proto/gen/hexkeep.js';
import { Recovery, RecoveryReport } from '../../../proto/gen/placement.js';
import { RoutingTable } from '../../../proto/gen/routing.js';
import { RoutingView } from '../routing/routing-view.js';
import { SpaceLedger } from '../space/space-rule.js';
import { planRecovery } from './recovery-plan.js';

const slots = [
  { first: 0, partition: 1 },
  { first: 8_192, partition: 2 },
];
const afterSplit: RoutingTable = { ...RoutingTable.empty(), version: 3, hasMoved: true, leaseHomes: 1, slots };
const withRange = (version: number, active: boolean): RoutingTable => ({
  ...afterSplit,
  version,
  leaseRanges: [{ prefix: 7, partition: 2, active }],
});

/** Plans the recovery of partition 2 from one replica with the table `own`. */
function recovered(own: RoutingTable, newest: RoutingTable, last?: Recovery): number[] {
  const replica = { partition: 2, configuration: { voters: [1n, 2n, 3n] }, routing: own };
  const report = RecoveryReport.decode(RecoveryReport.encode({ replicas: [replica] }));
  const survivors = [{ memberId: 1n, name: 'n1', isCorrupt: false, isVoting: true, region: undefined, report }];
  const routes = new RoutingView(2, newest);
  const input = {
    survivors,
    existing: [2],
    last,
    regions: new Map(),
    restores: false,
    routes,
    partitions: 2,
  };
  return planRecovery(input).map(({ partition }) => partition);
}

it('accepts a replica that has missed only the assignment of lease IDs, or one change besides', () => {
  expect(recovered(afterSplit, withRange(5, true))).toEqual([2]);
  expect(recovered(afterSplit, withRange(6, true))).toEqual([2]);
  expect(recovered(withRange(4, false), withRange(6, true))).toEqual([2]);
});

it('refuses a replica that has missed two changes that may have moved keys', () => {
  expect(() => recovered(afterSplit, withRange(7, true))).toThrow('missed a move');
  expect(() => recovered(afterSplit, withRange(6, false))).toThrow('missed a move');
  expect(() => recovered(withRange(5, true), withRange(7, true))).toThrow('missed a move');
});

it('takes over a partition that was created again, although keys are moving', () => {
  const moving = { ...afterSplit, pending: true, moving: true, nextSlots: slots };
  const partitions = [{ partition: 2, founder: { memberId: 1n } }];
  const last = Recovery.decode(Recovery.encode({ phase: RecoveryPhase.FENCED, partitions }));
  expect(recovered(moving, moving, last)).toEqual([2]);
  expect(() => recovered(moving, moving)).toThrow('keys are moving');
});

it('restores a lost partition on the member that has space, or refuses', () => {
  const member = { name: '', isCorrupt: false, isVoting: true, region: undefined, report: RecoveryReport.empty() };
  const survivors = [1n, 2n].map((memberId) => ({ ...member, memberId }));
  const input = { survivors, existing: [2], last: undefined, regions: new Map(), restores: true, partitions: 2 };
  const space = {
    members: new Map(survivors.map(({ memberId }) => [memberId, { quotaBytes: 100 }])),
    sizes: new Map([1, 2].map((partition) => [partition, { countedBytes: 60, copiesBytes: 0 }])),
  };
  const founderBeside = (holders: bigint[]): bigint | undefined => {
    const ledger = new SpaceLedger(space, [[1, holders]]);
    return planRecovery({ ...input, routes: new RoutingView(2, afterSplit), ledger })[0]?.founder?.memberId;
  };
  expect([founderBeside([1n]), founderBeside([2n])]).toEqual([2n, 1n]);
  expect(() => founderBeside([1n, 2n])).toThrow('no space for the keys of partition 2');
});
