import { describe, expect, it } from 'vitest';
import { Scheduler } from '../../../test/support/fakes/scheduler.js';
import { limits } from '../../limits.js';
import { decodeCommand, encodeCommand } from '../../mvcc/format/command.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { RevisionAssigner } from './revision-assigner.js';

interface PendingRequest {
  readonly count: number;
  readonly respond: (first: number) => void;
}

function setup(highest = 10) {
  const scheduler = new Scheduler();
  const { timers } = scheduler.host().runtime;
  const requests: PendingRequest[] = [];
  /** The revisions of the appended writes. */
  const log: number[] = [];
  const assigner = new RevisionAssigner({
    ask: (count) => new Promise((respond) => requests.push({ count, respond })),
    append: (_term, data) => {
      for (const bytes of data) log.push(decodeCommand(bytes).revision);
      return { ok: true, term: 3, firstIndex: log.length };
    },
    after: (ms, fn) => timers.after(ms, fn),
  });
  assigner.lead(3);
  assigner.open(3, highest);
  const write = (): void => {
    const command = encodeCommand(CommandKind.put, 1n, 1, Buffer.from('x'));
    assigner.add([command], () => {});
  };
  return { scheduler, assigner, requests, log, write };
}

describe('writes of a partition that is paused for a transaction', () => {
  it('request no revisions during the pause, and request them together afterwards (E4)', async () => {
    const { scheduler, assigner, requests, log, write } = setup();
    let quiet = false;
    assigner.hold(3, () => {
      quiet = true;
    });
    expect(quiet).toBe(true);
    write();
    write();
    expect(requests).toHaveLength(0);
    assigner.release(3, 50);
    expect(requests.map(({ count }) => count)).toEqual([2]);
    requests[0]?.respond(51);
    await scheduler.settle();
    expect(log).toEqual([51, 52]);
  });

  it('are appended before the pause takes effect if their request was already in flight', async () => {
    const { scheduler, assigner, requests, log, write } = setup();
    write();
    const events: string[] = [];
    assigner.hold(3, () => events.push(`quiet after ${log}`));
    write();
    requests[0]?.respond(11);
    await scheduler.settle();
    expect(events).toEqual(['quiet after 11']);
    expect(requests).toHaveLength(1);
    assigner.release(3, 12);
    expect(requests).toHaveLength(2);
  });

  it('abandon a request that times out, and ignore its late response (E4, B2)', async () => {
    const { scheduler, assigner, requests, log, write } = setup();
    write();
    let quiet = false;
    assigner.hold(3, () => {
      quiet = true;
    });
    await scheduler.advance(limits.revisionRetryMs);
    expect(quiet).toBe(true);
    requests[0]?.respond(11);
    await scheduler.settle();
    expect(log).toEqual([]);
    assigner.release(3, 12);
    requests[1]?.respond(13);
    await scheduler.settle();
    expect(log).toEqual([13]);
  });

  it('never get a revision below that of the entry appended during the pause (B3)', async () => {
    const { scheduler, assigner, requests, log, write } = setup();
    assigner.hold(3, () => {});
    write();
    assigner.release(3, 50);
    requests[0]?.respond(49);
    await scheduler.settle();
    expect(log).toEqual([]);
    requests[1]?.respond(51);
    await scheduler.settle();
    expect(log).toEqual([51]);
  });

  it('stay paused in the next term if a transaction is prepared (E7), but not for a pause of an earlier term', () => {
    const { assigner, requests, write } = setup();
    assigner.hold(3, () => {});
    assigner.lead(4);
    assigner.open(4, 10, true);
    write();
    assigner.release(3, 0);
    expect(requests).toHaveLength(0);
    assigner.release(4, 0);
    expect(requests).toHaveLength(1);
  });
});
