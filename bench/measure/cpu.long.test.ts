import { describe, expect, it } from 'vitest';
import { measureCpu, processCpuUs, residentBytes } from './cpu.js';

/** Spins until this process has used `cpuMs` of CPU time, which on a busy machine differs from elapsed time. */
function burn(cpuMs: number): void {
  const before = process.cpuUsage();
  for (;;) {
    const { user, system } = process.cpuUsage(before);
    if (user + system >= cpuMs * 1_000) return;
  }
}

describe('CPU accounting', () => {
  it('counts the CPU time of this process', () => {
    const stop = measureCpu([]);
    const before = processCpuUs(process.pid);
    burn(300);
    const used = processCpuUs(process.pid) - before;
    expect(used).toBeGreaterThan(250_000);
    expect(used).toBeLessThan(600_000);
    expect(stop().seconds).toBeGreaterThan(0.29);
  });

  it('finds the busiest process and thread', () => {
    const stop = measureCpu([process.pid, 2 ** 22 + 1]);
    burn(200);
    const { serversUs, busiestServerUs, busiestThreadUs } = stop();
    expect(busiestServerUs).toBe(serversUs);
    expect(busiestThreadUs).toBeGreaterThan(50_000);
    // The process's figure is rounded to ticks.
    expect(busiestThreadUs).toBeLessThan(serversUs + 30_000);
  });

  it('returns 0 for a process that does not exist', () => {
    expect(processCpuUs(2 ** 22 + 1)).toBe(0);
  });

  it('reports the resident memory of a process', () => {
    expect(residentBytes(process.pid)).toBeGreaterThan(10_000_000);
  });
});
