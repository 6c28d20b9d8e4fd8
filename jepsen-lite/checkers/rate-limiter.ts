// Checks a rate limiter with fixed windows.

import { pair } from '../history/pair.js';
import type { Operation } from '../history/types.js';
import { Findings, outputOf } from './findings.js';
import type { Checker } from './types.js';

export interface RateRules {
  readonly limit: number;
  /** The shortest that a window can be on the observer's clock. With 0, the rate is not checked. */
  readonly windowMs: number;
}

/**
 * Operations: `try` takes one permit if it can, and `wait` does so after the faults have ended; both return `granted`.
 * Windows start at least `windowMs` apart and not before time 0, which bounds the permits of any interval.
 */
export const checkRateLimiter =
  ({ limit, windowMs }: RateRules): Checker =>
  (history) => {
    const operations = pair(history);
    const isGranted = (operation: Operation): boolean =>
      operation.type === 'ok' && outputOf(operation).boolean('granted');
    const grants = operations.filter(isGranted).sort((a, b) => a.endIndex - b.endIndex);
    const findings = new Findings();
    const windowsIn = (ns: number): number => Math.floor(ns / (windowMs * 1e6)) + 1;
    const findExcess = (first: Operation | undefined): boolean => {
      const within = grants.filter(({ index }) => index >= (first?.index ?? 0));
      // An interval that starts later than time 0 may also include the end of an earlier window.
      const permitted = ({ endNs }: Operation): number =>
        limit * (first === undefined ? windowsIn(endNs) : windowsIn(endNs - first.startNs) + 1);
      const count = within.findIndex((grant, i) => i >= permitted(grant)) + 1;
      const last = within[count - 1];
      if (last === undefined) return false;
      findings.add('over-limit', `${count} permits were granted where ${permitted(last)} are allowed`, [
        first ?? last,
        last,
      ]);
      return true;
    };
    if (windowMs > 0) [undefined, ...grants].some(findExcess);

    const takers = operations.filter((operation) => operation.type === 'info' || isGranted(operation));
    for (const operation of operations) {
      if (operation.f === 'wait' && !isGranted(operation)) {
        findings.add('stuck', 'no new window opened after the faults had ended', [operation]);
      } else if (operation.type === 'ok' && !isGranted(operation)) {
        const taken = takers.filter(({ index }) => index < operation.endIndex).length;
        if (taken < limit) findings.add('refused', `a permit was refused after only ${taken} were taken`, [operation]);
      }
    }
    return findings.verdict('rate-limiter', { requests: operations.length, granted: grants.length });
  };
