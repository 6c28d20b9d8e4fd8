// Checks that a watch received the full history of its range, from its start revision until its cancellation, without
// gaps or duplicates, and that its progress notifications are correct. Checks of single responses use `assert`, because
// `expect` would take most of a test's time.

import assert from 'node:assert/strict';
import { expect } from 'vitest';
import { EventType } from '../../../proto/gen/kv.js';
import { FilterType, type WatchResponse } from '../../../proto/gen/rpc.js';
import type { RevisionEvents } from '../../../src/mvcc/state-machine-types.js';

export interface ExpectedWatch {
  readonly id: number;
  readonly key: string;
  readonly end: string | undefined;
  readonly start: number;
  readonly prevKv: boolean;
  readonly fragment: boolean;
  readonly filters: FilterType[];
}

interface History {
  /** All events, in revision order. */
  readonly log: readonly RevisionEvents[];
  readonly compactRevision: number;
}

/** The events below revision `end` that the watch must receive. */
function history(log: History['log'], w: ExpectedWatch, end: number): string[] {
  const out: string[] = [];
  for (const { revision, events } of log) {
    if (revision < w.start || revision >= end) continue;
    for (const e of events) {
      const key = Buffer.from(e.kv.key).toString('latin1');
      const inRange = w.end === undefined ? key === w.key : key >= w.key && (w.end === '\0' || key < w.end);
      if (!inRange || w.filters.includes(e.type === 'put' ? FilterType.NOPUT : FilterType.NODELETE)) continue;
      out.push(`${revision} ${e.type} ${key} ${e.kv.value.length}`);
    }
  }
  return out;
}

function events(responses: readonly WatchResponse[]): string[] {
  return responses.flatMap((r) =>
    r.events.map((e) => {
      const type = e.type === EventType.PUT ? 'put' : 'delete';
      return `${e.kv!.modRevision} ${type} ${Buffer.from(e.kv!.key).toString('latin1')} ${e.kv!.value.length}`;
    }),
  );
}

export function checkWatch(all: History, w: ExpectedWatch, responses: readonly WatchResponse[]): void {
  const own = responses.filter((r) => r.watchId === w.id);
  expect(own[0]?.created).toBe(true);
  expect(own.slice(1).some((r) => r.created)).toBe(false);
  const canceled = own.findIndex((r) => r.canceled);
  if (canceled >= 0) expect(canceled).toBe(own.length - 1);
  const got = events(own);
  const wanted = history(all.log, w, Number.POSITIVE_INFINITY);
  if (canceled < 0) expect(got).toEqual(wanted);
  else expect(got).toEqual(wanted.slice(0, got.length));
  const last = own.at(-1)!;
  if (last.compactRevision > 0) {
    // A watch may be cancelled as compacted only if its next event's revision could really have been compacted.
    const delivered = Number(got.at(-1)?.split(' ')[0] ?? 0);
    expect(Math.max(w.start, delivered + 1)).toBeLessThan(all.compactRevision + 1);
  }
  checkShape(w, own);
}

/**
 * Checks that responses other than fragments hold whole revisions, that headers have the newest revision, and that
 * prev_kv is set only on request.
 */
function checkShape(w: ExpectedWatch, own: readonly WatchResponse[]): void {
  let before = 0;
  let inFragments = false;
  for (const r of own) {
    const revisions = r.events.map((e) => e.kv!.modRevision);
    if (revisions.length === 0) continue;
    assert(w.prevKv || r.events.every((e) => e.prevKv === undefined), 'prev_kv was not requested');
    assert.deepEqual(
      revisions,
      revisions.toSorted((a, b) => a - b),
    );
    assert(inFragments || revisions[0]! > before, `revision ${revisions[0]} follows ${before}`);
    if (r.fragment) assert(w.fragment, 'fragments were not requested');
    else assert.equal(revisions.at(-1), r.header!.revision);
    inFragments = r.fragment;
    before = revisions.at(-1)!;
  }
  expect(inFragments).toBe(false);
}

/** Checks that, for the watches it covers, a progress notification for revision R follows all events up to R, and no others. */
export function checkProgress(watches: readonly ExpectedWatch[], responses: readonly WatchResponse[]): void {
  const told = new Map<number, number>();
  const open = new Set<number>();
  let delivered = 0;
  for (const r of responses) {
    delivered = Math.max(delivered, r.events.at(-1)?.kv?.modRevision ?? 0);
    if (r.created) open.add(r.watchId);
    const progress = told.get(r.watchId) ?? 0;
    for (const { kv } of r.events)
      assert(kv!.modRevision > progress, `event ${kv!.modRevision} follows progress ${progress}`);
    if (r.created || r.canceled || r.events.length > 0) continue;
    const revision = r.header!.revision;
    if (r.watchId === -1) expect(revision).toBeGreaterThanOrEqual(Math.max(delivered, ...told.values()));
    if (r.watchId === -1) for (const id of open) told.set(id, Math.max(told.get(id) ?? 0, revision));
    else {
      assert(
        watches.some((w) => w.id === r.watchId),
        `progress for unknown watch ${r.watchId}`,
      );
      told.set(r.watchId, revision);
    }
  }
}
