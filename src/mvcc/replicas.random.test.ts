// Runs random commands on three replicas of a group: one applies them immediately, one crashes between flushes, and one
// lags and receives snapshots. No replica may fail, and all must end with the same state.

import { describe, expect, it } from 'vitest';
import { SimRandom } from '../../jepsen-lite/runtime/random.js';
import { MemoryState, SlowState } from '../../test/support/fakes/memory-state.js';
import { FAR_LEASES, HOME_LEASES, KEYS, RandomCommands } from '../../test/support/fakes/random-commands.js';
import { drawSegmentLimits } from '../../test/support/fakes/segment-limits.js';
import { seeds } from '../../test/support/seeds.js';
import { limits } from '../limits.js';
import { type Entry, EntryType } from '../raft/raft-types.js';
import type { Timers } from '../runtime/ports.js';
import { encodeCommand, stamp, takesRevision } from './format/command.js';
import { type MvccStore, openMvcc } from './state-machine.js';
import { nameIn, txnId } from './tables/txn-table.js';

const COMMANDS = 150;
const later = (): Promise<void> => new Promise((done) => setImmediate(done));

/** A simulated process whose disk survives crashes. */
class Member {
  readonly #id: bigint;
  #disk: MemoryState;
  readonly #sequenced: boolean;
  /** Returns the number of event-loop ticks that a flush takes. */
  readonly #slowness: () => number;
  store!: MvccStore;
  /** The callback of the pending timer, if there is one. */
  #due: (() => void) | undefined;

  constructor(id: bigint, disk: MemoryState, sequenced: boolean, slowness: () => number) {
    this.#id = id;
    this.#disk = disk;
    this.#sequenced = sequenced;
    this.#slowness = slowness;
  }

  async start(): Promise<this> {
    // The crashed process keeps the old copy, so its writes never reach the disk.
    const state = this.#disk.copy(this.#disk instanceof SlowState ? new SlowState() : new MemoryState());
    this.#disk = state;
    this.#due = undefined;
    // Commands are applied while a flush is in flight.
    const commit = state.commit.bind(state);
    state.commit = async (...write) => {
      for (let turns = this.#slowness(); turns > 0; turns--) await later();
      await commit(...write);
    };
    const after: Timers['after'] = (_, fn) => {
      if (state === this.#disk) this.#due = fn;
      const cancel = (): void => {
        if (this.#due === fn) this.#due = undefined;
      };
      return { cancel };
    };
    const timers = { after, every: after, defer: (fn: () => void) => setImmediate(fn) };
    const sequenced = this.#sequenced;
    this.store = await openMvcc({ self: this.#id, state, quotaBytes: 0, sequenced, timers });
    return this;
  }

  /** Fires the pending flush timer. */
  async write(): Promise<void> {
    this.#due?.();
    await later();
  }

  async catchUp(log: readonly Entry[], atMost = log.length): Promise<void> {
    const { appliedIndex } = this.store;
    const entries = log.slice(appliedIndex, appliedIndex + atMost);
    if (entries.length > 0) await this.store.apply(entries);
  }

  async install(from: MvccStore): Promise<void> {
    const { index, term, chunks } = await from.exportSnapshot();
    const replacement = this.#disk.replace();
    for await (const chunk of chunks) await this.store.importChunk(replacement, chunk);
    if (index <= this.store.appliedIndex) return;
    await this.store.suspend();
    await replacement.finish({ index, term });
    await this.store.reload();
  }

  /** The member's whole observable state. */
  async shown(): Promise<object> {
    const { store } = this;
    await store.massDeletion;
    const leases = [...HOME_LEASES, ...FAR_LEASES].map((id) => ({
      lease: store.lease(id),
      stub: store.leaseStub(id),
      keys: store.leaseKeys(id).map(String).sort(),
    }));
    return {
      hash: await store.hashKv(0),
      revision: store.revision,
      counted: [store.keyCount, store.sizeInUseBytes],
      leases,
      current: KEYS.map((key) => store.current(key.toString('latin1'))),
      prepared: store.txns.prepared,
      staged: store.txns.staged && Buffer.from(store.txns.staged.contents).toString(),
      decisions: Array.from(store.txns.decisions(), (decision) => txnId(nameIn(decision))).sort(),
      callers: store.idempotency.callers,
      misplaced: await store.misplacedKey(),
    };
  }
}

async function run(seed: number, sequenced: boolean): Promise<void> {
  const random = new SimRandom(seed);
  const slow = new SimRandom(seed);
  const open = (id: bigint, disk: MemoryState, turnsMax = 0): Promise<Member> =>
    new Member(id, disk, sequenced, () => slow.below(turnsMax + 1)).start();
  drawSegmentLimits(seed);
  const steady = await open(1n, new MemoryState());
  const crashing = await open(2n, new MemoryState(), 30);
  const lagging = await open(3n, new SlowState(), 3);
  const commands = new RandomCommands(random, steady.store);
  const log: Entry[] = [];
  let revision = 1;
  for (let index = 1; index <= COMMANDS; index++) {
    const { kind, payload, revisions = 1 } = sequenced ? commands.nextOfPartition() : commands.next();
    let data: Uint8Array = encodeCommand(kind, BigInt(1 + random.below(3)), index, payload);
    if (sequenced && takesRevision(data)) {
      revision += revisions + random.below(3);
      data = stamp(data, revision);
    }
    log.push({ term: 1, index, type: EntryType.normal, data });
    await steady.catchUp(log);
    await crashing.catchUp(log);
    if (random.float() < 0.15) await crashing.write();
    if (random.float() < 0.08) await crashing.start();
    if (random.float() < 0.2) await lagging.catchUp(log, 1 + random.below(10));
    if (random.float() < 0.04) await lagging.install(random.float() < 0.5 ? steady.store : crashing.store);
  }
  await crashing.catchUp(log);
  await lagging.catchUp(log);
  const expected = await steady.shown();
  expect(await crashing.shown()).toEqual(expected);
  expect(await lagging.shown()).toEqual(expected);
}

describe('replicas that crash, lag or receive snapshots converge to the same state', () => {
  for (const [name, sequenced] of [
    ['alone', false],
    ['one of several partitions', true],
  ] as const) {
    it(name, async () => {
      for (const seed of seeds(12)) {
        // For half of the seeds, every range is read from disk.
        (limits as { rangeFastPathKeysMax: number }).rangeFastPathKeysMax = seed % 2 === 0 ? 0 : 1_000;
        // For two thirds of the seeds, keys are not cached, so commands must wait for disk reads.
        (limits as { mvccCacheBytesMax: number }).mvccCacheBytesMax = seed % 3 === 0 ? 1_000_000 : 1;
        // For a third of the seeds, every deletion of a range or of a lease's keys is swept in slices.
        Object.assign(limits, { massDeletionKeys: seed % 3 === 1 ? 0 : 2_000, massDeletionSliceKeys: 1 });
        await run(seed, sequenced).catch((error: Error) => {
          throw new Error(`seed ${seed}: ${error.message}`, { cause: error });
        });
      }
    });
  }
});
