import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { limits } from '../../limits.js';
import { SpaceReports, type SpaceReportsOptions } from './space-reports.js';

it('does not take an arriving snapshot for a smaller volume', async () => {
  const store = { sizeBytes: 0, quotaBytes: 0 };
  const system = { id: 0, store, setLeaderHandler() {} };
  let [nowMs, spareBytes, isStaging] = [0, 150, false];
  const reports = new SpaceReports({
    router: { system, groups: [] },
    self: 1n,
    runtime: { clock: { monotonicMs: () => nowMs } },
    spareBytes: async () => spareBytes,
    isStagingSnapshot: () => isStaging,
  } as unknown as SpaceReportsOptions);
  const nextVolume = async (): Promise<number | undefined> => {
    nowMs += limits.spaceReportMs;
    void reports.recent;
    await setImmediate();
    return reports.of(1n)?.volumeBytes;
  };
  expect(await nextVolume()).toBe(150);
  [spareBytes, isStaging] = [60, true];
  expect(await nextVolume()).toBe(150);
  [spareBytes, isStaging, store.sizeBytes] = [40, false, 100];
  expect(await nextVolume()).toBe(140);
});
