// Formats the report at the end of a run.

import Table from 'cli-table3';
import type { Fleet } from './fleet.js';
import type { Observer } from './observer.js';
import type { Proof } from './proof/replay.js';

/** A ride that waited longer counts as delayed. */
const DELAYED_MS = 1_000;
const VIOLATIONS_SHOWN = 20;
const PROVEN = `PROVEN from the history of the store: no ride was lost, and only the leader of its cell changed it.
No driver was in two cells, or had two offers or rides. No offer expired early or was accepted too late,
and no driver went offline early. Each finished trip was billed exactly once, and no cancelled one.`;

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
export function report(observer: Observer, fleet: Fleet, led: readonly number[], proof: Proof, seed: number): string {
  const { waits, waitsOutsideFaults } = observer;
  const { counts } = proof;
  const rides = new Table(plain);
  rides.push(
    { 'rides requested': counts.rides },
    { 'rides finished': counts.finished },
    { 'rides cancelled': counts.cancelled },
    { 'offers made': counts.offers },
    { 'offers expired': counts.expired },
    { 'acceptances refused': counts.refusedAcceptances },
    { 'wait for the first offer': spread(waits) },
    { 'the same, outside faults': spread(waitsOutsideFaults) },
    { 'rides delayed by over a second': waits.filter((wait) => wait > DELAYED_MS).length },
    { 'moves of drivers between cells': counts.moves },
    { 'silent drivers taken offline': counts.offline },
    { 'rides ended by a later leader': counts.handedOver },
    { 'calls repeated after a conflict': fleet.conflicts },
    { 'cells per dispatcher at the end': `${Math.min(...led)} to ${Math.max(...led)}` },
    { 'owner changes of lanes': counts.ownerChanges },
    { 'events in the history': counts.events },
    { 'drivers paid': counts.paid },
    { 'riders refunded': counts.refunded },
  );
  const shown = proof.violations.slice(0, VIOLATIONS_SHOWN).join('\n  ');
  const verdict = proof.violations.length === 0 ? PROVEN : `FAILED: ${proof.violations.length} violations\n  ${shown}`;
  const takeovers = times('time to a new cell leader', 'cells', observer.takeovers);
  const stalls = times('gap in offers', 'faults', observer.stalls);
  return `${takeovers}${stalls}${rides.toString()}\nseed ${seed}\n${verdict}\n`;
}
