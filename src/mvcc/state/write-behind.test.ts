import { describe, expect, it } from 'vitest';
import { Limit } from '../../../proto/gen/hexkeep.js';
import { LimitChange } from '../../../proto/gen/limits.js';
import { PutRequest, RangeRequest } from '../../../proto/gen/rpc.js';
import { MemoryState } from '../../../test/support/fakes/memory-state.js';
import { NEVER, turn } from '../../../test/support/fakes/scheduler.js';
import { EntryType } from '../../raft/raft-types.js';
import type { Timers } from '../../runtime/ports.js';
import { encodeCommand } from '../format/command.js';
import { type MvccStore, openMvcc } from '../state-machine.js';
import { CommandKind } from '../state-machine-types.js';
import { FLUSH_AFTER_MS } from './write-behind.js';

it('a few changes are flushed after the long delay, and large changes that follow shorten it', async () => {
  const waiting = new Set<number>();
  const after: Timers['after'] = (ms) => {
    waiting.add(ms);
    return { cancel: () => void waiting.delete(ms) };
  };
  const { state, store } = await held({ ...NEVER, after });
  const waits: number[][] = [];
  for (const bytes of [1, 1_000, 512 * 1024, 1]) {
    await put(store, Buffer.alloc(bytes));
    waits.push([...waiting]);
  }
  const { few, many } = FLUSH_AFTER_MS;
  expect([waits, state.held.length]).toEqual([[[few], [few], [many], [many]], 0]);
});

it.each([
  [100, 0],
  [10_000, 1],
])('10,000 small puts to %i keys start %i flushes before any delay has passed', async (keys, flushes) => {
  const { state, store } = await held();
  for (let i = 0; i < 10_000; i++) await put(store, 'v', Buffer.from(`k${i % keys}`));
  await nextTicks();
  expect(state.held).toHaveLength(flushes);
});

/** A state whose writes complete only when the test releases them. */
class HeldState extends MemoryState {
  readonly held: (() => void)[] = [];
  override async commit(...write: Parameters<MemoryState['commit']>): Promise<void> {
    await new Promise<void>((go) => this.held.push(go));
    await super.commit(...write);
  }
}

/**
 * A disk that rejects writes once it is full. It then lags behind memory, and must not be read as if it were current.
 */
class FullDisk extends MemoryState {
  isFull = false;
  override async commit(...args: Parameters<MemoryState['commit']>): Promise<void> {
    if (this.isFull) throw new Error('no space left on device');
    await super.commit(...args);
  }
}

const KEY = Buffer.from('a');

/** Lets a flush that has started reach the disk. It encodes many keys in several ticks. */
async function nextTicks(): Promise<void> {
  for (let i = 0; i < 50; i++) await turn();
}

async function put(store: MvccStore, value: Buffer | string, key = KEY): Promise<void> {
  const index = store.appliedIndex + 1;
  const data = encodeCommand(CommandKind.put, 9n, index, PutRequest.encode({ key, value: Buffer.from(value) }));
  await store.apply([{ term: 1, index, type: EntryType.normal, data }]);
}

/** Opens a store on a HeldState that flushes only when it must. */
async function held(timers = NEVER) {
  const state = new HeldState();
  return { state, store: await openMvcc({ self: 1n, state, quotaBytes: 0, timers }) };
}

it('small changes of a large table are flushed once their rewrites add up to 2 MiB', async () => {
  const { state, store } = await held();
  const setLimit = async (name: string, prefix = Buffer.from('p')): Promise<void> => {
    const index = store.appliedIndex + 1;
    const data = encodeCommand(
      CommandKind.changeLimits,
      9n,
      index,
      LimitChange.encode({ name, limit: Limit.encode({ prefix, rate: 1 }) }),
    );
    await store.apply([{ term: 1, index, type: EntryType.normal, data }]);
  };
  await setLimit('large', Buffer.alloc(64 * 1024, 'p'));
  for (let i = 0; i < 29; i++) await setLimit(`l${i}`);
  await nextTicks();
  expect(state.held).toHaveLength(0);
  for (const name of ['last-but-one', 'last']) await setLimit(name);
  await nextTicks();
  expect(state.held).toHaveLength(1);
});

describe('while a flush is stalled', () => {
  it('commands take effect, and a view has everything that was visible when it was requested', async () => {
    const { state, store } = await held();
    await put(store, '1');
    const first = store.frozen();
    await put(store, '2');
    const second = store.frozen();
    await put(store, '3');
    await nextTicks();
    expect([store.current('a')?.kv.value.toString(), state.held.length]).toEqual(['3', 1]);
    state.held[0]?.();
    const views = [await first];
    await nextTicks();
    state.held[1]?.();
    views.push(await second);
    expect(views.map((view) => view.appliedIndex)).toEqual([1, 3]);
    for (const view of views) await view.close();
  });

  it('the backlog of unflushed changes is bounded', async () => {
    const { state, store } = await held();
    await put(store, '1');
    const view = store.frozen();
    const large = Buffer.alloc(1024 * 1024);
    for (let i = 0; i < 32; i++) await put(store, large);
    let isIn = false;
    const next = put(store, 'next').then(() => {
      isIn = true;
    });
    await nextTicks();
    expect(isIn).toBe(false);
    state.held[0]?.();
    await next;
    await (await view).close();
    // The next flush starts without waiting for its timer, since the backlog would otherwise keep growing.
    await nextTicks();
    expect(state.held.length).toBe(2);
  });

  it('the number of unflushed log entries is bounded, even if they change no record', async () => {
    const { state, store } = await held();
    await put(store, '1');
    const view = store.frozen();
    const nothing = Array.from({ length: 50_000 }, (_, i) => ({
      term: 1,
      index: i + 2,
      type: EntryType.normal,
      data: Buffer.alloc(0),
    }));
    await store.apply(nothing);
    const next = put(store, 'next');
    await nextTicks();
    expect(store.current('a')?.kv.value.toString()).toBe('1');
    state.held[0]?.();
    await next;
    await (await view).close();
  });

  it('a reader that is waiting for a view while the store closes still gets a complete view', async () => {
    const { state, store } = await held();
    await put(store, '1');
    const view = store.frozen();
    await put(store, '2');
    const later = store.frozen();
    const closed = store.close();
    for (const write of [0, 1]) {
      await nextTicks();
      state.held[write]?.();
    }
    expect((await later).appliedIndex).toBe(2);
    for (const one of [view, later]) await (await one).close();
    await closed;
  });
});

describe('a failed flush', () => {
  it('fails the readers that wait for it, and all later operations', async () => {
    const state = new FullDisk();
    const store = await openMvcc({ self: 1n, state, quotaBytes: 1e9 });
    await put(store, '1');
    state.isFull = true;
    const applied = put(store, '2');
    const [view, past] = [store.frozen(), store.range({ ...RangeRequest.empty(), key: KEY, revision: 2 })];
    await expect(applied).rejects.toThrow('no space left');
    await expect(view).rejects.toThrow('server stopped');
    // A read of a recent revision needs no flush.
    expect((await past).kvs).toMatchObject([{ modRevision: 2, value: Buffer.from('1') }]);
    // The disk has space again, but the failed flush's changes are lost, so the store must not continue.
    state.isFull = false;
    await expect(store.frozen()).rejects.toThrow();
    await expect(store.exportSnapshot()).rejects.toThrow();
    expect(state.appliedIndex).toBe(1);
  });
});
