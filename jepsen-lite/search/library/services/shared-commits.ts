// Orders the commits of several cells that share a revision. None of them has seen the writes of another.

import assert from 'node:assert/strict';
import type { Commit } from './history-types.js';
import type { Run, Step } from './records.js';

function dependsOn(step: Step, key: string): boolean {
  if (step.kind !== 'scan') return step.kind === 'read' && step.key === key;
  return step.isComplete ? key.startsWith(step.prefix) : step.entries.some(([id]) => step.prefix + id === key);
}

/** Returns the runs in an order in which each cell comes before those that write what it has read. Throws if there is none. */
export function inSerialOrder(revision: number, runs: readonly Run[], commits: ReadonlyMap<Run, Commit>): Run[] {
  const byNumber = runs.toSorted((a, b) => a.number - b.number);
  const left = new Set(Map.groupBy(byNumber, ({ call }) => call.cell).values());
  const writtenBy = (ofCell: readonly Run[]): string[] =>
    ofCell
      .filter((run) => commits.get(run)?.hasThrown === false)
      .flatMap(({ steps }) => steps.flatMap((step) => (step.kind === 'write' ? step.key : [])));
  const precedes = (reader: readonly Run[], writer: readonly Run[]): boolean =>
    writtenBy(writer).some((key) => reader.some(({ steps }) => steps.some((step) => dependsOn(step, key))));

  const ordered: Run[] = [];
  while (left.size > 0) {
    const next = left.values().find((one) => !left.values().some((other) => other !== one && precedes(other, one)));
    assert(next !== undefined, `the cells of revision ${revision} have each missed a write of another`);
    ordered.push(...next);
    left.delete(next);
  }
  return ordered;
}
