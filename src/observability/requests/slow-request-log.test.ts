import { describe, expect, it } from 'vitest';
import { DiagnosticsService } from '../../../proto/gen/diagnostics.js';
import { KVService, RangeRequest } from '../../../proto/gen/rpc.js';
import { beginWait, CallRecord, onBehalfOf } from '../../rpc/call-record.js';
import type { LogFields, Logger } from '../../runtime/ports.js';
import { type MethodInfo, methodInfo } from '../../server/method-info.js';
import { KEY_BYTES_MAX } from './request-facts.js';
import { LINES_BURST_MAX, RECENT_MAX, SlowRequestLog } from './slow-request-log.js';

const RANGE = methodInfo(KVService.range) as MethodInfo<unknown>;

function setup() {
  const lines: LogFields[] = [];
  const logger = { warn: (fields, message) => void lines.push({ ...fields, message }) } as Logger;
  const log = new SlowRequestLog({ logger, clock: { monotonicMs: () => 0, wallMs: () => 5 } }, () => undefined);
  /** Completes a read that spends `readMs` in its handler and `sendMs` in the transport. */
  const read = (atMs: number, readMs: number, sendMs = 0, change: (call: CallRecord) => void = () => {}): void => {
    const call = new CallRecord(RANGE, { peer: 'app:1', commonName: undefined, metadata: new Map() }, atMs);
    call.startedMs = atMs;
    call.request = rangeOf(Buffer.from('key'));
    change(call);
    call.handled(0, atMs + readMs, 10, 20);
    call.complete(atMs + readMs + sendMs);
    log.completed(call, RANGE);
  };
  return { lines, log, read };
}

const rangeOf = (key: Uint8Array): RangeRequest => RangeRequest.decode(RangeRequest.encode({ key }));

describe('the slow-request log', () => {
  it('applies one threshold to reading and another to the whole request', () => {
    const { lines, log, read } = setup();
    read(0, 100, 200);
    read(0, 101);
    read(0, 1, 300, (call) => Object.assign(call, { user: 'alice' }));
    expect(lines).toMatchObject([
      {
        message: 'apply request took too long',
        slowestStage: 'read',
        remote: 'app:1',
        requestBytes: 10,
        responseBytes: 20,
      },
      { message: 'request took too long', user: 'alice', tookMs: 301, stagesMs: { read: 1, send: 300 } },
    ]);
    expect([log.count, log.slowApplies]).toEqual([2, 1]);
  });

  it("omits the doctor's own request", () => {
    const { lines, log } = setup();
    const doctor = methodInfo(DiagnosticsService.doctor) as MethodInfo<unknown>;
    const call = new CallRecord(doctor, { peer: 'app:1', commonName: undefined, metadata: new Map() }, 0);
    call.complete(2_000);
    log.completed(call, doctor);
    expect([lines, log.count]).toEqual([[], 0]);
  });

  it('describes the slowest of several partitions that a read waits for', () => {
    const { lines, read } = setup();
    read(0, 500, 0, (call) => {
      for (const [group, stepMs, endedMs] of [
        [1, 5, 5],
        [2, 20, 490],
        [3, 30, 30],
      ] as const) {
        const wait = onBehalfOf(call, (id: number, ms: number) => beginWait('readIndex', id, ms), group, 1);
        Object.assign(wait ?? {}, { stepMs, endedMs });
      }
    });
    expect(lines).toMatchObject([{ partition: 2, stagesMs: { queue: 1, readIndex: 29, apply: 460, read: 10 } }]);
    expect(beginWait('readIndex', 1, 0)).toBeUndefined();
  });

  it('does not blame a refresh that a read began but did not wait for', () => {
    const { lines, read } = setup();
    read(0, 500, 0, (call) => onBehalfOf(call, (id: number, ms: number) => beginWait('readIndex', id, ms), 1, 1));
    expect(lines[0]?.['stagesMs']).toEqual({ read: 500 });
  });

  it('limits its rate, reports what it left out, and still logs a much slower request', () => {
    const { lines, log, read } = setup();
    for (let i = 0; i < 1_000; i++) read(1_000, 200);
    expect([lines.length, log.count]).toEqual([LINES_BURST_MAX, 1_000]);
    read(0, 1_200);
    expect(lines.at(-1)).toMatchObject({ tookMs: 1_200, suppressed: 1_000 - LINES_BURST_MAX });
    for (let ms = 1_010; ms <= 201_000; ms += 10) read(ms, 200);
    expect(lines.length - LINES_BURST_MAX).toBeGreaterThanOrEqual(199);
    expect(lines.length - LINES_BURST_MAX).toBeLessThanOrEqual(225);
    expect(log.recent()).toHaveLength(RECENT_MAX);
  });

  it('escapes and truncates keys, and names none for a request that was not admitted', () => {
    const { lines, read } = setup();
    for (const key of [Buffer.from('é\x1b[2J\u202e'), Buffer.of(0x61, 0xff, 0), Buffer.alloc(10_000, 'k'), undefined])
      read(0, 400, 0, (call) => Object.assign(call, { request: key && rangeOf(key) }));
    const keys = ['é\\u001b[2J\\u202e', 'a\\xff\\x00', 'k'.repeat(KEY_BYTES_MAX), undefined];
    expect(lines.map(({ key }) => key)).toEqual(keys);
  });
});
