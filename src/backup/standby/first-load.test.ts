import { expect, it, vi } from 'vitest';
import type { ChangeBatch } from '../../../proto/gen/changes.js';
import { SnapshotBlock, type SnapshotBlockInit } from '../../../proto/gen/snapshot.js';
import { addToChecksum } from '../../mvcc/format/standby-commands.js';
import type { Copier } from './copier.js';
import { firstLoad } from './first-load.js';

const REVISIONS = [2, 3, 3, 3, 5, 6, 6];
const EVENTS = REVISIONS.map((modRevision, i) => ({ kv: { key: Buffer.from(`k${i}`), modRevision, version: 1 } }));
const blockOf = (init: SnapshotBlockInit): SnapshotBlock => SnapshotBlock.decode(SnapshotBlock.encode(init));

async function* snapshot(revision: number, blockEvents: number): AsyncGenerator<SnapshotBlock> {
  yield blockOf({ head: { revision, sizes: [{ partition: 1, bytes: 100 }] } });
  for (let at = 0; at < EVENTS.length; at += blockEvents) yield blockOf({ events: EVENTS.slice(at, at + blockEvents) });
}

it.each([1, 2, 3, 7])('copies each event once although every batch interrupts it (blocks of %i)', async (size) => {
  const store = { revision: 1, standby: { checksum: 0 } };
  const keys: string[] = [];
  const copy = async ({ after, revision, events }: ChangeBatch): Promise<void> => {
    expect(after).toBe(store.revision);
    store.revision = revision;
    for (const event of events) {
      keys.push(String(event.kv?.key));
      store.standby.checksum = addToChecksum(store.standby.checksum, event);
    }
    if (revision > after) throw new Error('interrupted');
  };
  const copier = { partition: { store }, copy, layout: { adopt: vi.fn() }, finishLoad: vi.fn() };
  const load = (revision: number): Promise<void> =>
    firstLoad(copier as unknown as Copier, { base: () => snapshot(revision, size) }, new AbortController().signal);
  while (store.revision < 6) await expect(load(6)).rejects.toThrow(/^interrupted/);
  await expect(load(5)).rejects.toThrow('out of date');
  await load(6);
  expect(keys).toEqual(EVENTS.map(({ kv }) => String(kv.key)));
  expect(copier.finishLoad).toHaveBeenCalledOnce();
});
