// What the candidates of a long queue read and retain.

import { expect, it } from 'vitest';
import { KeyValue } from '../../proto/gen/kv.js';
import { Coordinated, track } from '../../test/support/fakes/coordination.js';
import { seeded } from '../../test/support/fakes/scheduler.js';
import { seeds } from '../../test/support/seeds.js';
import { type Admission, exclusive, permits, shared } from '../lock-queue/candidate.js';
import { positionIn } from './position.js';

const NAME = Buffer.from('n');
const LENGTH = 60;
const LEASES = Array.from({ length: LENGTH + 1 }, (_, i) => BigInt(i + 1));

/** `delay` runs between each read and its response. */
function newQueue(delay = async (): Promise<void> => {}) {
  const node = new Coordinated(LEASES);
  const range = node.store.range.bind(node.store);
  let keys = 0;
  node.store.range = async (request) => {
    const response = await range(request);
    keys += response.kvs.length;
    await delay();
    return response;
  };
  const acquire = (n: number, admission: Admission, onlyTry = false, signal = new AbortController().signal) =>
    track(node.kinds.acquire({ name: NAME, lease: LEASES[n] as bigint, admission, onlyTry }, signal));
  const keysReadBy = async (action: () => unknown): Promise<number> => {
    await node.settle();
    keys = 0;
    action();
    await node.settle();
    return keys;
  };
  const fill = (admission: Admission) => Array.from({ length: LENGTH }, (_, n) => acquire(n, admission));
  return { node, acquire, keysReadBy, fill };
}

it('a waiter reads the queue once when it joins, and once when it is admitted', async () => {
  const { node, acquire, keysReadBy, fill } = newQueue();
  const [holder, next] = fill(exclusive);
  expect(await keysReadBy(() => acquire(LENGTH, exclusive))).toBe(LENGTH + 2);
  expect(await keysReadBy(() => node.kinds.unlock(holder?.value?.key as Buffer))).toBe(LENGTH + 1);
  expect(next?.value?.lease).toBe(2n);
});

it('candidates that arrive during a read share the next one', async () => {
  let respond = (): void => {};
  const responded = new Promise<void>((resolve) => (respond = resolve));
  const { node, keysReadBy, fill } = newQueue(() => responded);
  expect((await keysReadBy(() => fill(exclusive))) + (await keysReadBy(respond))).toBeLessThan(3 * LENGTH);
  expect(node.subscriptions()).toBe(LENGTH - 1);
});

it('a reader reads no other reader, and a try-lock only two keys', async () => {
  const { acquire, keysReadBy, fill } = newQueue();
  fill(shared);
  expect(await keysReadBy(() => acquire(LENGTH, exclusive, true))).toBe(2);
  expect(await keysReadBy(() => acquire(LENGTH, shared))).toBe(1);
});

it('a position has copies of two keys, however many are ahead', () => {
  const response = new Uint8Array([5, 2, 9, 7, 3, 8]);
  const kvs = [...response].map((createRevision, i) => ({
    ...KeyValue.empty(),
    key: response.subarray(i, i + 1),
    createRevision,
  }));
  const position = positionIn(kvs, 8);
  response.fill(0);
  expect(position).toMatchObject({
    ahead: [{ key: Buffer.of(7) }],
    aheadCount: 4,
    oldest: { key: Buffer.of(2) },
    hasSuccessor: true,
  });
});

it.each([
  ['readers and writers', [shared, shared, exclusive]],
  ['a semaphore', [permits(3)]],
])('with late responses, %s admit only those whose turn it is, and in the end all of them', async (_, kinds) => {
  for (const seed of seeds(40)) {
    const random = seeded(seed);
    const late: (() => void)[] = [];
    const { node, acquire } = newQueue(() => new Promise((resolve) => late.push(resolve)));
    const queue: { admission: Admission; abort: AbortController; held: ReturnType<typeof acquire> }[] = [];
    const hasTurn = ({ admission }: (typeof queue)[number], at: number): boolean =>
      queue.slice(0, at).filter((other) => admission !== shared || other.admission !== shared).length <=
      admission.beside;
    for (let step = 0; step < LENGTH || late.length > 0; step++) {
      const action = step < LENGTH ? random.below(7) : Number.POSITIVE_INFINITY;
      if (action < 2) {
        const [admission, abort] = [kinds[random.below(kinds.length)] as Admission, new AbortController()];
        queue.push({ admission, abort, held: acquire(step, admission, false, abort.signal) });
      } else if (action === 2) {
        const [leaving] = queue.splice(random.below(3), 1);
        if (leaving?.held.value === undefined) leaving?.abort.abort();
        else void node.kinds.unlock(leaving.held.value.key);
      } else late.splice(random.below(Math.max(1, late.length)), 1)[0]?.();
      await node.settle();
      expect(
        queue.filter((one, at) => one.held.settled && !hasTurn(one, at)),
        `seed ${seed}`,
      ).toEqual([]);
    }
    expect(
      queue.map(({ held }) => held.value !== undefined),
      `seed ${seed}`,
    ).toEqual(queue.map(hasTurn));
  }
});
