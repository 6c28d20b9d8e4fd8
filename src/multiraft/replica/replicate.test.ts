import { describe, expect, it } from 'vitest';
import { turn } from '../../../test/support/fakes/scheduler.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import { NO_CONF } from '../../raft/conf-change.js';
import { type Entry, EntryType, type RaftCore } from '../../raft/raft-types.js';
import { Applier } from './replicate.js';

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
