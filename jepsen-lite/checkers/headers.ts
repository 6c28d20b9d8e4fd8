// Checks the revision in the response header of every kind of RPC. Clients start watches and reads from it.

import { pair } from '../history/pair.js';
import type { History, Operation } from '../history/types.js';
import { Findings } from './findings.js';
import type { Verdict } from './types.js';

/**
 * What a header promises. `exact`: it names the revision that the request itself took. `current`: it is at least that of
 * every response before the request. `known`: it only names a revision that has been assigned.
 */
export type HeaderPromise = 'exact' | 'current' | 'known';

export type HeaderOutput = {
  readonly promise: HeaderPromise;
  readonly revision: number;
  /** The newest mod revision among the keys or events in the response. */
  readonly shown?: number;
  /**
   * For a request that changes a key of its own: the key's mod revision, or 0 if it is missing, in reads at `revision`
   * and just before it. Absent if those reads failed.
   */
  readonly change?: { readonly kind: 'put' | 'delete'; readonly at: number; readonly before: number };
};

const outputOf = (operation: Operation): HeaderOutput => operation.output as HeaderOutput;

/** Each operation is named after its RPC, and returns a HeaderOutput. */
export function checkHeaders(history: History): Verdict {
  const operations = pair(history).filter(({ type }) => type === 'ok');
  const findings = new Findings();
  const byEnd = [...operations].sort((a, b) => a.endIndex - b.endIndex);
  let newest: Operation | undefined;
  let ended = 0;
  for (const operation of operations) {
    for (; (byEnd[ended]?.endIndex ?? Number.POSITIVE_INFINITY) < operation.index; ended++) {
      const before = byEnd[ended] as Operation;
      if (newest === undefined || outputOf(before).revision > outputOf(newest).revision) newest = before;
    }
    if (newest !== undefined) checkOrder(operation, newest, findings);
    checkChange(operation, findings);
  }
  return findings.verdict('headers', {
    responses: operations.length,
    rpcs: new Set(operations.map(({ f }) => f)).size,
  });
}

function checkOrder(operation: Operation, newest: Operation, findings: Findings): void {
  const { promise, revision } = outputOf(operation);
  const earlier = outputOf(newest).revision;
  if (promise === 'known' || revision > earlier || (promise === 'current' && revision === earlier)) return;
  const text = `${operation.f} has revision ${revision}, but ${newest.f} returned ${earlier} before it began`;
  findings.add('header-order', text, [newest, operation]);
}

function checkChange(operation: Operation, findings: Findings): void {
  const { promise, revision, shown = 0, change } = outputOf(operation);
  if (revision < 1) findings.add('header-missing', `${operation.f} has no revision`, [operation]);
  if (revision < shown) {
    findings.add('header-early', `${operation.f} has revision ${revision}, but shows a key at ${shown}`, [operation]);
  }
  if (change === undefined) return;
  const { kind, at, before } = change;
  if (kind === 'put' ? at === 0 : at > 0) {
    findings.add('header-early', `${operation.f} has revision ${revision}, which is before its ${kind}`, [operation]);
  } else if (promise === 'exact' && (kind === 'put' ? at < revision : before === 0)) {
    findings.add('header-late', `${operation.f} has revision ${revision}, which is after its ${kind}`, [operation]);
  }
}
