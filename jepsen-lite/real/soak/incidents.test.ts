import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { REPAIR_BEGINS } from '../../../src/node/repair/state-repair.js';
import type { FaultBand } from '../../report/types.js';
import type { RealFaultKind } from '../faults.js';
import { TemporaryFolder } from '../leftovers.js';
import { AFTERMATH_MS, Incidents } from './incidents.js';

const BEGIN_MS = Date.UTC(2030, 0, 1);
const fault = (kind: RealFaultKind): FaultBand => ({ kind, startMs: 5_000, endMs: 6_000, what: '' });

const line = (atMs: number, msg: string, fields = {}): string =>
  `${JSON.stringify({ time: new Date(BEGIN_MS + atMs), ...fields, msg })}\n`;
const elected = (atMs: number, term: number, group = 1): string => line(atMs, 'elected a leader', { group, term });
const transfer = (atMs: number, term: number, group = 1): string =>
  line(atMs, 'received a leadership transfer', { group, term });

/** Two members, whose group 1 has had its first leader in term 2. */
function setup() {
  const folder = new TemporaryFolder();
  onTestFinished(() => folder.remove());
  const files = new Map(['n1', 'n2'].map((name) => [name, join(folder.path, name)]));
  for (const file of files.values()) writeFileSync(file, elected(0, 2));
  const incidents = new Incidents(files);
  return {
    log: (name: string, ...lines: string[]) => appendFileSync(join(folder.path, name), lines.join('')),
    judge: (...faults: FaultBand[]) => incidents.judge(faults, BEGIN_MS),
  };
}

describe('elections in a soak test', () => {
  it('count once for each term, except for the first leader of a group', () => {
    const { log, judge } = setup();
    log('n1', elected(100, 2), elected(200, 1, 7), elected(1_001, 3));
    log('n2', elected(1_000, 3));
    const unexplained = ['no fault or transfer explains term 3 of group 1, elected at 2030-01-01T00:00:01.000Z'];
    expect(judge().elections).toEqual({ transfers: 0, afterFaults: 0, unexplained });
    log('n2', elected(2_000, 3));
    expect(judge().elections.unexplained).toEqual([]);
  });

  it('are explained only by a transfer of the same group in the term before', () => {
    const { log, judge } = setup();
    log('n1', elected(100, 3), elected(200, 4), elected(300, 6));
    log('n2', transfer(100, 2), transfer(190, 3, 7), transfer(290, 4));
    expect(judge().elections).toMatchObject({ transfers: 1, unexplained: { length: 2 } });
  });

  it.each([
    ['kill', 4_999, 0],
    ['kill', 5_000, 1],
    ['stalls', 6_000 + AFTERMATH_MS, 1],
    ['stalls', 6_001 + AFTERMATH_MS, 0],
    ['repeatedResets', 5_500, 0],
    ['narrowLinks', 5_500, 0],
    ['cutLink', 5_500, 0],
    ['moveLeader', 5_500, 0],
  ] as const)('with the fault %s, at %i ms: %i explained', (kind, atMs, afterFaults) => {
    const { log, judge } = setup();
    log('n1', elected(atMs, 3));
    expect(judge(fault(kind)).elections).toMatchObject({ afterFaults, unexplained: { length: 1 - afterFaults } });
  });

  it('are explained by a fault at the end of the round before', () => {
    const { log, judge } = setup();
    judge(fault('kill'));
    log('n1', elected(7_000, 3));
    expect(judge().elections.afterFaults).toBe(1);
  });
});

describe('damage in a soak test', () => {
  it.each([REPAIR_BEGINS, 'replicas have diverged; raising the CORRUPT alarm for the member in the minority'])(
    'is explained by no fault: %s',
    (message) => {
      const { log, judge } = setup();
      const text = line(5_500, message);
      log('n2', 'a warning of Node.js\n', '{"msg":"torn\n', text.slice(0, 20));
      expect(judge(fault('powerLoss')).damage).toEqual([]);
      log('n2', text.slice(20));
      expect(judge().damage).toEqual([`no damage was injected, but n2 logged at 2030-01-01T00:00:05.500Z: ${message}`]);
      expect(judge().damage).toEqual([]);
    },
  );
});
