import { describe, expect, it } from 'vitest';
import { ChangeBatch } from '../../../proto/gen/changes.js';
import { SnapshotBlock, SnapshotHead } from '../../../proto/gen/snapshot.js';
import { realRandom } from '../../runtime/real.js';
import { MemoryStore } from './memory-store.js';
import { fullKey, historyName, NO_RUN } from './names.js';
import { Repository } from './repository.js';
import { type BackupTarget, type OpenedBackup, openBackup } from './restore-point.js';

const { signal } = new AbortController();
const HISTORY = historyName(1n, 1n);
const run = { id: '1.a', start: 0, parent: NO_RUN };

/** Batch N has revision N + 2, at a time of 1,000 times the revision. */
function writeLog(repository: Repository, first: number, last: number): Promise<void> {
  const batches = Array.from({ length: last - first + 1 }, (_, i) => first + i + 2).map((revision) => {
    const events = [{ kv: { key: Buffer.from('secret'), modRevision: revision } }];
    return ChangeBatch.encode({ after: revision - 1, revision, timeMs: revision * 1_000, events });
  });
  const times = { fromMs: (first + 2) * 1_000, toMs: (last + 2) * 1_000 };
  const name = { run, first, last, after: first + 1, revision: last + 2, ...times };
  return repository.writeLogObject(HISTORY, name, batches, signal);
}

async function backup(keys?: Uint8Array[]): Promise<{ store: MemoryStore; repository: Repository }> {
  const store = new MemoryStore();
  const repository = new Repository(store, { keys, random: realRandom });
  const head = { ...SnapshotHead.empty(), revision: 1, timeMs: 1_000 };
  async function* blocks(): AsyncGenerator<SnapshotBlock> {
    yield { ...SnapshotBlock.empty(), head };
  }
  await repository.writeFull(fullKey(HISTORY, { ...head, runId: run.id, seq: 0 }), blocks(), signal);
  for (const seq of [0, 1, 2]) await writeLog(repository, seq, seq);
  return { store, repository };
}

async function revisionsOf({ source }: OpenedBackup): Promise<unknown[]> {
  const revisions = [];
  for await (const { events } of source.blocks()) revisions.push(...events.map(({ kv }) => kv?.modRevision));
  return revisions;
}

const read = async (repository: Repository, target: BackupTarget): Promise<unknown[]> =>
  revisionsOf(await openBackup(repository, target, signal));

describe('opening a backup', () => {
  it('stops at a revision, at a time or at the end, and explains points outside the backup', async () => {
    const { repository } = await backup();
    expect(await read(repository, { revision: 3 })).toEqual([2, 3]);
    expect(await read(repository, { timeMs: 2_999 })).toEqual([2]);
    expect(await read(repository, {})).toEqual([2, 3, 4]);
    await expect(read(repository, { timeMs: 5 })).rejects.toThrow('begins at revision 1 (1970-01-01 00:00:01 UTC)');
    await expect(read(repository, { revision: 5 })).rejects.toThrow('ends at revision 4');
  });

  it('follows log objects that are merged after the listing', async () => {
    const { store, repository } = await backup();
    const opened = await openBackup(repository, {}, signal);
    for (const key of store.objects.keys()) if (key.endsWith('.log')) store.objects.delete(key);
    await writeLog(repository, 0, 5);
    expect(await revisionsOf(opened)).toEqual([2, 3, 4]);
  });

  it('reports a gap, several histories and a newer layout', async () => {
    const { store, repository } = await backup();
    await writeLog(repository, 4, 4);
    await expect(read(repository, { revision: 6 })).rejects.toThrow(/gap after revision 4 .* objects are missing/);
    await expect(read(repository, {})).rejects.toThrow(/revision 6 .* cannot be restored: .* gap .* choose revision 4/);
    expect(await read(repository, { revision: 4 })).toEqual([2, 3, 4]);
    store.objects.set('v1-1-2/full/x', Buffer.alloc(0));
    await expect(read(repository, {})).rejects.toThrow('choose one of v1-1-1, v1-1-2 with --history');
    expect(await read(repository, { history: HISTORY, revision: 2 })).toEqual([2]);
    store.objects.set('v2-1-2/x', Buffer.alloc(0));
    await expect(read(repository, {})).rejects.toThrow('has format 2');
  });

  it('needs the key of an encrypted backup', async () => {
    const { store, repository } = await backup([Buffer.alloc(32, 1)]);
    expect([...store.objects.values()].some((object) => object.includes('secret'))).toBe(false);
    expect(await read(repository, {})).toEqual([2, 3, 4]);
    const wrong = new Repository(store, { keys: [Buffer.alloc(32, 2)], random: realRandom });
    await expect(read(wrong, {})).rejects.toThrow('wrong encryption key');
  });
});
