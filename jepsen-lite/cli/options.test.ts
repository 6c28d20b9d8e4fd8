import { expect, it } from 'vitest';
import type { PlanFlags } from './options.js';
import { replayCommand } from './sim.js';

it('the replay command includes every option that determined the run', () => {
  const flags: Required<PlanFlags> = {
    features: ['jwt', 'clocks'],
    profile: 'operations',
    workloads: ['watch', 'lock'],
    faults: ['crash', 'moveSlots'],
    allFaults: true,
    nodes: 5,
    safety: 2,
    partitions: 4,
    grows: true,
    shortLog: true,
    encrypted: true,
    allLimits: true,
  };
  expect(replayCommand(7, flags)).toBe(
    'npx jepsen-lite replay 7 --features jwt,clocks --profile operations --workloads watch,lock --faults crash,moveSlots --all-faults --nodes 5 --safety 2 --partitions 4 --grows --short-log --all-limits --encrypted',
  );
  expect(replayCommand(7, {})).toBe('npx jepsen-lite replay 7');
});
