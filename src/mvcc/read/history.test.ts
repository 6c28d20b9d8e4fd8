import { expect, it } from 'vitest';
import { PutRequest, RangeRequest, TxnRequest } from '../../../proto/gen/rpc.js';
import { MemoryState } from '../../../test/fakes/memory-state.js';
import { Replica } from '../../../test/fakes/replica.js';
import { limits } from '../../limits.js';
import type { StateSnapshot } from '../../storage/storage-types.js';
import { CommandKind } from '../state-machine-types.js';
import { weightOfAll } from './history.js';

const VALUE_BYTES = 100_000;

it('history returns only as many large events as fit in a watch buffer, and indicates that there are more', async () => {
  const { watchCatchUpEvents: eventsMax, watchCatchUpEventBytes, watchStreamBufferBytesMax } = limits;
  const replica = await Replica.on();
  for (let i = 0; i < 60; i++) {
    const put = { key: Buffer.from(`k${i}`), value: Buffer.alloc(VALUE_BYTES) };
    await replica.run(CommandKind.put, PutRequest.encode(put));
  }
  const { store } = replica;
  const found = [];
  let rounds = 0;
  for (let from = 1; from <= store.revision; rounds++) {
    const part = await store.history(from, store.revision, eventsMax, false);
    found.push(...part);
    expect(part.length * VALUE_BYTES).toBeLessThan(watchStreamBufferBytesMax / 2 + VALUE_BYTES);
    if (weightOfAll(part) < eventsMax) break;
    from = (part.at(-1)?.revision ?? 0) + 1;
  }
  expect(found).toHaveLength(60);
  expect(rounds).toBe(Math.floor((60 * VALUE_BYTES) / (eventsMax * watchCatchUpEventBytes)));
});

it('a key that is deleted and put again in one revision has its version before that revision as `prev`', async () => {
  const replica = await Replica.on();
  const key = Buffer.from('k');
  await replica.run(CommandKind.put, PutRequest.encode({ key, value: Buffer.from('old') }));
  const success = [{ requestDeleteRange: { key } }, { requestPut: { key, value: Buffer.from('new') } }];
  await replica.run(CommandKind.txn, TxnRequest.encode({ success }));
  const [changes] = await replica.store.history(3, 3, 99, true);
  const shown = changes?.events.map(({ type, kv, prev }) => `${type} ${kv.version} after ${prev?.value}`);
  expect(shown).toEqual(['delete 0 after old', 'put 1 after old']);
});

/** Counts the records that are read from its views. */
class CountingState extends MemoryState {
  records = 0;

  override snapshot(): StateSnapshot {
    const view = super.snapshot();
    const iterate: StateSnapshot['iterate'] = (range) => {
      const iterator = view.iterate(range);
      const nextMany = async (count: number) => {
        const found = await iterator.nextMany(count);
        this.records += found.length;
        return found;
      };
      return { nextMany, close: iterator.close };
    };
    return { ...view, iterate };
  }
}

it('reading the history of a frequently changed key costs no more than for other keys', async () => {
  const state = new CountingState();
  const replica = await Replica.on(state);
  const { store } = replica;
  const key = Buffer.from('k');
  const CHANGES = 100;
  for (let i = 0; i < CHANGES; i++) {
    await replica.run(CommandKind.put, PutRequest.encode({ key, value: Buffer.from(`${i}`) }));
  }
  state.records = 0;
  const history = await store.history(11, store.revision, 1_000, true);
  const shown = history.map(({ events: [event] }) => `${event?.prev?.value} ${event?.kv.value}`);
  expect(shown).toEqual(Array.from({ length: CHANGES - 9 }, (_, i) => `${i + 8} ${i + 9}`));
  expect(state.records).toBeLessThan(CHANGES);
  state.records = 0;
  const { kvs } = await store.range({ ...RangeRequest.empty(), key, revision: 50 });
  expect([String(kvs[0]?.value), state.records]).toEqual(['48', 1]);
});
