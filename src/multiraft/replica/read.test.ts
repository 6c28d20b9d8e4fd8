import { describe, expect, it } from 'vitest';
import { errors } from '../../errors.js';
import type { Ready } from '../../raft/raft-types.js';
import { GroupReads, type GroupReadsHost, Reads } from './read.js';

const settled = () => new Promise<void>((resolve) => queueMicrotask(() => queueMicrotask(resolve)));

function track(promise: Promise<unknown>) {
  const outcome = { state: 'waiting' };
  promise.then(
    () => {
      outcome.state = 'done';
    },
    (error: Error) => {
      outcome.state = error.message;
    },
  );
  return outcome;
}

describe('reads', () => {
  it('completes a read once the index of its round is applied', async () => {
    const reads = new Reads();
    const read = track(reads.add(1_000));
    const round = reads.begin(0);
    reads.confirm(round, { index: 9, term: 1, revision: 0 }, 7, 1);
    await settled();
    expect(read.state).toBe('waiting');
    reads.applied(8, 1);
    reads.applied(9, 1);
    await settled();
    expect(read.state).toBe('done');
    expect(reads.size).toBe(0);
  });

  it('never serves a read from a round that began before it arrived', async () => {
    const reads = new Reads();
    const early = track(reads.add(1_000));
    const round = reads.begin(0);
    const late = track(reads.add(1_000));
    expect(reads.wantsRound).toBe(false);
    reads.confirm(round, { index: 5, term: 1, revision: 0 }, 5, 1);
    await settled();
    expect([early.state, late.state]).toEqual(['done', 'waiting']);
    expect(reads.wantsRound).toBe(true);
  });

  it('moves the reads of a lost round to the next, and ignores the late response of the lost round', async () => {
    const reads = new Reads();
    const read = track(reads.add(1_000));
    const lost = reads.begin(0);
    reads.retryAny();
    const next = reads.begin(0);
    reads.confirm(lost, { index: 1, term: 1, revision: 0 }, 1, 1);
    await settled();
    expect(read.state).toBe('waiting');
    reads.confirm(next, { index: 1, term: 1, revision: 0 }, 1, 1);
    await settled();
    expect(read.state).toBe('done');
  });

  it('fails reads past their deadline at every stage', async () => {
    const reads = new Reads();
    const confirmed = track(reads.add(10));
    reads.confirm(reads.begin(0), { index: 99, term: 1, revision: 0 }, 0, 1);
    const inRound = track(reads.add(10));
    reads.begin(0);
    const arriving = track(reads.add(10));
    const patient = track(reads.add(50));
    reads.expire(10, errors.timeout);
    await settled();
    expect([confirmed, inRound, arriving].map((r) => r.state)).toEqual(Array(3).fill('etcdserver: request timed out'));
    expect(patient.state).toBe('waiting');
    expect(reads.size).toBe(1);
    expect(reads.wantsRound).toBe(true);
  });
});

it('confirmState resolves once the commit index of its quorum round is applied', async () => {
  const requested: number[] = [];
  const store = { appliedIndex: 7, appliedTerm: 1, revision: 0 };
  const raft = { readIndex: (context: number) => ({ ok: requested.push(context) > 0 }) };
  const reads = new GroupReads({ store, raft, scheduleOutput() {}, schedule() {} } as unknown as GroupReadsHost);
  const confirm = (index: number) => {
    const state = track(reads.confirmState());
    reads.ended({ readStates: [{ context: requested.at(-1), index }], readsDropped: [] } as unknown as Ready);
    return state;
  };
  const [now, later, never] = [confirm(7), confirm(9), confirm(10)];
  await settled();
  expect([now.state, later.state]).toEqual(['done', 'waiting']);
  reads.applied(9, 1);
  await settled();
  expect([later.state, never.state]).toEqual(['done', 'waiting']);
  reads.leaderChanged();
  await settled();
  expect(never.state).toBe(errors.leaderChanged().message);
  const left = confirm(10);
  reads.fail(errors.replicaGone);
  await settled();
  expect(left.state).toBe(errors.replicaGone().message);
});

it.each([
  ['the commit index in a sole partition', true, 20, 8],
  ['the whole log if the sequencer may have taken over', true, 21, 12],
  ['the whole log if the sequencer assigns revisions', false, 20, 12],
])('a read waits for %s', (_, numbersItself, revision, index) => {
  const reads = new GroupReads({
    store: { appliedIndex: 7, revision: 20, routing: { numbersItself } },
    raft: { term: 1, leaderReady: true, commit: 8, lastIndex: 12, readIndex: () => ({ ok: true }) },
    assigner: { whenSettled: () => false },
    seen: { revision },
    openWork() {},
    scheduleOutput() {},
  } as unknown as GroupReadsHost);
  const points: unknown[] = [];
  reads.closeRevision({ made: (point) => points.push(point), failed: () => points.push('failed') });
  expect(points).toEqual([]);
  reads.ended({ readStates: [{ context: 1, index: 8 }], readsDropped: [] } as unknown as Ready);
  expect(points).toEqual([{ index, term: 1, revision }]);
});
