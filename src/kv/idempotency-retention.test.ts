import { expect, it } from 'vitest';
import { testJobs } from '../../test/support/fakes/jobs.js';
import { Scheduler } from '../../test/support/fakes/scheduler.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { unpackNumbers } from '../multiraft/transport/wire.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { startIdempotencyExpiry } from './idempotency-retention.js';

/**
 * A group that this node leads. `forgotten` collects the log indexes up to which it is told to drop idempotency
 * records.
 */
function ledGroup() {
  const forgotten: number[] = [];
  const store = { appliedIndex: 0, idempotency: { hasIdleSince: () => true } };
  const propose = async (kind: CommandKind, payload: Uint8Array): Promise<object> => {
    expect(kind).toBe(CommandKind.expireIdempotencyRecords);
    forgotten.push(unpackNumbers(payload, 1)[0] as number);
    return {};
  };
  const group = {
    store,
    propose,
    onLeadership: () => {},
    leadership: { ready: true, term: 1 },
  } as unknown as GroupHandle;
  return { group, store, forgotten };
}

it('keeps idempotency records for a minute of clock time, even if the node was paused', async () => {
  const scheduler = new Scheduler();
  const host = scheduler.host();
  const { group, store, forgotten } = ledGroup();
  startIdempotencyExpiry({ system: group, groups: [group] }, host.runtime.clock, testJobs(group, host.runtime));
  await scheduler.advance(limits.idempotencyRetentionMs);
  host.frozen = true;
  await scheduler.advance(2 * limits.idempotencyRetentionMs);
  store.appliedIndex = 10;
  host.frozen = false;
  await scheduler.advance(0.9 * limits.idempotencyRetentionMs);
  expect(Math.max(0, ...forgotten)).toBe(0);
  await scheduler.advance(1.2 * limits.idempotencyRetentionMs);
  expect(Math.max(0, ...forgotten)).toBe(10);
});
