import { expect, it } from 'vitest';
import { KeyValue } from '../../proto/gen/kv.js';
import { rangeContains } from '../mvcc/format/key-range.js';
import { candidateKey, candidatePrefix, permits } from './candidate.js';
import { type Change, type QueueStore, takeTurn, type View } from './turn.js';

const PREFIX = candidatePrefix(Buffer.from('n'));
const TWO = permits(2);
const settle = (): Promise<void> => new Promise((done) => setImmediate(done));

interface Seen extends View {
  readonly revision: number;
}

interface Written {
  readonly revision: number;
  readonly key: Uint8Array;
  readonly isPut: boolean;
}

/** An in-memory queue whose candidates can be made to read it late. */
class Queue {
  #revision = 1;
  readonly #keys = new Map<bigint, KeyValue>();
  readonly #events: Written[] = [];

  #happened(key: Uint8Array, isPut: boolean): number {
    this.#events.push({ revision: ++this.#revision, key, isPut });
    return this.#revision;
  }

  enter(lease: bigint): void {
    const key = candidateKey(PREFIX, TWO, lease);
    const revision = this.#happened(key, true);
    const kv = { ...KeyValue.empty(), key, value: TWO.value, createRevision: revision, modRevision: revision };
    this.#keys.set(lease, kv);
  }

  leave(lease: bigint): void {
    this.#keys.delete(lease);
    this.#happened(candidateKey(PREFIX, TWO, lease), false);
  }

  /**
   * Starts waiting, and returns a live view of whether the lease is admitted. The first read is delayed until `mayLook`
   * resolves.
   */
  wait(lease: bigint, mayLook: Promise<void> = Promise.resolve()): { isAdmitted: boolean } {
    const own = this.#keys.get(lease) as KeyValue;
    const store: QueueStore<Seen> = {
      look: async () => {
        await mayLook;
        const ahead = [...this.#keys.values()].filter((kv) => kv.createRevision < own.createRevision);
        return { ahead: ahead.sort((a, b) => b.createRevision - a.createRevision), revision: this.#revision };
      },
      change: async ({ range: { key, rangeEnd = Buffer.alloc(0) }, ignorePuts }: Change, seen) => {
        const counts = (event: Written): boolean =>
          event.revision > seen.revision && !(event.isPut && ignorePuts) && rangeContains(key, rangeEnd, event.key);
        while (!this.#events.some(counts)) await settle();
      },
      confirm: async (writes) => (writes ? this.#happened(own.key, true) : this.#revision),
    };
    const state = { isAdmitted: false };
    void takeTurn(store, PREFIX, TWO, true).then(() => {
      state.isAdmitted = true;
    });
    return state;
  }
}

it('a semaphore candidate that is admitted on its first read still wakes its successor', async () => {
  const queue = new Queue();
  for (const lease of [1n, 2n, 3n, 4n]) queue.enter(lease);
  let look = (): void => {};
  const third = queue.wait(
    3n,
    new Promise((done) => {
      look = done;
    }),
  );
  const fourth = queue.wait(4n);
  await settle();
  queue.leave(1n);
  look();
  await settle();
  expect([third.isAdmitted, fourth.isAdmitted]).toEqual([true, false]);
  queue.leave(2n);
  for (let i = 0; i < 5; i++) await settle();
  expect(fourth.isAdmitted).toBe(true);
});
