import { describe, expect, it } from 'vitest';
import { KVService, LeaseService, MaintenanceService, WatchService } from '../../../proto/gen/rpc.js';
import { Code, errors, RpcError } from '../../../src/errors.js';
import { Availability, EVERYWHERE, REACTION_MS } from './availability.js';
import { type FailedCall, type FailureKind, kindOf, PATIENCE_MS } from './failed-calls.js';

const WATCH = WatchService.watch.path;
const DEADLINE = new RpcError(Code.deadlineExceeded, 'Deadline exceeded');
const CANCELLED = new RpcError(Code.canceled, 'Cancelled on client');
const PUT: FailedCall = {
  client: 'c',
  member: 'n1',
  path: KVService.put.path,
  error: errors.timeout(),
  startMs: 0,
  endMs: 0,
};

it.each<[string, FailureKind, Partial<FailedCall>]>([
  ['a missing lease', 'caller', { error: errors.leaseNotFound() }],
  ['a large transaction', 'caller', { error: errors.txnTooLarge() }],
  ['a short deadline', 'caller', { error: DEADLINE, endMs: PATIENCE_MS - 1 }],
  ['a defragmentation', 'caller', { path: MaintenanceService.defragment.path }],
  ['a closed watch', 'caller', { path: WATCH, error: CANCELLED, endMs: 60_000 }],
  ['a long deadline', 'failed', { error: DEADLINE, endMs: PATIENCE_MS }],
  ['an abandoned request', 'failed', { error: CANCELLED, endMs: PATIENCE_MS }],
  ['an alarm', 'failed', { error: errors.corrupt() }],
  ['a full queue', 'failed', { error: errors.tooManyRequests() }],
  ['a stop during a watch', 'interrupted', { path: WATCH, error: errors.stopped() }],
  ['"no leader" on request', 'interrupted', { path: WATCH, error: errors.noLeader(), needsLeader: true }],
  ['"no leader" for keep-alives', 'interrupted', { path: LeaseService.leaseKeepAlive.path, error: errors.noLeader() }],
  ['"no leader" for a plain watch', 'final', { path: WATCH, error: errors.noLeader() }],
  ['a full queue for a watch', 'final', { path: WATCH, error: errors.tooManyRequests(), needsLeader: true }],
])('%s is of the kind %s', (_, kind, fields) => {
  expect(kindOf({ ...PUT, ...fields })).toBe(kind);
});

describe('a fault', () => {
  const anomaliesOf = (scope: string, fields: Partial<FailedCall> = {}): string[] => {
    const anomalies: string[] = [];
    const availability = new Availability(anomalies);
    availability.noteFault(scope, 'a fault', 0);
    availability.noteFault(scope, 'an earlier fault', -1_000);
    for (let i = 0; i < 2; i++) availability.checkCall({ ...PUT, ...fields });
    return anomalies;
  };

  it.each(['n1', 'c', EVERYWHERE])('of %s explains the requests that start within the reaction time', (scope) => {
    expect(anomaliesOf(scope, { startMs: REACTION_MS, endMs: 2 * REACTION_MS })).toEqual([]);
    expect(anomaliesOf(scope, { startMs: REACTION_MS + 1 })).toEqual([expect.stringContaining('request timed out')]);
  });

  it('of another member explains nothing', () => {
    expect(anomaliesOf('n2')).toHaveLength(1);
  });

  it('explains the end of a stream only if it is recent by then', () => {
    expect(anomaliesOf('n1', { path: WATCH, endMs: REACTION_MS })).toEqual([]);
    expect(anomaliesOf('n1', { path: WATCH, endMs: REACTION_MS + 1 })).toHaveLength(1);
  });

  it('never explains a watch that ends for good', () => {
    expect(anomaliesOf(EVERYWHERE, { path: WATCH, error: errors.noLeader() })).toEqual([
      expect.stringContaining('does not reopen'),
    ]);
  });
});
