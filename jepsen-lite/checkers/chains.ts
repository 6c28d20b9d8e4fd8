// Checks chains of values. Each write returns the value that it replaced and its revision, so a write that was applied
// twice, or got a wrong response, forks or breaks the chain.

import { pair } from '../history/pair.js';
import type { History, Json, Operation } from '../history/types.js';
import { Findings } from './findings.js';
import type { Verdict } from './types.js';

interface Replaced {
  readonly operation: Operation;
  readonly chain: number;
  readonly value: string;
  readonly replaced: string | null;
  readonly revision: number;
}

interface Last {
  readonly operation: Operation;
  readonly chain: number;
  readonly last: string | null;
  /** Number of writes that took effect. */
  readonly count: number;
}

/**
 * Operations: `replace` {chain, value} returns {chain, value, revision, replaced}; values are unique, and `replaced` is
 * null for the first write. `last` {chain} runs after all others and returns {chain, last, count}. Anomalies:
 * `replaced-twice`, `unknown-value`, `out-of-order`, `wrong-count`. Throws on other operations.
 */
export function checkChains(history: History): Verdict {
  const findings = new Findings();
  const operations = pair(history);
  const known = new Map<string, Operation>();
  const writes: Replaced[] = [];
  const lasts: Last[] = [];
  for (const operation of operations) {
    const { f, type, input, output, index } = operation;
    if (f === 'last') {
      if (type === 'ok') lasts.push({ operation, ...(output as unknown as Omit<Last, 'operation'>) });
    } else if (f === 'replace') {
      const { chain, value } = input as { chain: number; value: string };
      if (type !== 'fail') known.set(`${chain}/${value}`, operation);
      if (type === 'ok') writes.push({ operation, ...(output as unknown as Omit<Replaced, 'operation'>) });
    } else throw new Error(`chains have no "${f}" operation (at ${index})`);
  }
  const chains = new Set([...writes, ...lasts].map(({ chain }) => chain));
  for (const chain of chains) {
    const own = writes.filter((write) => write.chain === chain).sort((a, b) => a.revision - b.revision);
    findUnknown(findings, own, known);
    findForks(findings, own);
    findDisorder(findings, own);
    const last = lasts.find((one) => one.chain === chain);
    const open = [...known.values()]
      .filter((o) => o.type === 'info')
      .map((o) => o.input as { chain: number; value: string });
    const unsure = open.filter((one) => one.chain === chain).map(({ value }) => value);
    if (last !== undefined) findWrongCount(findings, own, last, unsure);
  }
  return findings.verdict('chains', { writes: writes.length, chains: chains.size });
}

const nameOf = (value: Json): string => (value === null ? 'nothing' : String(value));

function findUnknown(findings: Findings, writes: readonly Replaced[], known: ReadonlyMap<string, Operation>): void {
  for (const { chain, replaced, value, operation } of writes) {
    if (replaced === null || known.has(`${chain}/${replaced}`)) continue;
    const message = `chain ${chain}: ${value} replaced ${replaced}, which cannot have been written`;
    findings.add('unknown-value', message, [operation]);
  }
}

/** A value can be replaced twice only if its write was applied twice. */
function findForks(findings: Findings, writes: readonly Replaced[]): void {
  const by = new Map<string | null, Replaced>();
  for (const write of writes) {
    const other = by.get(write.replaced);
    by.set(write.replaced, write);
    if (other === undefined) continue;
    const { chain, value, replaced } = write;
    const message = `chain ${chain}: ${other.value} and ${value} both replaced ${nameOf(replaced)}`;
    findings.add('replaced-twice', message, [other.operation, write.operation]);
  }
}

/**
 * In revision order, each write must replace its predecessor's value, unless it replaced a write with an unknown
 * outcome.
 */
function findDisorder(findings: Findings, writes: readonly Replaced[]): void {
  const revisions = new Map(writes.map(({ value, revision }) => [value, revision]));
  for (const [at, write] of writes.entries()) {
    const before = writes[at - 1];
    const of = write.replaced === null ? 0 : revisions.get(write.replaced);
    // If `of` is undefined, a write with an unknown outcome lies between the two.
    if (of === undefined || before === undefined || of === before.revision) continue;
    const { chain, value, revision, replaced } = write;
    const message = `chain ${chain}: ${value} replaced ${nameOf(replaced)} at ${revision}, but ${before.value} came between, at ${before.revision}`;
    findings.add('out-of-order', message, [before.operation, write.operation]);
  }
}

/** Each observed value accounts for one write. Writes with an unknown outcome may also have been applied unobserved. */
function findWrongCount(
  findings: Findings,
  writes: readonly Replaced[],
  { operation, chain, last, count }: Last,
  unsure: readonly string[],
): void {
  const seen = new Set<string | null>([last]);
  for (const { value, replaced } of writes) seen.add(value).add(replaced);
  seen.delete(null);
  const unseen = unsure.filter((value) => !seen.has(value)).length;
  if (count >= seen.size && count <= seen.size + unseen) return;
  const message = `chain ${chain}: ${count} writes took effect, but ${seen.size} values were observed`;
  findings.add('wrong-count', message, [operation]);
}
