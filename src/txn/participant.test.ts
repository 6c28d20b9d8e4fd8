import { describe, expect, it } from 'vitest';
import { OpenTxns } from './participant.js';

/**
 * Simulates closing a revision. `told` collects the callback's results: the index to wait for, or undefined on failure.
 */
function claim(open: OpenTxns): { readonly waits: boolean; told: (number | undefined)[] } {
  const told: (number | undefined)[] = [];
  return { waits: open.whenFinished((index) => told.push(index)), told };
}

describe('open transactions of a group', () => {
  it('delay closing a revision until the last one ends, and report the highest index', () => {
    const open = new OpenTxns(() => undefined);
    open.lead(2);
    open.begins(2, 'a');
    open.begins(2, 'b');
    const { waits, told } = claim(open);
    open.begins(2, 'c');
    open.ended(2, 'b', 9);
    expect([waits, told]).toEqual([true, []]);
    open.ended(2, 'a', 7);
    expect(told).toEqual([9]);
  });

  it('include the transaction that is prepared in the applied state', () => {
    const open = new OpenTxns(() => 'prepared');
    open.lead(3);
    const { waits, told } = claim(open);
    open.ended(3, 'prepared', 4);
    expect([waits, told]).toEqual([true, [4]]);
  });

  it('fail their waiters when the leader term ends', () => {
    const open = new OpenTxns(() => undefined);
    open.lead(2);
    open.begins(2, 'a');
    const { told } = claim(open);
    open.lead(0);
    expect(told).toEqual([undefined]);
  });

  it('ignore a late begin from an earlier term, which would never be ended', () => {
    const open = new OpenTxns(() => undefined);
    open.lead(2);
    open.lead(4);
    open.begins(2, 'late');
    expect(claim(open).waits).toBe(false);
  });

  it('ignore a late end from an earlier term, because the log may contain the prepare', () => {
    const open = new OpenTxns(() => 'prepared');
    open.lead(2);
    open.begins(2, 'prepared');
    open.lead(4);
    const { told } = claim(open);
    open.ended(2, 'prepared', 0);
    expect(told).toEqual([]);
  });
});
