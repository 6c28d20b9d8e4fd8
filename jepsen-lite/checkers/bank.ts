// Bank checker: transfers move money between accounts, so every read of all accounts must show the same total.

import { pair } from '../history/pair.js';
import type { History, Json, Operation } from '../history/types.js';
import { Findings } from './findings.js';
import type { Verdict } from './types.js';

export interface BankOptions {
  /** The expected sum of all balances. Default: the sum in the first read. */
  readonly total?: number;
  /** The expected accounts. Default: those in the first read. */
  readonly accounts?: readonly string[];
  /** Allows negative balances. */
  readonly negativeAllowed?: boolean;
}

interface Read {
  readonly operation: Operation;
  readonly balances: ReadonlyMap<string, Json>;
}

/** What every read must agree with. */
interface Expected {
  readonly total: number;
  readonly accounts: ReadonlySet<string>;
  /** The read from which the expectation was taken, if there is one. */
  readonly shownBy: readonly Operation[];
}

/**
 * Operations: `transfer` {from, to, amount}, and `read`, which returns an object of all accounts and their balances.
 * Anomalies: `wrong-total`, `negative-balance`, `missing-account`, `unknown-account`, `bad-balance` (not a number).
 * Throws on other operations, and on read results that are not objects.
 */
export function checkBank(history: History, options: BankOptions = {}): Verdict {
  const findings = new Findings();
  const operations = pair(history);
  const reads = readsOf(operations);
  const whole = reads.filter((read) => !findBadBalances(findings, read));
  const expected = expectedOf(whole, options);
  for (const read of whole) {
    if (options.negativeAllowed !== true) findNegative(findings, read);
    if (!findOtherAccounts(findings, read, expected)) findWrongTotal(findings, read, expected);
  }
  const transfers = operations.filter(({ f }) => f === 'transfer');
  return findings.verdict('bank', {
    reads: reads.length,
    accounts: expected.accounts.size,
    total: expected.total,
    transfers: transfers.length,
    transferred: transfers.filter(({ type }) => type === 'ok').length,
    unknown: transfers.filter(({ type }) => type === 'info').length,
  });
}

function readsOf(operations: readonly Operation[]): Read[] {
  const reads: Read[] = [];
  for (const operation of operations) {
    if (operation.f === 'transfer') continue;
    if (operation.f !== 'read') throw new Error(`the bank has no "${operation.f}" operation (at ${operation.index})`);
    if (operation.type === 'ok') reads.push({ operation, balances: balancesOf(operation) });
  }
  return reads;
}

function balancesOf({ output, index }: Operation): Map<string, Json> {
  if (output === null || typeof output !== 'object' || Array.isArray(output))
    throw new Error(`the read at ${index} did not return an object of balances`);
  return new Map(Object.entries(output));
}

function expectedOf(reads: readonly Read[], { total, accounts }: BankOptions): Expected {
  const first = reads[0];
  return {
    total: total ?? (first === undefined ? 0 : totalOf(first)),
    accounts: new Set(accounts ?? first?.balances.keys()),
    shownBy: first === undefined ? [] : [first.operation],
  };
}

function totalOf({ balances }: Read): number {
  let total = 0;
  for (const balance of balances.values()) total += balance as number;
  return total;
}

/** Returns true if a balance is not a number; such a read is not checked further. */
function findBadBalances(findings: Findings, { operation, balances }: Read): boolean {
  const bad = [...balances].filter(([, balance]) => !Number.isFinite(balance));
  if (bad.length === 0) return false;
  const shown = bad.map(([account, balance]) => `${account} as ${JSON.stringify(balance)}`).join(', ');
  findings.add('bad-balance', `a read shows ${shown}: a balance must be a number`, [operation]);
  return true;
}

function findNegative(findings: Findings, { operation, balances }: Read): void {
  const negative = [...balances].filter(([, balance]) => (balance as number) < 0);
  if (negative.length === 0) return;
  const shown = negative.map(([account, balance]) => `${account} at ${balance}`).join(', ');
  const message = `a read shows ${shown}: no transfer may overdraw an account`;
  findings.add('negative-balance', message, [operation]);
}

/** Returns true if accounts are missing or unknown, in which case the total is meaningless. */
function findOtherAccounts(findings: Findings, { operation, balances }: Read, expected: Expected): boolean {
  const missing = [...expected.accounts].filter((account) => !balances.has(account));
  const unknown = [...balances.keys()].filter((account) => !expected.accounts.has(account));
  const shownBy = [...expected.shownBy, operation];
  if (missing.length > 0)
    findings.add('missing-account', `a read lacks ${missing.join(', ')}: no account is ever closed`, shownBy);
  if (unknown.length > 0)
    findings.add('unknown-account', `a read shows ${unknown.join(', ')}: no account is ever opened`, shownBy);
  return missing.length + unknown.length > 0;
}

function findWrongTotal(findings: Findings, read: Read, expected: Expected): void {
  const total = totalOf(read);
  if (total === expected.total) return;
  const message = `a read shows ${total} in total instead of ${expected.total}: transfers only move money`;
  findings.add('wrong-total', message, [...expected.shownBy, read.operation]);
}
