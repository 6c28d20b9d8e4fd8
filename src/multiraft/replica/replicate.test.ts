import { describe, expect, it, vi } from 'vitest';
import { turn } from '../../../test/support/fakes/scheduler.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import { NO_CONF } from '../../raft/conf-change.js';
import { type Entry, EntryType, type RaftCore, type Ready } from '../../raft/raft-types.js';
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

it.each([false, true])('a log write is acknowledged when it ends, unless the replica is closed (%s)', (isClosed) => {
  const [submit, send, persisted] = [vi.fn(), vi.fn(), vi.fn()];
  const parts = { log: { firstIndex: 1, submit }, raft: { persisted } };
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
