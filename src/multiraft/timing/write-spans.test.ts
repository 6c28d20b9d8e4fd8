import { describe, expect, it } from 'vitest';
import { encodeCommand, stamp } from '../../mvcc/format/command.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { type Entry, EntryType } from '../../raft/raft-types.js';
import type { Tracer } from '../../rpc/tracer.js';
import { LogTimeline } from './log-timeline.js';
import { TRACED_WRITE_MS_MAX, TRACED_WRITES_MAX, WriteSpans } from './write-spans.js';

const PARENT = { traceparent: 'parent', tracestate: '' };
const command = (request: number): Uint8Array => encodeCommand(CommandKind.put, 1n, request, Buffer.of());
const entry = (index: number, term: number): Entry => ({ index, term, type: EntryType.normal, data: Buffer.of() });

function setup() {
  const clock = { ms: 0 };
  const events: string[] = [];
  const tracer: Tracer = {
    exported: 0,
    dropped: 0,
    start: (name) => ({
      traceId: '',
      context: { traceparent: name, tracestate: '' },
      child: (stage, fromMs, toMs) => void events.push(`${stage} ${fromMs}-${toMs}`),
      end: (_endMs, _attributes, error = 'ok') => void events.push(`${name}: ${error}`),
    }),
  };
  const timeline = new LogTimeline(() => clock.ms);
  return { clock, events, timeline, spans: new WriteSpans(1, tracer, timeline, () => clock.ms) };
}

describe('the spans of writes', () => {
  it('send their context beside the entry, also after it is applied, but not beside another entry at its index', () => {
    const { spans, timeline } = setup();
    spans.accept(command(2), PARENT);
    spans.appended([stamp(command(1), 7), stamp(command(2), 8)], 10, 3);
    timeline.appended(10, 11);
    timeline.synced(11);
    timeline.applied(11);
    spans.advanced(() => 3);
    expect(spans.tracesOf([entry(10, 3), entry(11, 3)])).toEqual([
      { position: 1, traceparent: 'raft.leader', tracestate: '' },
    ]);
    expect(spans.tracesOf([entry(11, 4)])).toEqual([]);
  });

  it("show a follower's sync that ends after the entry is applied, once although the entry was resent", () => {
    const { spans, timeline, clock, events } = setup();
    for (let i = 0; i < 2; i++) spans.received([entry(1, 1)], [{ position: 0, ...PARENT }]);
    timeline.appended(1, 1);
    clock.ms = 2;
    timeline.committed(1);
    timeline.applied(1);
    spans.advanced(() => 1);
    clock.ms = 90;
    timeline.synced(1);
    spans.advanced(() => 1);
    expect(events).toEqual(['logSync 0-90', 'replicate 0-2', 'apply 2-2', 'raft.follower: ok']);
  });

  it('fail if another leader replaces the entry', () => {
    const { spans, timeline, events } = setup();
    spans.received([entry(1, 1)], [{ position: 0, ...PARENT }]);
    timeline.appended(1, 1);
    timeline.synced(1);
    timeline.applied(1);
    spans.advanced(() => 2);
    expect(events).toEqual(['raft.follower: another leader replaced the entry']);
  });

  it('are limited in number, and all end even if nothing commits', () => {
    const { spans, clock, events } = setup();
    for (let i = 0; i < TRACED_WRITES_MAX + 5; i++) spans.accept(command(i), PARENT);
    spans.appended([command(0)], 1, 1);
    clock.ms = TRACED_WRITE_MS_MAX;
    spans.expire();
    expect(events).toHaveLength(TRACED_WRITES_MAX);
    expect(events.at(-1)).toBe('raft.leader: the entry was not synced and applied in time');
    expect(spans.tracesOf([entry(1, 1)])).toBeUndefined();
  });
});
