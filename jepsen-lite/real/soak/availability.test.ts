import { describe, expect, it } from 'vitest';
import type { FaultBand } from '../../report/types.js';
import { availability, type Probe } from './availability.js';

const probe = (from: number, to: number, error?: string): Probe => ({
  member: 'n2',
  startMs: 1_000 * from,
  endMs: 1_000 * to,
  error,
});
const fault = (kind: string, from: number, to: number): FaultBand => ({
  kind,
  what: 'n3',
  startMs: 1_000 * from,
  endMs: 1_000 * to,
});
const violations = (probes: Probe[], faults: FaultBand[] = [], starvedShare = 0): readonly string[] =>
  availability(probes, faults, (fromMs, toMs) => starvedShare * (toMs - fromMs)).violations;

const KILL = fault('kill', 10, 20);
const WAIT = 'n2 did not serve for 4 s without a disruptive fault; the bound is 3 s';
const RECOVERY = 'n2 did not serve for 16 s after the end of kill n3; the bound is 15 s';

describe('availability', () => {
  it.each([
    ['a short wait', probe(1, 4), []],
    ['a wait during a fault and its aftermath', probe(9, 35), [KILL]],
    ['a short wait at the end of the aftermath', probe(34, 36), [KILL]],
    ['a wait through consecutive faults', probe(10, 50), [KILL, fault('pause', 30, 40)]],
    ['a fault within another', probe(10, 35), [KILL, fault('pause', 11, 12)]],
  ])('accepts %s', (_, one, faults) => {
    expect(violations([one], faults)).toEqual([]);
  });

  it.each([
    ['a wait without a fault', probe(1, 5), [], WAIT],
    ['a wait during a key move', probe(1, 5), [fault('moveSlots', 0, 9)], WAIT],
    ['a wait that began long before a fault', probe(6, 21), [KILL], WAIT],
    ['a wait after the aftermath', probe(36, 40), [KILL], WAIT],
    ['a slow recovery', probe(11, 36), [KILL], RECOVERY],
    ['a second outage that outlasts the aftermath', probe(25, 36), [KILL], RECOVERY],
    ['a slow recovery that another fault follows', probe(11, 41), [KILL, fault('pause', 36, 40)], RECOVERY],
  ])('finds %s', (_, one, faults, message) => {
    expect(violations([one], faults)).toEqual([expect.stringContaining(message)]);
  });

  it('subtracts starvation', () => {
    expect(violations([probe(1, 7, 'timeout'), probe(10, 50)], [KILL], 0.5)).toEqual([]);
    expect(violations([probe(1, 9)], [], 0.5)).toEqual([expect.stringContaining(WAIT)]);
  });

  it('finds frequent errors outside faults, even if retries succeed at once', () => {
    const probes = Array.from({ length: 100 }, (_, i) => probe(i, i + 0.2, i < 2 ? 'no leader' : undefined));
    expect(violations(probes)).toEqual([
      '2 of 100 probes failed without a disruptive fault; the bound is 1 (the first at n2: no leader)',
    ]);
    expect(violations(probes.slice(1))).toEqual([]);
    expect(violations(probes, [fault('kill', 0, 1)])).toEqual([]);
  });
});
