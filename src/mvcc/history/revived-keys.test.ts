// States in which release 0.2.0 has put or deleted a key on top of a version that was already deleted.

import { afterEach, expect, it, vi } from 'vitest';
import { checkStore } from '../../../jepsen-lite/checking/store.js';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { DeleteRangeRequest, PutRequest, RangeRequest } from '../../../proto/gen/rpc.js';
import { MemoryState } from '../../../test/support/fakes/memory-state.js';
import { Replica } from '../../../test/support/fakes/replica.js';
import { seeds } from '../../../test/support/seeds.js';
import { limits } from '../../limits.js';
import { migrateState } from '../../migrations/old-state.js';
import type { StateBatch } from '../../storage/storage-types.js';
import type { Current } from '../format/state-records.js';
import { Versions } from '../state/versions.js';
import { CommandKind } from '../state-machine-types.js';

const usual = { ...limits };
afterEach(() => void Object.assign(limits, usual));

const ALL = { ...RangeRequest.empty(), key: Buffer.of(0), rangeEnd: Buffer.of(0) };

/** Keeps what a crash would leave after each write, until a failure stops the member. */
class CrashingState extends MemoryState {
  readonly crashes: MemoryState[] = [];

  override async commit(batch: StateBatch, applied: { readonly index: number; readonly term: number }): Promise<void> {
    await super.commit(batch, applied);
    if (this.failures.length === 0) this.crashes.push(this.copy(new MemoryState()));
  }

  override async write(batch: StateBatch): Promise<void> {
    await super.write(batch);
    if (this.failures.length === 0) this.crashes.push(this.copy(new MemoryState()));
  }
}

async function damagedState(random: SimRandom): Promise<{ state: MemoryState; values: Map<string, string> }> {
  const state = new CrashingState();
  const replica = await Replica.on(state);
  const [values, deleted] = [new Map<string, string>(), new Map<string, Current | null>()];
  for (let step = 0, revived = 0; revived < 4 && state.failures.length === 0; step++) {
    const name = `k${random.below(12)}`;
    const [key, old] = [Buffer.from(name), replica.store.current(name)];
    const stale = step > 40 && old === null ? deleted.get(name) : undefined;
    const cache = stale && vi.spyOn(Versions.prototype, 'overwritten').mockReturnValue(stale);
    if (random.below(3) === 0) {
      await replica.run(CommandKind.deleteRange, DeleteRangeRequest.encode({ key }));
      values.delete(name);
      deleted.set(name, old);
    } else {
      const value = `${step}`.repeat(1 + random.below(40));
      await replica.run(CommandKind.put, PutRequest.encode({ key, value: Buffer.from(value) }));
      values.set(name, value);
    }
    cache?.mockRestore();
    if (cache) revived++;
    if (step % 15 === 14) await replica.compact(replica.store.revision - random.below(3));
  }
  expect((await checkStore(replica.store)).problems.join()).toContain('the key counter is');
  return { state: state.crashes.at(-1) as MemoryState, values };
}

async function expectCorrected(state: MemoryState, values: ReadonlyMap<string, string>): Promise<void> {
  await migrateState(state);
  const replica = await Replica.on(state);
  await replica.run(CommandKind.put, PutRequest.encode({ key: Buffer.from('later') }));
  await replica.compact();
  await replica.store.defragment();
  expect([state.failures, (await checkStore(replica.store)).problems]).toEqual([[], []]);
  const { kvs } = await replica.store.range(ALL);
  expect(new Map(kvs.map(({ key, value }) => [`${key}`, `${value}`]))).toEqual(new Map([...values, ['later', '']]));
}

it.each(seeds(12))('a start corrects the history, also after a crash (seed %i)', async (seed) => {
  Object.assign(limits, { segmentBytes: 400, inlineValueBytesMax: 20 }, seed % 2 === 0 && { keyIndexBytesMax: 0 });
  const { state, values } = await damagedState(new SimRandom(seed));
  const correcting = state.copy(new CrashingState());
  await expectCorrected(correcting, values);
  for (const crashed of correcting.crashes) await expectCorrected(crashed, values);
});
