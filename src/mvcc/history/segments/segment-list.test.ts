import { expect, it, vi } from 'vitest';
import { KeyValue } from '../../../../proto/gen/kv.js';
import { MemoryState } from '../../../../test/support/fakes/memory-state.js';
import { turn } from '../../../../test/support/fakes/scheduler.js';
import type { Segment } from './segment.js';
import { SEGMENTS_KEY, SegmentList } from './segment-list.js';

/** Adds a closed segment with one change. */
function add(list: SegmentList, revision: number): Segment {
  const segment = list.create();
  segment.add({ type: 'put', kv: { ...KeyValue.empty(), modRevision: revision }, revision, sub: 0 }, undefined);
  segment.close();
  list.insert(segment);
  return segment;
}

async function flush(list: SegmentList): Promise<void> {
  const batch = list.disk.batch();
  await list.write(batch);
  await list.disk.write(batch);
  list.written();
}

async function loaded(state: MemoryState): Promise<SegmentList> {
  const list = new SegmentList(state.hold());
  await list.load();
  return list;
}

/** A flushed list with one segment for each revision. */
async function listOf(...revisions: number[]) {
  const state = new MemoryState();
  const list = new SegmentList(state.hold());
  list.use();
  const segments = revisions.map((revision) => add(list, revision));
  await flush(list);
  return { state, list, segments, files: () => [...state.files.blocks.keys()] };
}

const ids = (segments: readonly Segment[]): number[] => segments.map(({ id }) => id);

it('keeps its segments in revision order, also after a start', async () => {
  const { state, list } = await listOf(5, 9, 2, 7);
  expect([ids(list.all), ids((await loaded(state)).all)]).toEqual([
    [3, 1, 4, 2],
    [3, 1, 4, 2],
  ]);
});

it('lets the records of a flush be written only after the blocks, and shows a view only flushed segments', async () => {
  const { state, list } = await listOf(2);
  const append = state.files.append.bind(state.files);
  let finish = (): void => {};
  state.files.append = (...all) => new Promise<void>((resolve) => (finish = resolve)).then(() => append(...all));
  add(list, 3);
  const write = vi.spyOn(state, 'write');
  const flushed = flush(list);
  add(list, 4);
  await turn();
  expect([write.mock.calls.length, ids(list.flushed)]).toEqual([0, [1]]);
  finish();
  await flushed;
  expect([ids(list.flushed), ids(list.all), list.isUnwritten]).toEqual([[1, 2], [1, 2, 3], true]);
});

it('removes a dropped file once the drop is durable and the earlier readers have closed', async () => {
  const { state, list, segments, files } = await listOf(2, 3);
  let synced = (): void => {};
  state.sync = () => new Promise((resolve) => (synced = resolve));
  for (const [i, isSyncLast] of [true, false].entries()) {
    const closeEarlier = list.addReader();
    list.drop(segments.slice(i, i + 1));
    await flush(list);
    list.purge();
    const closeLater = list.addReader();
    const left: number[] = [];
    for (const step of isSyncLast ? [closeEarlier, synced] : [synced, closeEarlier]) {
      step();
      await turn();
      left.push(files().length);
    }
    expect(left).toEqual([2 - i, 1 - i]);
    closeLater();
  }
  expect((await state.iterate({}).nextMany(99)).map(([key]) => key)).toEqual([SEGMENTS_KEY]);
});

it('removes what a crash has left, and does not use the name of such a file again', async () => {
  const { state, list, segments, files } = await listOf(2, 3, 4);
  list.drop(segments.slice(0, 2));
  await flush(list);
  // The purge has removed one file, and a flush has written a file but not its records.
  await state.files.remove(['1']);
  add(list, 5);
  await list.write(state.batch());
  const next = await loaded(state);
  expect([ids(next.all), files(), next.create().id]).toEqual([[3], ['2', '3', '4'], 5]);
  next.purge();
  await next.purged;
  expect([files(), ids((await loaded(state)).dropped)]).toEqual([['3'], []]);
});

it('keeps for a reader only the segments that existed when it opened', async () => {
  const { list, segments, files } = await listOf(2);
  const close = list.addReader();
  list.drop([...segments, add(list, 3)]);
  await flush(list);
  list.purge();
  await list.purged;
  expect(files()).toEqual(['1']);
  close();
  await turn();
  expect(files()).toEqual([]);
});

it('retries a file that could not be removed at the next purge', async () => {
  const { state, list, segments, files } = await listOf(2, 3);
  const remove = vi.spyOn(state.files, 'remove').mockImplementationOnce(async () => {
    state.files.blocks.delete('2');
    throw new Error('EPERM');
  });
  list.drop(segments);
  await flush(list);
  list.purge();
  await list.purged;
  expect([files(), (await loaded(state)).dropped]).toEqual([['1'], []]);
  list.purge();
  await list.purged;
  expect([files(), remove.mock.lastCall]).toEqual([[], [['1']]]);
});

it('retries a file until its removal succeeds', async () => {
  const { state, list, segments, files } = await listOf(2);
  const error = new Error('EPERM');
  vi.spyOn(state.files, 'remove').mockRejectedValueOnce(error).mockRejectedValueOnce(error);
  list.drop(segments);
  await flush(list);
  for (const left of [['1'], ['1'], []]) {
    list.purge();
    await list.purged;
    expect(files()).toEqual(left);
  }
});
