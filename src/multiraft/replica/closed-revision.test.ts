import { describe, expect, it } from 'vitest';
import { ClosedRevisionTracker } from './closed-revision.js';

const opened = (revision: number, appliedIndex: number) => {
  const store = { revision, appliedIndex };
  return { store, resolved: new ClosedRevisionTracker(store) };
};

describe('the revision up to which a replica has applied all writes', () => {
  it('starts at the applied revision', () => {
    const { store, resolved } = opened(7, 3);
    expect([resolved.revision, resolved.asOfMs]).toEqual([7, Number.NEGATIVE_INFINITY]);
    store.revision = 9;
    expect(resolved.revision).toBe(9);
  });

  it('D1: advances to a revision announced by the leader once the announced index is applied', () => {
    const { store, resolved } = opened(7, 3);
    resolved.told(5, 20);
    resolved.told(3, 12);
    expect(resolved.revision).toBe(12);
    store.appliedIndex = 4;
    resolved.applied();
    expect(resolved.revision).toBe(12);
    store.appliedIndex = 5;
    resolved.applied();
    expect(resolved.revision).toBe(20);
  });

  it('never decreases when updates arrive late', () => {
    const { resolved } = opened(7, 3);
    resolved.reached(30, 500);
    resolved.reached(20, 400);
    resolved.told(1, 10);
    expect([resolved.revision, resolved.asOfMs]).toEqual([30, 500]);
  });

  it('advances even if the leader announces revisions faster than entries are applied', () => {
    const { store, resolved } = opened(0, 0);
    for (let index = 1; index <= 100; index++) {
      resolved.told(index, index * 10);
      store.appliedIndex = Math.max(0, index - 10);
      resolved.applied();
    }
    expect(resolved.revision).toBeGreaterThan(0);
    store.appliedIndex = 100;
    resolved.applied();
    expect(resolved.revision).toBe(1_000);
  });
});
