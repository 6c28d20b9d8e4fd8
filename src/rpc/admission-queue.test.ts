import { setImmediate as settle } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { SimRandom } from '../../jepsen-lite/runtime/random.js';
import { ManualLoop } from '../../test/support/fakes/manual-loop.js';
import { seeds } from '../../test/support/seeds.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import type { Timers } from '../runtime/ports.js';
import { tickBudgetOf } from '../runtime/tick-budget.js';
import { AdmissionQueue, GET, type ReadEstimate } from './admission-queue.js';
import { MemoryBudget } from './memory-budget.js';

const SCAN: ReadEstimate = { keys: 1, bytes: 2 ** 40, hasRange: true, isStreamed: true };
const LONG: ReadEstimate = { ...SCAN, keys: limits.longScanKeys };
/** Three of these fill their class. */
const SORTED: ReadEstimate = { ...SCAN, isStreamed: false };

function setup() {
  const loop = new ManualLoop();
  const timeouts = new Map<() => void, number>();
  const after: Timers['after'] = (ms, fn) => {
    const fire = (): void => void (timeouts.delete(fire) && fn());
    timeouts.set(fire, ms);
    return { cancel: () => timeouts.delete(fire) };
  };
  const timers = { after, defer: loop.defer, monotonicMs: loop.monotonicMs } as Timers;
  const queue = new AdmissionQueue(timers);
  const budget = new MemoryBudget(2 ** 30, timers);
  const cancels = new Map<string, (byCaller: boolean) => void>();
  /** The work that has begun and not ended. A name is a user, a dash and anything. */
  const running = new Map<string, () => void>();
  const callOf = (name: string) => ({
    memory: budget.forUser(name.split('-')[0] as string),
    onCancel: (fn: (byCaller: boolean) => void) => void cancels.set(name, fn),
  });
  const workOf = (name: string) => () => new Promise<void>((resolve) => running.set(name, resolve));
  const read = async (name: string, estimate: ReadEstimate) => queue.read(estimate, callOf(name), workOf(name));
  const drain = async (): Promise<void> => {
    do await loop.tick();
    while (!loop.isIdle);
  };
  const end = (name: string): Promise<void> => {
    running.get(name)?.();
    running.delete(name);
    return drain();
  };
  /** Fires all timers, or only those of one duration. */
  const expire = (onlyMs?: number): Promise<void> => {
    for (const [fire, ms] of [...timeouts]) if (ms === (onlyMs ?? ms)) fire();
    return drain();
  };
  const names = (): string[] => [...running.keys()];
  return { loop, timers, queue, timeouts, cancels, callOf, workOf, read, drain, end, expire, names };
}

it('bounds running work, first serves the caller with the least, and skips cancelled work', async () => {
  const { read, names, end, cancels } = setup();
  const results = ['a-1', 'a-2', 'a-3', 'a-4', 'a-5', 'b-1', 'b-2'].map((name) => read(name, SORTED).catch(String));
  expect(names()).toEqual(['a-1', 'a-2', 'a-3', 'b-1']);
  cancels.get('a-4')?.(true);
  expect(await results[3]).toContain('context canceled');
  await end('a-1');
  await end('b-1');
  expect(names()).toEqual(['a-2', 'a-3', 'b-2']);
  await end('a-2');
  expect(names()).toEqual(['a-3', 'b-2', 'a-5']);
});

it('gives free capacity to the caller with less running work, although another has waited longer', async () => {
  const { read, names, end } = setup();
  for (let i = 0; i < 2 * limits.streamedScansMin; i++) void read(`a-${i}`, SCAN);
  for (const name of ['b-1', 'b-2']) void read(name, SCAN);
  await end('a-0');
  await end('a-1');
  expect(names().slice(-2)).toEqual(['b-1', 'b-2']);
});

it('reads of a partition without a leader are bounded, and leave their class free for others', () => {
  const { queue, callOf, read, names } = setup();
  for (let i = 0; i < 5; i++) void read(`a-${i}`, { ...SORTED, isStalled: () => true });
  expect(names()).toEqual(['a-0', 'a-1', 'a-2']);
  expect(queue.read({ ...SORTED, isStalled: () => false }, callOf('a'), () => 'at once')).toBe('at once');
});

it.each([1, 50])('50 long scans of %i callers run a few at a time', async (callers) => {
  const { read, names, end, timeouts } = setup();
  for (let i = 0; i < 50; i++) void read(`user${i % callers}-${i}`, LONG);
  for (let left = 50; left > 0; left--) {
    expect(names()).toHaveLength(Math.min(left, limits.longScansMax));
    await end(names()[0] as string);
  }
  expect(timeouts.size).toBe(0);
});

it.each(['ends', 'takes long'])(
  'a short scan does not wait for long ones, and another caller only until one %s',
  async (event) => {
    const { read, names, end, expire } = setup();
    for (let i = 0; i < 50; i++) void read(`crowd-${i}`, LONG);
    void read('other-long', LONG);
    void read('crowd-short', SCAN);
    expect(names().slice(limits.longScansMax)).toEqual(['crowd-short']);
    await (event === 'ends' ? end('crowd-0') : expire());
    expect(names().slice(-2)).toEqual(['crowd-short', 'other-long']);
  },
);

it('a caller keeps its turn while its oldest requests time out', async () => {
  const { read, names, end, cancels } = setup();
  const others = 2 * limits.longScansMax;
  for (let i = 0; i < 10 * others; i++) void read(`user${i % others}-${i}`, LONG);
  for (let i = 0; i < 10 * others; i++) read(`hasty-${i}`, LONG).catch(() => {});
  for (let i = 0; i <= others; i++) {
    cancels.get(`hasty-${i}`)?.(false);
    await end(names()[0] as string);
  }
  expect(names().filter((name) => name.startsWith('hasty'))).toHaveLength(1);
});

it('long scans that never end remain bounded by their memory', async () => {
  const { read, names, expire } = setup();
  for (let i = 0; i < 50; i++) void read(`crowd-${i}`, LONG);
  for (let i = 0; i < 50; i++) await expire();
  expect(names()).toHaveLength(limits.streamedScansMin);
});

it.each([
  ['scan', SORTED],
  ['long scan', LONG],
])('a forwarded %s does not wait for reads that may be waiting for its sender', async (_, estimate) => {
  const { queue, read, workOf, names, drain, end } = setup();
  for (let i = 0; i < 20; i++) void read(`user${i % 10}-${i}`, estimate);
  const partition = {};
  for (const name of ['peer-1', 'peer-2']) void queue.forwardedRead(estimate, partition, workOf(name));
  await drain();
  expect(names()).toContain('peer-1');
  await end('peer-1');
  expect(names()).toContain('peer-2');
});

it('a forwarded read is dropped once its sender has given up', async () => {
  const { queue, workOf, names, expire, end } = setup();
  const partition = {};
  const results = Array.from({ length: limits.longScansMax + 1 }, (_, i) =>
    queue.forwardedRead(LONG, partition, workOf(`peer-${i}`)).catch(String),
  );
  await expire(limits.requestTimeoutMs);
  expect(await results.at(-1)).toContain(errors.timeout().message);
  await end('peer-0');
  expect(names()).toHaveLength(limits.longScansMax - 1);
});

it('a slow forwarded scan does not make the other forwarded scans of its partition time out', async () => {
  const { queue, read, workOf, names, expire } = setup();
  for (let i = 0; i < 3; i++) void read(`local-${i}`, { ...LONG, isStreamed: false });
  const partition = {};
  for (const name of ['peer-slow', 'peer-other']) void queue.forwardedRead(LONG, partition, workOf(name));
  expect(names().at(-1)).toBe('peer-slow');
  await expire(limits.longScanBlockingMs);
  expect(names().at(-1)).toBe('peer-other');
});

it('a tick limits the number of reads that go on after their start, and only the time of the others', async () => {
  const { queue, loop, callOf, read, names } = setup();
  let cached = 0;
  const work = (): void => {
    cached++;
    loop.nowMs += 1 / 64;
  };
  for (let i = 0; i < 2_000; i++) void queue.read(SCAN, callOf('a'), work);
  expect(cached).toBe(64 * limits.tickSliceMs);
  while (!loop.isIdle) await loop.tick();
  for (let i = 0; i < 200; i++) void read(`user${i}`, SCAN);
  expect([cached, names().length]).toEqual([2_000, limits.tickSlicesMax]);
});

it('waiting reads get their whole allowance between bursts of new connections', async () => {
  const { queue, loop, timers, callOf } = setup();
  const accept = (): void => {
    tickBudgetOf(timers).accepted();
    loop.nowMs += 1;
  };
  await loop.tick(accept);
  let started = 0;
  const work = (): void => {
    started++;
    loop.nowMs += 1 / 8;
  };
  for (let i = 0; i < 500; i++) void queue.read(SCAN, callOf('a'), work);
  expect(started).toBe(0);
  while (started === 0) await loop.tick(accept);
  expect(started).toBe(8 * limits.tickSliceMs);
});

it('a get waits only if its own caller has read many large values, and then only for the tick budget', async () => {
  const { queue, loop, callOf, read, drain } = setup();
  for (let i = 0; i < 100; i++) void read(`a-${i}`, i % 2 === 0 ? SORTED : LONG);
  const get = (name: string) =>
    queue.read(GET, callOf(name), () => {
      loop.nowMs += limits.tickSliceMs;
      return name;
    });
  expect(get('a-first')).toBe('a-first');
  queue.countValue(callOf('a'), limits.memoryTickBytes);
  const deferred = get('a-second');
  expect([deferred, get('b-first')]).toEqual([expect.any(Promise), 'b-first']);
  await drain();
  expect([await deferred, get('a-third')]).toEqual(['a-second', 'a-third']);
});

it('classes and callers take turns when each tick has time for one start', async () => {
  const { queue, loop, callOf, drain } = setup();
  const order: string[] = [];
  const work = (name: string) => () => {
    order.push(name);
    loop.nowMs += limits.tickSliceMs;
  };
  for (let i = 0; i < 10; i++) void queue.read(SCAN, callOf('a'), work('a'));
  void queue.read(SCAN, callOf('b'), work('b'));
  void queue.read(LONG, callOf('c'), work('c'));
  await drain();
  expect(order.join('')).toBe('aacbaaaaaaaa');
});

it('a write that waits for a lock returns its capacity after a while', async () => {
  const { queue, callOf, workOf, names, expire } = setup();
  const estimate = { requestBytes: limits.largeWritesBytesMax, responseBytes: 0, waits: true, isStalled: () => false };
  for (const name of ['a-1', 'a-2']) void queue.write(estimate, callOf(name), workOf(name));
  expect(names()).toEqual(['a-1']);
  await expire();
  expect(names()).toEqual(['a-1', 'a-2']);
});

it('refuses the logins of a caller that has too many waiting', async () => {
  const { queue, callOf, workOf, names } = setup();
  const login = async (name: string) => queue.login(callOf(name), workOf(name));
  for (let i = 0; i < 2 * limits.passwordHashesMax + limits.passwordHashesWaitingMax; i++) void login(`a-${i}`);
  await expect(login('a-last')).rejects.toThrow('too many requests');
  void login('b-1');
  expect(names().at(-1)).toBe('b-1');
});

it.each(seeds(5))('random requests each run once or are cancelled, and none is left (seed %i)', async (seed) => {
  const usual = { ...limits };
  onTestFinished(() => void Object.assign(limits, usual));
  Object.assign(limits, { tickSlicesMax: 2, longScansMax: 2 });
  const random = new SimRandom(seed);
  const { queue, loop, callOf, workOf, cancels, names, end, drain, timeouts } = setup();
  const runs: number[] = [];
  let settled = 0;
  for (let i = 0; i < 300; i++) {
    const name = `user${random.below(4)}-${i}`;
    const estimate = { ...([SCAN, LONG, SORTED][random.below(3)] as ReadEstimate), isStalled: () => i % 7 === 0 };
    const work = (): Promise<void> | undefined => {
      runs.push(i);
      if (i % 5 === 0) throw errors.compacted();
      return i % 3 === 0 ? undefined : workOf(name)();
    };
    const isForwarded = random.below(4) === 0;
    const run = async () =>
      isForwarded ? queue.forwardedRead(estimate, loop, work) : queue.read(estimate, callOf(name), work);
    const count = (): number => ++settled;
    run().then(count, count);
    if (random.below(10) === 0) cancels.get(name)?.(true);
    if (random.below(5) === 0) await end(names()[random.below(names().length + 1)] ?? '');
    if (random.below(5) === 0) await loop.tick();
  }
  await drain();
  while (names().length > 0) await end(names()[0] as string);
  await settle();
  expect([settled, new Set(runs).size, timeouts.size]).toEqual([300, runs.length, 0]);
});
