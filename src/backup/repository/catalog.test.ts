import { describe, expect, it } from 'vitest';
import { type Catalog, catalogOf, expired } from './catalog.js';
import { divergedKey, fullKey, historyName, historyOf, logObjectKey, NO_RUN, type Run } from './names.js';

const HISTORY = historyName(0xabn, 7n);
const A: Run = { id: '1.a', start: 0, parent: NO_RUN };
const B: Run = { id: '2.b', start: 2, parent: A.id };

/** The time of a revision is 1,000 times its number. */
const object = (run: Run, first: number, last: number, after: number, revision: number): string =>
  logObjectKey(HISTORY, { run, first, last, after, revision, fromMs: after * 1_000, toMs: revision * 1_000 });
const full = (run: Run, seq: number, revision: number): string =>
  fullKey(HISTORY, { runId: run.id, seq, revision, timeMs: revision * 1_000 });
const listed = (keys: readonly string[]): Catalog =>
  catalogOf(
    HISTORY,
    keys.map((key) => ({ key, bytes: 1 })),
  );
const rangesOf = ({ ranges }: Catalog): string[] => ranges.map((r) => `${r.full.revision}-${r.end.revision}`);
const slicesOf = ({ log }: Catalog): string[] => log.map((s) => `${s.object.run.id}:${s.from}-${s.to}`);

describe('the catalog', () => {
  const start = [full(A, 0, 10), object(A, 0, 0, 10, 20), object(A, 1, 1, 20, 30)];

  it('keeps clusters and incarnations apart', () => {
    expect(new Set([HISTORY, historyName(0xabn, 8n), historyName(0xacn, 7n)]).size).toBe(3);
    expect(historyOf(full(A, 0, 10))).toEqual({ name: HISTORY, layout: 1 });
  });

  it('leaves out what an old leader wrote after its successor began', () => {
    const catalog = listed([...start, object(A, 0, 3, 10, 45), object(B, 2, 4, 30, 50)]);
    expect(slicesOf(catalog)).toEqual(['1.a:0-1', '2.b:2-4']);
    expect(catalog.merged.map(({ key }) => key)).toEqual(start.slice(1));
    expect([rangesOf(catalog), catalog.gaps]).toEqual([['10-50'], []]);
  });

  it('prefers the writer that got further', () => {
    expect(rangesOf(listed([...start, object(A, 2, 2, 30, 90), object(B, 2, 2, 30, 40)]))).toEqual(['10-90']);
  });

  it("continues an old leader's late snapshot with its successor's log", () => {
    const catalog = listed([...start, object(A, 2, 3, 30, 35), full(A, 4, 36), object(B, 2, 2, 30, 50)]);
    expect(rangesOf(catalog)).toEqual(['10-50', '36-50']);
  });

  it('ends a range at compacted history', () => {
    const catalog = listed([...start, full(B, 2, 70), object(B, 2, 2, 70, 80)]);
    expect(rangesOf(catalog)).toEqual(['10-30', '70-80']);
    expect(catalog.gaps).toMatchObject([{ cause: 'compacted', from: { revision: 30 }, to: { revision: 70 } }]);
  });

  it('finds the gap before a snapshot that no log object follows yet', () => {
    const gap = { cause: 'compacted', firstRevision: 31, lastRevision: 69 };
    expect(listed([...start, full(B, 2, 70)]).gaps).toMatchObject([gap]);
    expect(listed([...start, full(A, 5, 70)]).gaps).toMatchObject([{ ...gap, cause: 'behind' }]);
  });

  it('extends a gap to the next snapshot, because the log before that cannot be restored', () => {
    const { gaps } = listed([...start, object(A, 3, 4, 40, 60), full(A, 4, 55)]);
    expect(gaps).toMatchObject([{ cause: 'missing', firstRevision: 31, lastRevision: 54 }]);
  });

  it('joins nothing to a history that the cluster has left, if an earlier release appends to it', () => {
    const catalog = listed([
      ...start,
      divergedKey(HISTORY, 1),
      object(B, 2, 2, 30, 40),
      object(B, 3, 3, 40, 50),
      full(B, 3, 45),
    ]);
    expect([rangesOf(catalog), catalog.gaps.map(({ cause }) => cause)]).toEqual([['10-30', '45-50'], ['diverged']]);
  });

  it('finds a missing log object even if it changed no key', () => {
    const catalog = listed([...start, object(A, 3, 3, 30, 40)]);
    expect([rangesOf(catalog), catalog.gaps.map(({ cause }) => cause)]).toEqual([['10-30'], ['missing']]);
  });

  it('finds that the first log objects are missing', () => {
    expect(listed([full(A, 0, 10), object(A, 1, 1, 20, 30)]).gaps).toMatchObject([{ cause: 'missing' }]);
  });

  it('begins with the snapshot of the writer that got further, if two have begun together', () => {
    const rival: Run = { ...A, id: '1.b' };
    const keys = [...start, object(rival, 0, 0, 15, 40)];
    expect(listed(keys).gaps).toMatchObject([{ cause: 'restarted' }]);
    const catalog = listed([...keys, full(rival, 0, 15)]);
    expect([rangesOf(catalog), catalog.gaps]).toEqual([['10-10', '15-40'], []]);
  });

  it('finds that a later writer could not continue from the first snapshot', () => {
    const later: Run = { ...A, id: '2.b' };
    const { gaps } = listed([full(A, 0, 10), full(later, 0, 15), object(later, 0, 0, 15, 40)]);
    expect(gaps).toMatchObject([{ cause: 'compacted' }]);
  });

  it('expires nothing that a point since the cutoff needs', () => {
    const later = [2, 3, 4, 5].map((seq) => object(B, seq, seq, 10 * seq + 10, 10 * seq + 20));
    const keys = [...start, ...later, full(B, 3, 45), full(B, 5, 62)];
    const pruned = (cutoffMs: number): Catalog => {
      const removed = expired(listed(keys), 70_000 - cutoffMs).map(({ key }) => key);
      return listed(keys.filter((key) => !removed.includes(key)));
    };
    expect(rangesOf(pruned(44_999))).toEqual(['10-70', '45-70', '62-70']);
    expect(rangesOf(pruned(61_999))).toEqual(['45-70', '62-70']);
    expect(rangesOf(pruned(1e12))).toEqual(['62-70']);
    expect(slicesOf(pruned(1e12))).toEqual(['2.b:4-4', '2.b:5-5']);
  });
});
