// Timers and sends in the situations in which other actor systems have lost them, repeated them or stalled. The basic rules are
// in service-sends.test.ts.

import { describe, expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { restoreInPlace } from '../../../jepsen-lite/sim/restore-in-place.js';
import { LimitsService } from '../../../proto/gen/hexkeep.js';
import { AlarmAction, AlarmType, MaintenanceService } from '../../../proto/gen/rpc.js';
import { SnapshotReader } from '../../../src/backup/snapshot-file.js';
import { type Client, type Keys, op, typed } from '../../../src/client/index.js';
import { SEND_ATTEMPTS_MAX } from '../../../src/client/recipes/service/stored/failures.js';
import type { SendRecord } from '../../../src/client/recipes/service/stored/sends.js';
import { cellKeys } from '../../support/service-keys.js';
import { promote, withStandby } from '../backup/two-sites.js';
import { inScene, type Scene } from './recipe-scene.js';
import { keysOfCell, storeTimer } from './service-store.js';

const QUIET = { onError: (): void => {} };
const HOUR_MS = 3_600_000;
/** An owner notices a jump of its clock within this time. */
const JUMP_NOTICED_MS = 11_000;
const KEYS = cellKeys('journal', 'a');
const TIMERS = KEYS.timers;

/** Runs inside `note`, between its read and its write. */
type During = (text: string) => unknown;

const journalOf = (keys: Keys, during: During = () => {}) =>
  keys.ownership.group('journal').service({
    state: { notes: typed<{ text: string; atMs: number }[]>(), counts: typed<number>() },
    methods: {
      async note({ notes, now }, text: string) {
        const earlier = notes.get('all') ?? [];
        await during(text);
        notes.put('all', [...earlier, { text, atMs: now }]);
      },
      /** Sets the timer `name`, which notes `text`. */
      remind({ timers, now }, { name, ms, text = name }: { name: string; ms: number; text?: string }) {
        timers.set(name, ms, this.note, text);
        return now;
      },
      cancel: ({ timers }, name: string) => timers.cancel(name),
      has: ({ timers }, name: string) => timers.has(name),
      restart({ timers }, name: string) {
        timers.cancel(name);
        timers.set(name, 2_000, this.note, 'restarted');
      },
      expireIn({ timers }, ms: number) {
        timers.set('expiry', ms, this.erase, ['expiry', 'dependent']);
      },
      erase({ notes, timers }, names: string[]) {
        notes.delete('all');
        for (const name of names) timers.cancel(name);
      },
      count({ counts }) {
        const count = (counts.get('all') ?? 0) + 1;
        counts.put('all', count);
        return count;
      },
      countLater({ timers, now }, { from, to, dueMs }: { from: number; to: number; dueMs: number }) {
        for (let i = from; i < to; i++) timers.set(`${i}`, dueMs - now, this.count);
      },
      async repeat(context, periodMs: number) {
        context.timers.set('repeat', periodMs, this.repeat, periodMs);
        await this.note(context, 'tick');
      },
      async bounce(context, { other, left }: { other: string; left: number }) {
        await this.note(context, `${left}`);
        if (left > 0) context.send(other, this.bounce, { other: context.cell, left: left - 1 });
      },
    },
    queries: {
      texts: ({ notes }) => (notes.get('all') ?? []).map(({ text }) => text),
      times: ({ notes }) => (notes.get('all') ?? []).map(({ atMs }) => atMs),
      total: ({ counts }) => counts.get('all') ?? 0,
    },
  });

/** Starts a worker on a machine of its own. Closing its client has the effect of a crash. */
async function startWorker(
  { cluster }: Pick<Scene, 'cluster'>,
  name: string,
  during?: (text: string, client: Client) => unknown,
) {
  const client = cluster.client(name);
  const journal = journalOf(client, (text) => during?.(text, client));
  const worker = await journal.serve({ ...QUIET, name, session: () => client.lease.session(2) });
  return { client, worker, machine: cluster.machine(name) };
}

const failOn =
  (broken: ReadonlySet<string>): During =>
  (text) => {
    if (broken.has(text)) throw new Error(`${text} is broken`);
  };

/** Ends the worker's process at the text `crash`, and counts that in `crashes`. */
const crashing = (crashes: Client[]) => (text: string, client: Client) => {
  if (text !== 'crash') return undefined;
  crashes.push(client);
  client.close();
  return new Promise(() => {});
};

const recordsUnder = async ({ kv }: Keys, prefix: string): Promise<SendRecord[]> =>
  (await kv.prefix(prefix)).kvs.map(({ value }) => JSON.parse(Buffer.from(value).toString()));

describe('a timer and the state of its cell', () => {
  it('runs once if its method deletes all state and all timers, including itself', () =>
    inScene(async ({ client, sleep }) => {
      const journal = journalOf(client);
      const ended: unknown[] = [];
      await using _worker = await journal.serve({
        onCall: ({ kind, id, error }) => kind === 'timer' && ended.push([id, error]),
      });
      await journal.at('a').note('data');
      await journal.at('a').remind({ name: 'dependent', ms: 2_000 });
      await journal.at('a').expireIn(1_000);
      await sleep(10_000);
      expect(ended).toEqual([['expiry', undefined]]);
      expect([await journal.at('a').texts(), await recordsUnder(client, TIMERS)]).toEqual([[], []]);
    }));

  it('outlives the values of its cell, but not the deletion of all keys of the cell', () =>
    inScene(async ({ client, sleep }) => {
      const journal = journalOf(client);
      await using _worker = await journal.serve(QUIET);
      for (const cell of ['a', 'ab']) {
        await journal.at(cell).note('data');
        await journal.at(cell).remind({ name: 'later', ms: 2_000 });
      }
      await client.kv
        .txn()
        .do(...(await keysOfCell(client, KEYS)).map((key) => op.delete(key)))
        .commit();
      await journal.at('ab').erase([]);
      await sleep(5_000);
      await journal.at('a').note('anew');
      expect([await journal.at('a').texts(), await journal.at('ab').texts()]).toEqual([['anew'], ['later']]);
    }));

  it('does not run between the read and the write of an async method, nor a call within its own', () =>
    inScene(async ({ client, sleep }) => {
      const steps: string[] = [];
      const journal = journalOf(client, async (text) => {
        steps.push(`${text} begins`);
        await sleep(1_000);
        steps.push(`${text} ends`);
      });
      await using _worker = await journal.serve();
      await journal.at('a').remind({ name: 'timer', ms: 500 });
      await journal.at('a').note('before');
      await sleep(500);
      await journal.at('a').note('after');
      const order = ['before', 'timer', 'after'];
      expect(steps).toEqual(order.flatMap((text) => [`${text} begins`, `${text} ends`]));
      expect(await journal.at('a').texts()).toEqual(order);
    }));
});

describe('the name of a timer', () => {
  it('is distinct from names that extend it, and from the same name in another cell', () =>
    inScene(async ({ client, sleep }) => {
      const journal = journalOf(client);
      await using _worker = await journal.serve();
      for (const name of ['t', 't1', 't||1', 'tö']) await journal.at('a').remind({ name, ms: 1_000 });
      await journal.at('ab').remind({ name: 't', ms: 1_000 });
      await journal.at('a').cancel('t');
      await sleep(2_000);
      expect([await journal.at('a').texts(), await journal.at('ab').texts()]).toEqual([['t1', 't||1', 'tö'], ['t']]);
    }));

  it('can be cancelled and set again by one method, and by calls that share a commit', () =>
    inScene(async ({ client, sleep }) => {
      const journal = journalOf(client);
      const cell = journal.at('a');
      await using _worker = await journal.serve();
      for (const name of ['t', 'u']) await cell.remind({ name, ms: 1_000 });
      await cell.restart('t');
      await Promise.all([journal.send('a').cancel('u'), journal.send('a').remind({ name: 'u', ms: 3_000 })]);
      await sleep(1_500);
      expect(await cell.texts()).toEqual([]);
      await sleep(2_000);
      expect(await cell.texts()).toEqual(['restarted', 'u']);
    }));
});

describe('a timer that sets itself again', () => {
  it('runs once for all the periods without a worker, and then continues', () =>
    inScene(async (scene) => {
      const cell = journalOf(scene.client).at('a');
      const { worker } = await startWorker(scene, 'first');
      await cell.repeat(2_000);
      await worker.close();
      await scene.sleep(20_000);
      await startWorker(scene, 'second');
      await scene.sleep(1_500);
      expect(await cell.texts()).toHaveLength(2);
      await scene.sleep(2_000);
      expect(await cell.texts()).toHaveLength(3);
    }));

  it('without a delay lets a call cancel it', () =>
    inScene(async ({ client, sleep }) => {
      const journal = journalOf(client);
      await using _worker = await journal.serve();
      await journal.at('a').repeat(0);
      await sleep(100);
      await journal.at('a').cancel('repeat');
      const { length } = await journal.at('a').texts();
      await sleep(1_000);
      expect(length).toBeGreaterThan(2);
      expect(await journal.at('a').texts()).toHaveLength(length);
    }));

  it('and then throws is retried, and does not wait for its next period', () =>
    inScene(async ({ client, sleep }) => {
      const broken = new Set<string>();
      const journal = journalOf(client, failOn(broken));
      await using _worker = await journal.serve(QUIET);
      await journal.at('a').repeat(10_000);
      broken.add('tick');
      await sleep(10_200);
      broken.clear();
      await sleep(2_000);
      expect(await journal.at('a').texts()).toHaveLength(2);
      expect((await recordsUnder(client, TIMERS)).map(({ failures }) => failures)).toEqual([undefined]);
    }));
});

describe('the failure of a timer', () => {
  it('leaves neither its retry nor its count to the timer that replaces it, and ends with a cancellation', () =>
    inScene(async ({ client, sleep }) => {
      const broken = new Set(['replaced', 'cancelled']);
      const journal = journalOf(client, failOn(broken));
      const cell = journal.at('a');
      await using _worker = await journal.serve(QUIET);
      for (const name of broken) await cell.remind({ name, ms: 0 });
      await sleep(2_000);
      expect(await cell.has('cancelled')).toBe(true);
      await cell.cancel('cancelled');
      await cell.remind({ name: 'replaced', ms: 10_000, text: 'new' });
      broken.clear();
      await sleep(9_000);
      expect(await cell.texts()).toEqual([]);
      expect((await recordsUnder(client, TIMERS)).map(({ failures }) => failures)).toEqual([undefined]);
      await sleep(2_000);
      expect(await cell.texts()).toEqual(['new']);
    }));

  it('in its last attempt does not hit the timer that a call has set meanwhile', () =>
    inScene(async ({ client, sleep }) => {
      const journal = journalOf(client, (text) => text === 'old' && sleep(30).then(() => Promise.reject('broken')));
      await using _worker = await journal.serve(QUIET);
      await journal.at('a').note('start');
      const last = { method: 'note', input: 'old', failures: SEND_ATTEMPTS_MAX - 1 };
      await storeTimer(client, KEYS, 't', last);
      await journal.at('a').remind({ name: 't', ms: 1_000, text: 'new' });
      await sleep(2_000);
      expect([await journal.at('a').texts(), await recordsUnder(client, TIMERS)]).toEqual([['start', 'new'], []]);
      expect(await recordsUnder(client, KEYS.dead)).toEqual([]);
    }));

  it('in a paused owner does not hit the timer that the next owner has set', () =>
    inScene(async (scene) => {
      const cell = journalOf(scene.client).at('a');
      const first = await startWorker(scene, 'first', () => {
        first.machine.freeze();
        throw new Error('broken');
      });
      await cell.remind({ name: 't', ms: 100, text: 'old' });
      await scene.sleep(5_000);
      await startWorker(scene, 'second');
      await scene.sleep(2_000);
      await cell.remind({ name: 't', ms: 3_000, text: 'new' });
      const stored = await recordsUnder(scene.client, TIMERS);
      first.machine.thaw();
      await scene.sleep(1_000);
      expect(await recordsUnder(scene.client, TIMERS)).toEqual(stored);
      first.client.close();
      await scene.sleep(5_000);
      expect(await cell.texts()).toEqual(['old', 'new']);
    }));

  it('by a timeout lets calls pass, and is retried', () =>
    inScene(async ({ client, sleep }) => {
      const hanging = new Set(['timer']);
      const journal = journalOf(client, (text) => hanging.delete(text) && new Promise(() => {}));
      await using _worker = await journal.serve({ ...QUIET, timeoutMs: 500 });
      await journal.at('a').remind({ name: 'timer', ms: 0 });
      await journal.at('a').note('call');
      await sleep(3_000);
      expect(await journal.at('a').texts()).toEqual(['call', 'timer']);
    }));

  it('for lack of its method keeps it, and it runs when the method is back', () =>
    inScene(async (scene) => {
      const { client, cluster, sleep } = scene;
      const cell = journalOf(client).at('a');
      const { worker } = await startWorker(scene, 'first');
      await cell.remind({ name: 'kept', ms: 1_000 });
      await worker.close();
      const reduced = cluster
        .client('reduced')
        .ownership.group('journal')
        .service({ state: { notes: typed<unknown>(), counts: typed<number>() }, methods: { count: () => 7 } });
      await expect(reduced.serve(QUIET)).rejects.toThrow('waits for the missing method "note"');
      // A service of 0.6.0 has no stored definition to compare with.
      await client.kv.delete('journal/.group/definition');
      const without = await reduced.serve(QUIET);
      await sleep(4_000);
      expect(await cell.count()).toBe(7);
      expect(await recordsUnder(client, TIMERS)).toMatchObject([{ error: expect.stringContaining('"note"') }]);
      await without.close();
      await startWorker(scene, 'third');
      await sleep(10_000);
      expect([await cell.texts(), await recordsUnder(client, TIMERS)]).toEqual([['kept'], []]);
    }));
});

describe('a method that crashes its process', () => {
  it.each([
    ['timer', `${KEYS.dead}timers/`],
    ['send', `${KEYS.dead}sends/`],
  ])('ends three workers, and then its %s waits for an operator while the others run', (kind, prefix) =>
    inScene(async (scene) => {
      const journal = journalOf(scene.client);
      const crashes: Client[] = [];
      for (let i = 0; i < 5; i++) await startWorker(scene, `worker-${i}`, crashing(crashes));
      // A send that is stored before its lane has an owner counts as inherited, and would be given up one crash earlier.
      await journal.at('a').count();
      const start = (name: string): Promise<void> =>
        kind === 'timer' ? journal.send('a').remind({ name, ms: 1_000 }) : journal.send('a').note(name);
      await Promise.all(['before', 'crash', 'after'].map(start));
      await scene.sleep(20_000);
      expect([crashes.length, await journal.at('a').texts()]).toEqual([3, ['before', 'after']]);
      expect(await recordsUnder(scene.client, prefix)).toMatchObject([{ input: 'crash' }]);
    }),
  );
});

describe('a move of the cell', () => {
  it('that is planned neither delays a timer nor repeats it', () =>
    inScene(async (scene) => {
      const cell = journalOf(scene.client).at('a');
      const { worker } = await startWorker(scene, 'first');
      await cell.remind({ name: 'before', ms: 100 });
      const setMs = await cell.remind({ name: 'after', ms: 3_000 });
      await startWorker(scene, 'second');
      await scene.sleep(1_000);
      await worker.close();
      await scene.sleep(5_000);
      expect(await cell.texts()).toEqual(['before', 'after']);
      const lateMs = ((await cell.times())[1] ?? 0) - setMs - 3_000;
      expect(lateMs).toBeGreaterThanOrEqual(0);
      expect(lateMs).toBeLessThan(50);
    }));

  it('that is planned does not count as a crash, however often it interrupts a timer', () =>
    inScene(async (scene) => {
      let runs = 0;
      await journalOf(scene.client).send('a').remind({ name: 'slow', ms: 0 });
      for (let i = 0; i < 4; i++) {
        const { worker } = await startWorker(scene, `worker-${i}`, () => new Promise(() => runs++));
        await scene.sleep(1_500);
        await worker.close();
      }
      await startWorker(scene, 'last');
      await scene.sleep(3_000);
      expect([runs, await journalOf(scene.client).at('a').texts()]).toEqual([4, ['slow']]);
    }));

  it('from a paused owner does not let both owners run a timer', () =>
    inScene(async (scene) => {
      const cell = journalOf(scene.client).at('a');
      const { machine } = await startWorker(scene, 'first');
      await cell.remind({ name: 'once', ms: 1_000 });
      machine.freeze();
      await startWorker(scene, 'second');
      await scene.sleep(6_000);
      expect(await cell.texts()).toEqual(['once']);
      machine.thaw();
      await scene.sleep(3_000);
      expect(await cell.texts()).toEqual(['once']);
    }));
});

describe('a timer and the clock', () => {
  it('runs after a delay beyond 2^32 ms, and not at 2^31 or 2^32 ms', () =>
    inScene(async (scene) => {
      const cell = journalOf(scene.client).at('a');
      const { machine } = await startWorker(scene, 'worker');
      await cell.remind({ name: 'distant', ms: 2 ** 32 + HOUR_MS });
      for (const offsetMs of [0, 2 ** 31, 2 ** 32]) {
        machine.clock.wallOffsetMs = offsetMs;
        await scene.sleep(JUMP_NOTICED_MS);
        expect(await cell.texts()).toEqual([]);
      }
      machine.clock.wallOffsetMs += HOUR_MS;
      await scene.sleep(JUMP_NOTICED_MS);
      expect(await cell.texts()).toEqual(['distant']);
    }));

  it('waits while the clock is set back, and runs once although its time comes twice', () =>
    inScene(async (scene) => {
      const cell = journalOf(scene.client).at('a');
      const { machine } = await startWorker(scene, 'worker');
      // The simulation starts in 1970, so the clock needs room to go back.
      machine.clock.wallOffsetMs = HOUR_MS;
      await cell.remind({ name: 'once', ms: 2_000 });
      machine.clock.wallOffsetMs = 0;
      await cell.remind({ name: 'meanwhile', ms: 1_000 });
      await scene.sleep(5_000);
      expect(await cell.texts()).toEqual(['meanwhile']);
      for (const offsetMs of [HOUR_MS, HOUR_MS - 20_000, 2 * HOUR_MS]) {
        machine.clock.wallOffsetMs = offsetMs;
        await scene.sleep(JUMP_NOTICED_MS);
        expect(await cell.texts()).toEqual(['meanwhile', 'once']);
      }
    }));

  it.each([-5_000, 5_000])('runs once, at its time by the clock of a next owner that differs by %i ms', (offsetMs) =>
    inScene(async (scene) => {
      const cell = journalOf(scene.client).at('a');
      const { worker } = await startWorker(scene, 'first');
      const setMs = await cell.remind({ name: 'once', ms: 10_000 });
      scene.cluster.machine('second').clock.wallOffsetMs = offsetMs;
      await startWorker(scene, 'second');
      await worker.close();
      await scene.sleep(9_000 - offsetMs);
      expect(await cell.texts()).toEqual([]);
      await scene.sleep(12_000);
      const [ranMs = 0, ...again] = await cell.times();
      expect([ranMs >= setMs + 10_000, ranMs < setMs + 10_050, again]).toEqual([true, true, []]);
    }),
  );
});

describe('many timers in one cell', () => {
  /** Resolves when `count` timers are set that are all due in `ms`. */
  async function setMany({ client }: Scene, count: number, ms: number): Promise<void> {
    const cell = journalOf(client).at('a');
    const dueMs = (await cell.remind({ name: 'distant', ms: HOUR_MS })) + ms;
    for (let from = 0; from < count; from += 500) await cell.countLater({ from, to: from + 500, dueMs });
  }

  it('move to the next owner, where each of 20,000 runs once', () =>
    inScene(async (scene) => {
      const cell = journalOf(scene.client).at('a');
      const { worker } = await startWorker(scene, 'first');
      await setMany(scene, 20_000, 10_000);
      await worker.close();
      await startWorker(scene, 'second');
      await cell.cancel('19999');
      expect(await cell.total()).toBe(0);
      await scene.sleep(30_000);
      expect([await cell.total(), await recordsUnder(scene.client, TIMERS)]).toMatchObject([
        19_999,
        [{ input: 'distant' }],
      ]);
    }));

  /** Calls the cell while its timers are running. */
  const callBeside = (count: number): Promise<void> =>
    inScene(async (scene) => {
      const cell = journalOf(scene.client).at('a');
      await startWorker(scene, 'worker');
      await setMany(scene, count, 5_000);
      while ((await cell.total()) === 0) await scene.sleep(10);
      expect(await cell.total()).toBeLessThan(count);
      await Promise.all([cell.count(), cell.count()]);
      await scene.sleep(10_000);
      expect(await cell.total()).toBe(count + 2);
    });

  it('that are due at once lose no call that arrives among them', () => callBeside(2_000));
  it('that are due at once do not make the cell refuse calls', () => callBeside(14_000));
});

describe('sends', () => {
  it('go back and forth between two cells, in both directions at once', () =>
    inScene(async (scene) => {
      const journal = journalOf(scene.client);
      for (const name of ['first', 'second']) await startWorker(scene, name);
      await Promise.all([
        journal.at('a').bounce({ other: 'b', left: 5 }),
        journal.at('b').bounce({ other: 'a', left: 5 }),
      ]);
      await scene.sleep(3_000);
      for (const cell of ['a', 'b']) expect((await journal.at(cell).texts()).toSorted()).toEqual([...'012345']);
    }));
});

describe('a full store', () => {
  const limitKeys = (client: Client, keys: number): Promise<unknown> =>
    client.call(LimitsService.set, { limit: { name: 'journal', prefix: Buffer.from('journal/'), keys } }, 'write');

  it('lets a timer free space, and keeps one that needs space until there is some', () =>
    inScene(async ({ client, sleep }) => {
      const journal = journalOf(client);
      await using _worker = await journal.serve(QUIET);
      await journal.at('a').note('data');
      await journal.at('a').remind({ name: 'needs space', ms: 4_000 });
      await journal.at('a').expireIn(3_000);
      await limitKeys(client, 1);
      await sleep(6_000);
      expect(await journal.at('a').texts()).toEqual([]);
      await limitKeys(client, 1_000);
      await sleep(15_000);
      expect([await journal.at('a').texts(), await recordsUnder(client, TIMERS)]).toEqual([['needs space'], []]);
    }));

  it('does not use up the attempts of a timer', () =>
    inScene(async (scene) => {
      const { client, sleep } = scene;
      const cell = journalOf(client).at('a');
      const { machine } = await startWorker(scene, 'worker');
      await cell.remind({ name: 'needs space', ms: 3_000 });
      await limitKeys(client, 1);
      // Each jump skips the wait for the next attempt.
      for (let i = 0; i <= SEND_ATTEMPTS_MAX; i++) {
        await sleep(JUMP_NOTICED_MS);
        machine.clock.wallOffsetMs += 300_000;
      }
      await limitKeys(client, 1_000);
      await sleep(2 * JUMP_NOTICED_MS);
      expect([await cell.texts(), await recordsUnder(client, TIMERS)]).toEqual([['needs space'], []]);
    }));

  it('with a NOSPACE alarm delays a timer until the alarm is cleared', () =>
    inScene(async ({ client, sleep }) => {
      const journal = journalOf(client);
      const alarm = (action: AlarmAction): Promise<unknown> =>
        client.call(MaintenanceService.alarm, { action, memberID: 1n, alarm: AlarmType.NOSPACE }, 'write');
      await using _worker = await journal.serve(QUIET);
      await journal.at('a').remind({ name: 'once', ms: 1_000 });
      await alarm(AlarmAction.ACTIVATE);
      await sleep(5_000);
      expect(await journal.at('a').texts()).toEqual([]);
      await alarm(AlarmAction.DEACTIVATE);
      await sleep(15_000);
      expect([await journal.at('a').texts(), await recordsUnder(client, TIMERS)]).toEqual([['once'], []]);
    }));
});

it('a restore brings back the timers of its snapshot, and no others, to a worker that keeps running', async () => {
  const cluster = new SimCluster(1, 1, { partitions: 1 });
  const wait = <T>(promise: Promise<T>): Promise<T> => cluster.world.wait(promise, 30_000);
  await cluster.startAll();
  try {
    const client = cluster.client('app');
    const cell = journalOf(client).at('a');
    await wait(journalOf(client).serve(QUIET));
    await wait(cell.remind({ name: 'ran', ms: 1_000 }));
    await wait(cell.remind({ name: 'cancelled later', ms: 8_000 }));
    const pieces: Uint8Array[] = [];
    const save = async (): Promise<void> => {
      for await (const piece of client.maintenance.snapshot()) pieces.push(piece);
    };
    await wait(save());
    await wait(cell.cancel('cancelled later'));
    await wait(cell.remind({ name: 'set later', ms: 8_000 }));
    await cluster.world.advance(2_000);
    expect(await wait(cell.texts())).toEqual(['ran']);
    async function* file(): AsyncGenerator<Uint8Array> {
      yield* pieces;
    }
    await wait(restoreInPlace(cluster, () => new SnapshotReader('file', file())));
    await cluster.startAll();
    await cluster.world.advance(30_000);
    expect([await wait(cell.texts()), cluster.failures]).toEqual([['ran', 'cancelled later'], []]);
  } finally {
    cluster.closeClients();
  }
});

it('a switchover keeps the timers, and each runs once and on time', () =>
  withStandby(async (scene, _source, standby) => {
    const journal = journalOf(scene.regional().local.namespace('eu/'));
    const cell = journal.at('a');
    await using _worker = await journal.serve(QUIET);
    const delays = { before: 0, during: 550, cancelled: 3_000 };
    for (const [name, ms] of Object.entries(delays)) await cell.remind({ name, ms });
    const setMs = await cell.remind({ name: 'after', ms: 15_000 });
    await cell.cancel('cancelled');
    await scene.sleep(500);
    await promote(standby);
    await scene.sleep(20_000);
    const promoted = journalOf(standby.client('reader').namespace('eu/')).at('a');
    expect(await promoted.texts()).toEqual(['before', 'during', 'after']);
    const lateMs = ((await promoted.times())[2] ?? 0) - setMs - 15_000;
    expect(lateMs).toBeGreaterThanOrEqual(0);
    expect(lateMs).toBeLessThan(50);
  }));
