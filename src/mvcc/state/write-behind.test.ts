import { describe, expect, it } from 'vitest';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { PutRequest, RangeRequest } from '../../../proto/gen/rpc.js';
import { MemoryState } from '../../../test/fakes/memory-state.js';
import { EntryType } from '../../raft/raft-types.js';
import type { Timers } from '../../runtime/ports.js';
import { encodeCommand } from '../format/command.js';
import { type MvccStore, openMvcc } from '../state-machine.js';
import { CommandKind } from '../state-machine-types.js';
import { encodeUserChange, UserAction } from '../tables/user-table.js';
import type { Memory } from './memory.js';
import { WriteBehind } from './write-behind.js';

it.each([
  ['many changes', { unwrittenRecords: 300 }],
  ['large changes', { unwrittenBytes: 1024 * 1024 }],
])('a few changes are flushed after the long delay, and %s that follow shorten it', async (_, more) => {
  const waiting = new Set<number>();
  const timers: Pick<Timers, 'after'> = {
    after: (ms) => {
      waiting.add(ms);
      return { cancel: () => void waiting.delete(ms) };
    },
  };
  const memory = {
    unwrittenRecords: 0,
    unwrittenBytes: 0,
    unwrittenEntries: 0,
    versions: {},
    registry: {},
  };
  const writes = new WriteBehind(memory as unknown as Memory, timers as Timers);
  const waits: number[][] = [];
  for (const changed of [{ unwrittenRecords: 1 }, { unwrittenRecords: 50 }, more, { unwrittenRecords: 1_000 }]) {
    Object.assign(memory, changed);
    writes.begin();
    await writes.end();
    waits.push([...waiting]);
  }
  expect(waits).toEqual([[50_000], [50_000], [100], [100]]);
});

it.each([
  [100, 5_000],
  [100_000, 10],
])('puts to %i keys are flushed after %i ms', async (keys, ms) => {
  const waits: number[] = [];
  const after: Timers['after'] = (afterMs) => {
    waits.push(afterMs);
    return never;
  };
  const store = await openMvcc({ self: 1n, state: new MemoryState(), quotaBytes: 0, timers: { ...NEVER, after } });
  const random = new SimRandom(1);
  for (let i = 0; i < 400; i++) await put(store, 'v', Buffer.from(`k${random.below(keys)}`));
  expect(waits.at(-1)).toBe(ms);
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
const never = { cancel: () => {} };
const NEVER: Timers = { after: () => never, every: () => never, defer: (fn) => void setImmediate(fn) };
const nextTick = (): Promise<void> => new Promise(setImmediate);

async function put(store: MvccStore, value: Buffer | string, key = KEY): Promise<void> {
  const index = store.appliedIndex + 1;
  const data = encodeCommand(CommandKind.put, 9n, index, PutRequest.encode({ key, value: Buffer.from(value) }));
  await store.apply([{ term: 1, index, type: EntryType.normal, data }]);
}

/** Opens a store on a HeldState that flushes only when it must. */
async function held() {
  const state = new HeldState();
  return { state, store: await openMvcc({ self: 1n, state, quotaBytes: 0, timers: NEVER }) };
}

it('small changes of a large user table are flushed once their rewrites add up to 32 MiB', async () => {
  const { state, store } = await held();
  const addRole = async (role: string): Promise<void> => {
    const index = store.appliedIndex + 1;
    const data = encodeCommand(CommandKind.changeUsers, 9n, index, encodeUserChange(UserAction.addRole, { role }));
    await store.apply([{ term: 1, index, type: EntryType.normal, data }]);
  };
  await addRole('r'.repeat(1024 * 1024));
  for (let i = 0; i < 30; i++) await addRole(`r${i}`);
  expect(state.held).toHaveLength(0);
  await addRole('last');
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
    expect([store.current('a')?.kv.value.toString(), state.held.length]).toEqual(['3', 1]);
    state.held[0]?.();
    const views = [await first];
    await nextTick();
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
    await nextTick();
    expect(isIn).toBe(false);
    state.held[0]?.();
    await next;
    await (await view).close();
    // The next flush starts without waiting for its timer, since the backlog would otherwise keep growing.
    await nextTick();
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
    const history = store.history(1, 3, 100, false);
    const closed = store.close();
    for (const write of [0, 1]) {
      state.held[write]?.();
      await nextTick();
    }
    expect((await history).map(({ revision }) => revision)).toEqual([2, 3]);
    await (await view).close();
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
    await expect(past).rejects.toThrow('server stopped');
    // The disk has space again, but the failed flush's changes are lost, so the store must not continue.
    state.isFull = false;
    await expect(store.frozen()).rejects.toThrow();
    await expect(store.exportSnapshot()).rejects.toThrow();
    expect(state.appliedIndex).toBe(1);
  });
});
