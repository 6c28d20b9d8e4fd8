// Formats the report at the end of a run.

import Table from 'cli-table3';
import type { Fleet } from './fleet.js';
import type { Audit } from './ledger.js';
import type { Observer } from './observer.js';
import type { Proof } from './proof.js';

/** A ride that waited longer counts as delayed. */
const DELAYED_MS = 1_000;
const VIOLATIONS_SHOWN = 20;

/** Returns the `q` quantile (0 to 1) of the numbers, or NaN if there are none. */
export function percentile(numbers: readonly number[], q: number): number {
  const sorted = [...numbers].sort((a, b) => a - b);
  return sorted[Math.max(0, Math.min(sorted.length, Math.ceil(q * sorted.length)) - 1)] ?? Number.NaN;
}

const ms = (value: number): string => (Number.isNaN(value) ? '-' : `${value.toFixed(0)} ms`);
const spread = (list: readonly number[]): string =>
  `p50 ${ms(percentile(list, 0.5))}, p99 ${ms(percentile(list, 0.99))}`;
const plain = { style: { head: [], border: [] } };

function times(title: string, unit: string, byFault: ReadonlyMap<string, readonly number[]>): string {
  if (byFault.size === 0) return '';
  const head = [title, unit, 'p50', 'p99', 'longest'];
  const table = new Table({ head, ...plain, colAligns: ['left', 'right', 'right', 'right', 'right'] });
  for (const [fault, list] of byFault)
    table.push([fault, list.length, ms(percentile(list, 0.5)), ms(percentile(list, 0.99)), ms(Math.max(...list))]);
  return `${table.toString()}\n`;
}

/** `led` has the number of cells that each dispatcher led at the end. */
export function report(
  observer: Observer,
  fleet: Fleet,
  led: readonly number[],
  proof: Proof,
  seed: number,
  billing?: Audit,
): string {
  const { waits } = observer;
  const rides = new Table(plain);
  rides.push(
    { 'rides requested': proof.rides },
    { 'rides assigned': proof.assigned },
    { 'wait for an assignment': spread(waits) },
    { "an assignment's read and commit": spread(fleet.writeTimes) },
    { 'the same, outside faults': spread(fleet.writeTimesOutsideFaults) },
    { 'drivers from another district': fleet.acrossDistricts },
    { 'rides delayed by over a second': waits.filter((wait) => wait > DELAYED_MS).length },
    { 'rides completed by a later leader': proof.handedOver },
    { 'drivers chosen by two cells at once': fleet.contended },
    { 'cells per dispatcher at the end': `${Math.min(...led)} to ${Math.max(...led)}` },
    { 'leader changes': proof.leaderChanges },
    { 'calls of former leaders stopped': fleet.refused },
    { 'events in the history': proof.events },
  );
  if (billing !== undefined) rides.push({ 'drivers paid': billing.paid }, { 'riders refunded': billing.refunded });
  const shown = proof.violations.slice(0, VIOLATIONS_SHOWN).join('\n  ');
  const verdict =
    proof.violations.length === 0
      ? `PROVEN from the history of the store: no ride was lost, and each ride was assigned exactly once,\nby the leader of its cell, to a free driver${billing === undefined ? '' : ', and billed exactly once'}.`
      : `FAILED: ${proof.violations.length} violations\n  ${shown}`;
  const takeovers = times('time to a new cell leader', 'cells', observer.takeovers);
  const stalls = times('gap in assignments', 'faults', observer.stalls);
  return `${takeovers}${stalls}${rides.toString()}\nseed ${seed}\n${verdict}\n`;
}
