import { describe, expect, it, vi } from 'vitest';
import { ManualLoop } from '../../../test/support/fakes/manual-loop.js';
import { turn } from '../../../test/support/fakes/scheduler.js';
import { limits } from '../../limits.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import { NO_CONF } from '../../raft/conf-change.js';
import { type Entry, EntryType, type RaftCore, type Ready } from '../../raft/raft-types.js';
import { realTimers } from '../../runtime/real.js';
import type { GroupParts } from './replica-context.js';
import { Appender, type AppenderHost, Applier } from './replicate.js';

const entry = (index: number, type: EntryType): Entry => ({ index, term: 1, type, data: Buffer.alloc(0) });

describe('a configuration change', () => {
  it('is synced before it becomes visible and before later entries are applied', async () => {
    const seen: string[] = [];
    let synced = (): void => {};
    const store = {
      appliedIndex: 0,
      apply: async (entries: readonly Entry[]) => {
        store.appliedIndex = entries.at(-1)?.index ?? 0;
        seen.push(`applied ${store.appliedIndex}`);
      },
    };
    const applier = new Applier(
      { applyConfChange: () => NO_CONF } as unknown as RaftCore,
      store as unknown as MvccStore,
      realTimers,
      {
        visible: () => seen.push(`visible ${store.appliedIndex}`),
        configured: () => new Promise((resolve) => (synced = resolve)),
        failed: (error) => seen.push(String(error)),
      },
    );
    applier.add([entry(1, EntryType.confChange), entry(2, EntryType.normal)]);
    await turn();
    expect(seen).toEqual(['applied 1']);
    synced();
    await turn();
    expect(seen).toEqual(['applied 1', 'visible 1', 'applied 2', 'visible 2', 'visible 2']);
  });
});

describe('a burst of committed entries', () => {
  /** Each entry takes 0.02 ms. `tick` adds entries, runs one event-loop tick and returns its duration. */
  function start() {
    const loop = new ManualLoop();
    const applied: number[] = [];
    const apply = async (entries: readonly Entry[]): Promise<void> => {
      for (const { index } of entries) applied.push(index);
      loop.nowMs += 0.02 * entries.length;
    };
    const applier = new Applier({} as never, { apply } as never, loop, { visible() {} } as never);
    let last = 0;
    const tick = (length = 0): Promise<number> =>
      loop.tick(() => applier.add(Array.from({ length }, () => entry(++last, EntryType.normal))));
    return { loop, applied, tick };
  }

  it('is applied in order over several short ticks', async () => {
    const { loop, applied, tick } = start();
    const durations = [await tick(5_000)];
    while (!loop.isIdle) durations.push(await tick());
    expect(applied).toEqual(Array.from({ length: 5_000 }, (_, i) => i + 1));
    expect(Math.max(...durations)).toBeLessThan(2.5 * limits.tickSliceMs);
  });

  it('leaves a bounded backlog if every tick brings more than its budget', async () => {
    const { applied, tick } = start();
    for (let i = 0; i < 100; i++) await tick(2_000);
    expect(200_000 - applied.length).toBeLessThanOrEqual(2_000 / limits.applySliceFractionMin);
  });
});

it.each([false, true])('a log write is acknowledged when it ends, unless the replica is closed (%s)', (isClosed) => {
  const [submit, send, persisted] = [vi.fn(), vi.fn(), vi.fn()];
  const parts = { log: { firstIndex: 1, hardState: { term: 0 }, submit }, raft: { persisted } };
  const host = { send, stepped() {}, timing: { appended() {}, committed() {}, synced() {} } };
  const appender = new Appender(parts as unknown as GroupParts, host as unknown as AppenderHost);
  appender.append({ entries: [entry(4, EntryType.normal)], messagesAfterPersist: ['first'] } as unknown as Ready);
  appender.append({ entries: [], messagesAfterPersist: ['second'] } as unknown as Ready);
  expect(send).not.toHaveBeenCalled();
  if (isClosed) appender.close();
  submit.mock.lastCall?.[2]();
  expect(send.mock.calls.flat()).toEqual(isClosed ? [] : ['first', 'second']);
  expect(persisted.mock.calls).toEqual(isClosed ? [] : [[1, 4]]);
});
