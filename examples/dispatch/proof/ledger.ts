// A finished trip has one fare and one charge, and then one payout or, if that was refused, one refund. No other ride has any.

import { isPayoutRefused } from '../billing.js';
import { type Commit, type Findings, hasEnded, type Rules } from './commit.js';

interface Account {
  /** The end of the ride and the steps of its billing, in the order of the history. */
  readonly steps: string[];
  readonly amounts: Set<number>;
}

export class LedgerRules implements Rules {
  readonly #findings: Findings;
  readonly #accounts = new Map<string, Account>();

  constructor(findings: Findings) {
    this.#findings = findings;
  }

  #note(ride: string, step: string, cents?: number): void {
    const account = this.#accounts.getOrInsertComputed(ride, (): Account => ({ steps: [], amounts: new Set() }));
    account.steps.push(step);
    if (cents !== undefined) account.amounts.add(cents);
  }

  check(commit: Commit): void {
    for (const { id, after } of commit.all('ride')) if (after && hasEnded(after)) this.#note(id, after.status);
    for (const { after } of commit.all('fare')) if (after !== undefined) this.#note(after.ride, 'fare', after.cents);
    for (const kind of ['charge', 'payout', 'refund'] as const)
      for (const { id, after } of commit.all(kind))
        this.#note(id, after === undefined ? `deleted ${kind}` : kind, after);
  }

  end(): void {
    const findings = this.#findings;
    for (const [ride, { steps, amounts }] of this.#accounts) {
      const billed = `finished, fare, charge, ${isPayoutRefused(ride) ? 'refund' : 'payout'}`;
      const [found, wanted] = [steps.join(', '), steps.includes('cancelled') ? 'cancelled' : billed];
      if (found !== wanted) findings.violation(ride, `its billing was "${found}" instead of "${wanted}"`);
      if (amounts.size > 1) findings.violation(ride, `its amounts differ: ${[...amounts].join(' and ')}`);
      if (steps.includes('payout')) findings.counts.paid++;
      if (steps.includes('refund')) findings.counts.refunded++;
    }
  }
}
