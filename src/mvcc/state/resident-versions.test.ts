import { expect, it } from 'vitest';
import { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { KeyValue } from '../../../proto/gen/kv.js';
import { seeds } from '../../../test/support/seeds.js';
import type { Current } from '../format/state-records.js';
import { CurrentCache } from './cache.js';
import { type NamedVersion, ResidentVersions } from './resident-versions.js';

const NAMES = ['a', 'b', 'c'];

const versionOf = (name: string, modRevision: number): Current => ({
  kv: { ...KeyValue.empty(), key: Buffer.from(name), modRevision },
  sub: 0,
});

it.each(seeds(3))('no interleaving of reads, changes and flushes caches an outdated version (seed %i)', (seed) => {
  const random = new SimRandom(seed);
  const resident = new ResidentVersions(new CurrentCache(4_000));
  const [newest, disk] = [new Map<string, Current | null>(), new Map<string, Current | null>()];
  /** Each task waits at its `yield` statements. */
  const tasks: Generator<void>[] = [flushes()];
  let filled = 0;

  function* flushes(): Generator<void> {
    for (;;) {
      const batch: NamedVersion[] = [];
      for (const [name, { current }] of resident.flush(() => random.below(2) === 0))
        yield void batch.push([name, current]);
      for (const [name, current] of batch) disk.set(name, current);
      yield;
      yield resident.flushed();
    }
  }

  function* read(name: string): Generator<void> {
    const [epoch, found] = [resident.epoch, disk.get(name) ?? null];
    yield;
    const wasMissing = !resident.has(name);
    resident.fill(name, found, epoch);
    if (wasMissing && resident.has(name)) filled++;
  }

  for (let step = 1; step <= 3_000; step++) {
    const [name, action, task] = [NAMES[random.below(3)] as string, random.below(10), random.below(tasks.length)];
    if (action === 0) {
      newest.set(name, random.below(2) === 0 ? null : versionOf(name, step));
      resident.change(name, newest.get(name) ?? null, false);
    } else if (action <= 2) tasks.push(read(name));
    else if (tasks[task]?.next().done) tasks.splice(task, 1);
    const found = resident.has(name) ? resident.get(name) : disk.get(name);
    expect(found?.kv.modRevision).toBe(newest.get(name)?.kv.modRevision);
  }
  expect(filled).toBeGreaterThan(10);
});
