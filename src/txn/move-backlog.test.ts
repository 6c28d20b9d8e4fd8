import { expect, it } from 'vitest';
import { RoutingTable } from '../../proto/gen/routing.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import { RoutingView } from '../placement/routing/routing-view.js';
import { MoveBacklog, type PageReport } from './move-backlog.js';
import { throttleWrite } from './move-throttle.js';

const PAGE = limits.movePageBytes;
const IDLE: PageReport = { addedBytes: 0, passedBytes: 0, recordsLeftBytes: 0, waitsForLease: false };

/** The key move's state after each step: `.` keeps up, `b` is behind, `T` throttles writers. */
function states(reports: readonly Partial<PageReport>[]): string {
  const backlog = new MoveBacklog();
  const after = (report: Partial<PageReport>): string => {
    backlog.record({ ...IDLE, ...report });
    return backlog.needsThrottle ? 'T' : backlog.isBehind ? 'b' : '.';
  };
  return reports.map(after).join('');
}

it('keeps pausing between steps while it moves twice as much as writers add', () => {
  expect(states([PAGE / 2, PAGE, 0].map((addedBytes) => ({ addedBytes, passedBytes: PAGE })))).toBe('.b.');
});

it('throttles writers once its backlog exceeds the limit, until the backlog is cleared', () => {
  const passedBytes = limits.moveDebtBytesMax / 2;
  expect(states([{ addedBytes: limits.moveDebtBytesMax }, ...Array(4).fill({ passedBytes })])).toBe('TTTT.');
});

it('throttles only if the idempotency records left do not shrink, and then until keys move', () => {
  const left = (pages: number[]) => pages.map((n) => ({ recordsLeftBytes: n * limits.idempotencyPageBytes }));
  expect(states(left([4, 3, 2, 1, 0]))).toBe('bbbb.');
  expect(states(left([2, 2, 1, 0]))).toBe('bTT.');
});

it('lets writes through most of the time while a lease cannot be attached', () => {
  const cycle = `${'T'.repeat(8)}${'.'.repeat(24)}`;
  expect(states(Array(65).fill({ waitsForLease: true }))).toBe(`.${cycle}${cycle}`);
});

it('a throttle delays only writes of keys that still have to move, and ends unless the next move step renews it', () => {
  const [slots, nextSlots] = [1, 2].map((partition) => [{ first: 0, partition }]);
  const moving = {
    version: 1,
    pending: true,
    moving: true,
    throttled: true,
    slots,
    nextSlots,
    moved: Buffer.from('m'),
  };
  const view = new RoutingView(2, RoutingTable.decode(RoutingTable.encode(moving)));
  const write = (key: string, nowMs: number) => () =>
    throttleWrite(view, [{ key: Buffer.from(key) }], { monotonicMs: () => nowMs });
  expect(write('a', 0)).not.toThrow();
  expect(write('m', 0)).toThrow(errors.misrouted().message);
  expect(write('z', limits.moveThrottleMs - 1)).toThrow(errors.misrouted().message);
  expect(write('z', limits.moveThrottleMs)).not.toThrow();
});
