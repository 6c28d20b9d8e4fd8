// A synthetic run for the report tests.

import type { HistoryEvent } from '../history/types.js';
import type { RunResult, WorkloadResult } from './types.js';

const FAULTS = ['drift', 'isolateLeader', 'slowDisk', 'compact', 'crashLeader', 'oneWay', 'freeze'];
const ROLES = ['leader', 'candidate', 'follower', 'frozen', 'down'] as const;

/** Register reads and writes, 20 ms apart. Every third has an unknown outcome. */
function historyOf(operations: number): HistoryEvent[] {
  return Array.from({ length: operations }, (_, i): HistoryEvent[] => {
    const type = i % 3 === 2 ? 'info' : 'ok';
    const event = { process: i, f: i % 2 === 0 ? 'write' : 'read', value: [`r${i % 2}`, i % 2 === 0 ? i : null] };
    return [
      { ...event, index: 2 * i, type: 'invoke', timeNs: i * 20e6 },
      { ...event, index: 2 * i + 1, type, timeNs: i * 20e6 + 7e6, value: ['r0', i] },
    ];
  }).flat();
}

export function fixture({ broken = false, operations = 300 } = {}): RunResult {
  const history = historyOf(operations);
  const anomaly = { name: 'stale-read', message: '"r1" was <old>', operations: [2, 4, 6] };
  const workload = (name: string, valid: true | false | 'unknown'): WorkloadResult => {
    const anomalies = valid === true ? [] : [anomaly];
    return { name, history, verdicts: [{ checker: name, valid, anomalies, stats: { keys: 2 } }] };
  };
  const second = broken ? [workload('append', false), workload('watch', 'unknown')] : [workload('append', true)];
  return {
    mode: 'sim',
    title: 'seed 4',
    seed: 4,
    nodes: ['n1', 'n2', 'n3'],
    workloads: [workload('register', true), ...second],
    faults: FAULTS.map((kind, i) => ({ kind, startMs: i * 500, endMs: i * 500 + (i % 4) * 400, what: `n${i}` })),
    nodeChanges: ROLES.map((role, i) => ({ atMs: i * 900, node: `n${1 + (i % 2)}`, role, term: i })),
    failures: broken ? ['members differ at revision 512'] : [],
    runMs: 30_000,
    realMs: 1_230,
    valid: !broken,
    again: 'npx jepsen-lite replay 4',
  };
}
