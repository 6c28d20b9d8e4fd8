import { setImmediate } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { StoreWrites } from './write-order.js';

type Kind = 'unsynced' | 'synced' | 'independent';

/** A call to the disk whose result the test delivers. */
class Call {
  succeed: () => void = () => expect.fail('the call has not started');
  fail: () => void = this.succeed;

  readonly run = (): Promise<void> =>
    new Promise((resolve, reject) => {
      this.succeed = resolve;
      this.fail = () => reject(new Error('disk failed'));
    });
}

class Write extends Call {
  outcome: 'pending' | 'acknowledged' | 'rejected' = 'pending';

  constructor(writes: StoreWrites, kind: Kind) {
    super();
    writes[kind](this.run).then(
      () => {
        this.outcome = 'acknowledged';
      },
      () => {
        this.outcome = 'rejected';
      },
    );
  }
}

/** Delivers a result, and lets everything that waits for it continue. */
async function deliver(result: () => void): Promise<void> {
  result();
  await setImmediate();
}

const newWrites = (): StoreWrites => new StoreWrites(async () => {});

describe.each<[Kind, Kind]>([
  ['unsynced', 'unsynced'],
  ['unsynced', 'synced'],
  ['synced', 'unsynced'],
  ['synced', 'synced'],
])('two concurrent writes, %s and %s', (firstKind, secondKind) => {
  const start = (writes: StoreWrites): [Write, Write] => [new Write(writes, firstKind), new Write(writes, secondKind)];

  it('are both rejected if the failure of the first is reported last', async () => {
    const [first, second] = start(newWrites());
    await deliver(second.succeed);
    await deliver(first.fail);
    expect([first.outcome, second.outcome]).toEqual(['rejected', 'rejected']);
  });

  it('are both rejected if the second fails, because it may have reached the log first', async () => {
    const [first, second] = start(newWrites());
    await deliver(first.succeed);
    await deliver(second.fail);
    expect([first.outcome, second.outcome]).toEqual(['rejected', 'rejected']);
  });

  it('do not make a failure wait', async () => {
    const [first, second] = start(newWrites());
    await deliver(second.fail);
    expect([first.outcome, second.outcome]).toEqual(['pending', 'rejected']);
  });

  it('do not wait for a write that has started after their result', async () => {
    const writes = newWrites();
    const [first, second] = start(writes);
    await deliver(first.succeed);
    const third = new Write(writes, 'unsynced');
    await deliver(second.succeed);
    expect([first.outcome, second.outcome]).toEqual(['acknowledged', 'pending']);
    await deliver(third.succeed);
    expect([second.outcome, third.outcome]).toEqual(['acknowledged', 'acknowledged']);
  });
});

it('a synced write is rejected if a concurrent sync of the older logs fails', async () => {
  const [failing, succeeding] = [new Call(), new Call()];
  const syncs = [failing, succeeding];
  const writes = new StoreWrites(() => (syncs.shift() as Call).run());
  await writes.unsynced(async () => {});
  const [first, second] = [new Write(writes, 'synced'), new Write(writes, 'synced')];
  await deliver(first.succeed);
  await deliver(second.succeed);
  await deliver(succeeding.succeed);
  await deliver(failing.fail);
  expect([first.outcome, second.outcome]).toEqual(['rejected', 'rejected']);
});

it.each<[Kind, Kind]>([
  ['independent', 'synced'],
  ['synced', 'independent'],
])('a write to the log and one to another file do not wait for each other (%s, %s)', async (slowKind, fastKind) => {
  const writes = newWrites();
  const [slow, fast] = [new Write(writes, slowKind), new Write(writes, fastKind)];
  await deliver(fast.succeed);
  expect([slow.outcome, fast.outcome]).toEqual(['pending', 'acknowledged']);
});
