import { describe, expect, it } from 'vitest';
import { SnapshotBlock, type SnapshotBlockInit } from '../../proto/gen/snapshot.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import { type CutSource, cut } from './cluster-snapshot.js';

const event = (key: string, modRevision: number, value = '') => ({
  kv: { key: Buffer.from(key), value: Buffer.from(value), modRevision },
});
const head = (revision: number, compactRevision = -1, removedRevision = 0): SnapshotBlockInit => ({
  head: { revision, compactRevision, removedRevision },
});

/** Fake parts, each a list of blocks. An Error in the list is thrown when it is reached. */
class Parts implements CutSource {
  readonly partitions: readonly number[];
  revision = 9;
  /** For each part that was opened: whether it has been closed. */
  readonly ended: boolean[] = [];
  /** Number of blocks read. */
  read = 0;
  readonly #blocksOf: (partition: number, revision: number) => readonly (SnapshotBlockInit | Error)[];

  constructor(
    partitions: number,
    blocksOf: (partition: number, revision: number) => readonly (SnapshotBlockInit | Error)[],
  ) {
    this.partitions = Array.from({ length: partitions }, (_, i) => i + 1);
    this.#blocksOf = blocksOf;
  }

  newest = async () => ({ revision: this.revision++, partitions: this.partitions });

  readPart = async function* (this: Parts, partition: number, revision: number) {
    const number = this.ended.push(false) - 1;
    try {
      for (const block of this.#blocksOf(partition, revision)) {
        if (block instanceof Error) throw block;
        this.read++;
        yield SnapshotBlock.decode(SnapshotBlock.encode(block));
      }
    } finally {
      this.ended[number] = true;
    }
  }.bind(this);
}

async function all(source: CutSource): Promise<SnapshotBlock[]> {
  const blocks: SnapshotBlock[] = [];
  for await (const block of cut(source)) blocks.push(block);
  return blocks;
}

const keysOf = (blocks: readonly SnapshotBlock[]): string[] =>
  blocks.flatMap(({ events }) => events).map(({ kv }) => `${kv?.key}@${kv?.modRevision}`);

describe('a snapshot of all partitions', () => {
  it('merges the parts by revision, and by partition within a revision', async () => {
    const parts = new Parts(3, (partition, revision) => [
      head(revision, partition, 10 - partition),
      ...[
        [
          { leases: [{ ID: -5n }] },
          { events: [event('a', 2), event('b', 7)] },
          { events: [event('c', 7), event('d', 8)] },
        ],
        [{ leases: [{ ID: 1n }, { ID: 6n }] }],
        [{ leases: [{ ID: 4n }] }, {}, { events: [event('e', 1), event('f', 7), event('g', 7)] }, { events: [] }],
      ][partition - 1]!,
    ]);
    const blocks = await all(parts);
    // The merged head has the highest compacted revision and the lowest removed revision.
    expect(blocks[0]?.head).toMatchObject({ revision: 9, compactRevision: 3, removedRevision: 7 });
    expect(blocks.flatMap(({ leases }) => leases).map(({ ID }) => ID)).toEqual([1n, 4n, 6n, -5n]);
    expect(keysOf(blocks)).toEqual(['e@1', 'a@2', 'b@7', 'c@7', 'f@7', 'g@7', 'd@8']);
    expect(parts.ended).toEqual([true, true, true]);
  });

  it('retries at a newer revision if a compaction overtakes it', async () => {
    const requested: number[] = [];
    const parts = new Parts(2, (partition, revision) => {
      requested.push(revision);
      return partition === 2 && revision < 11
        ? [errors.compacted()]
        : [head(revision), { events: [event('a', revision)] }];
    });
    expect(keysOf(await all(parts))).toEqual(['a@11', 'a@11']);
    expect(requested).toEqual([9, 9, 10, 10, 11, 11]);
    expect(parts.ended).toEqual(Array(6).fill(true));
    await expect(all(new Parts(2, () => [errors.compacted()]))).rejects.toThrow('compacted');
  });

  it('fails if a part fails at its start or later, and closes all parts', async () => {
    const late = new Parts(3, (partition, revision) => [
      head(revision),
      { events: [event('a', 2)] },
      ...(partition === 2 ? [errors.noLeader()] : [{ events: [event('a', 3)] }]),
    ]);
    await expect(all(late)).rejects.toThrow('no leader');
    expect(late.ended).toEqual([true, true, true]);
    const early = new Parts(3, (partition, revision) =>
      partition === 1 ? [errors.compacted()] : partition === 2 ? [errors.timeout()] : [head(revision)],
    );
    await expect(all(early)).rejects.toThrow('timed out');
    expect(early.ended).toEqual([true, true, true]);
  });

  it('reads only on demand, and closes all parts when the consumer stops', async () => {
    const value = 'x'.repeat(limits.snapshotChunkBytes);
    const many = Array.from({ length: 50 }, (_, i) => ({ events: [event('k', i + 1, value)] }));
    const parts = new Parts(2, (_, revision) => [head(revision), ...many]);
    const blocks = cut(parts);
    await blocks.next();
    await blocks.next();
    await new Promise((resolve) => setTimeout(resolve, 5));
    expect(parts.read).toBeLessThanOrEqual(6);
    await blocks.return();
    expect(parts.ended).toEqual([true, true]);
  });
});
