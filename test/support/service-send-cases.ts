// What the sends, timers, queries and copies of a service must do on any server. They are part of SERVICE_CASES.

import { expect } from 'vitest';
import { type Keys, typed } from '../../src/client/index.js';
import { cellKeys } from './service-keys.js';

const A = cellKeys('journal', 'a');
const HOUR_MS = 3_600_000;
/** For calls that are large, on a busy machine. */
const PATIENT = { timeoutMs: 60_000 };

interface Reminder {
  readonly name: string;
  readonly ms: number;
  readonly text: string;
}

/** `note` throws once for each text in `broken`. */
export function journalOf(keys: Keys, broken = new Set<string>()) {
  return keys.ownership.group('journal').service({
    state: { notes: typed<string[]>(), counts: typed<number>() },
    stored: { totals: typed<number>() },
    methods: {
      note({ notes }, text: string) {
        notes.put('all', [...(notes.get('all') ?? []), text]);
        if (broken.delete(text)) throw new Error(`${text} is broken`);
      },
      forward({ send }, { to, texts, fails }: { to: string[]; texts: string[]; fails?: boolean }) {
        for (const cell of to) for (const text of texts) send(cell, this.note, text);
        if (fails) throw new Error('failed');
      },
      remind({ timers }, { name, ms, text }: Reminder) {
        timers.set(name, ms, this.note, text);
      },
      cancel({ timers }, names: string[]) {
        for (const name of names) timers.cancel(name);
      },
      count({ counts, totals }, ids: string[]) {
        for (const id of ids) counts.put(id, (counts.get(id) ?? 0) + 1);
        totals.put('last', counts.get(ids[0] ?? '') ?? 0);
      },
      countLater({ timers }, { names, ms }: { names: string[]; ms: number }) {
        for (const name of names) timers.set(name, ms, this.count, ['timers']);
      },
      async take({ counts, peek, inCell }, from: string) {
        for (const [id] of (await peek(from)).counts.entries()) {
          const value = await inCell(from).counts.get(id);
          if (value === undefined) continue;
          inCell(from).counts.delete(id);
          counts.put(id, value);
          return id;
        }
        return 'none';
      },
    },
    queries: {
      texts: ({ notes }) => notes.get('all') ?? [],
      ids: ({ counts }) => Array.from(counts.entries(), ([id]) => id),
      countOf: async ({ counts, totals }, id: string) => [counts.get(id), (await totals.get('last')) ?? null],
    },
  });
}

const namesOf = (length: number): string[] => Array.from({ length }, (_, i) => `n${i}`);

/** Resolves to the notes of a cell once there are `count`. It needs no timer, so it also works in the simulation. */
export async function notesOf(keys: Keys, cell: string, count: number): Promise<string[]> {
  for await (const notes of journalOf(keys).collections(cell).notes.follow('all'))
    if (notes !== undefined && notes.length >= count) return notes;
  throw new Error('the client was closed');
}

const countUnder = async (keys: Keys, prefix: string): Promise<number> =>
  (await keys.kv.prefix(prefix, { countOnly: true })).count;

export const SEND_CASES: Record<string, (owner: Keys, caller: Keys) => Promise<void>> = {
  async 'keeps sends until there is a worker, and runs each ID once'(owner, caller) {
    const journal = journalOf(caller);
    const repeat = () => journal.send('a').note('once', { id: 'ü/1' });
    await journal.send('a').note('first');
    await Promise.all([repeat(), repeat()]);
    await using _ = await journalOf(owner).serve();
    await notesOf(caller, 'a', 2);
    await repeat();
    await journal.send('a').note('last');
    expect(await notesOf(caller, 'a', 3)).toEqual(['first', 'once', 'last']);
    expect(await countUnder(caller, A.sends)).toBe(0);
    expect(await countUnder(caller, A.results)).toBe(1);
  },

  async 'runs the sends of a method in order, and only if it commits'(owner, caller) {
    await using _ = await journalOf(owner).serve(PATIENT);
    const [a, to, texts] = [journalOf(caller).at('a'), ['a', 'b'], namesOf(200)];
    await expect(a.forward({ to, texts: ['lost'], fails: true })).rejects.toThrow('failed');
    await a.forward({ to, texts }, PATIENT);
    await a.forward({ to, texts: ['last'] }, PATIENT);
    for (const cell of to) expect(await notesOf(caller, cell, 201)).toEqual([...texts, 'last']);
  },

  async 'lets one method send to 150 new cells'(owner, caller) {
    await using _ = await journalOf(owner).serve(PATIENT);
    const to = namesOf(150);
    await journalOf(caller)
      .at('a')
      .forward({ to, texts: ['hello'] }, PATIENT);
    expect(await Promise.all(to.map((cell) => notesOf(caller, cell, 1)))).toEqual(to.map(() => ['hello']));
  },

  async 'retries a send that fails, after the later ones'(owner, caller) {
    const errors: unknown[] = [];
    await using _ = await journalOf(owner, new Set(['first'])).serve({ onError: (error) => errors.push(error) });
    await journalOf(caller)
      .at('a')
      .forward({ to: ['b'], texts: ['first', 'second'] });
    expect(await notesOf(caller, 'b', 2)).toEqual(['second', 'first']);
    expect(errors).toMatchObject([{ message: 'first is broken' }]);
  },

  async 'runs the last version of a timer in the next owner, and no cancelled one'(owner, caller) {
    const first = await journalOf(owner).serve();
    const a = journalOf(caller).at('a');
    for (const name of ['replaced', 'cancelled', 'distant']) await a.remind({ name, ms: HOUR_MS, text: 'old' });
    await a.cancel(['cancelled']);
    await a.remind({ name: 'replaced', ms: 500, text: 'new' });
    await first.close();
    await using _ = await journalOf(caller).serve();
    expect(await notesOf(caller, 'a', 1)).toEqual(['new']);
    expect(await countUnder(caller, A.timers)).toBe(1);
  },

  async 'lets one method set, replace or cancel 2,000 timers'(owner, caller) {
    await using _ = await journalOf(owner).serve(PATIENT);
    const journal = journalOf(caller);
    const [a, names] = [journal.at('a'), namesOf(2_000)];
    const timers = (): Promise<number> => countUnder(caller, A.timers);
    await a.countLater({ names, ms: HOUR_MS }, PATIENT);
    expect(await timers()).toBe(2_000);
    await a.cancel(names, PATIENT);
    expect(await timers()).toBe(0);
    await a.countLater({ names, ms: HOUR_MS }, PATIENT);
    await a.countLater({ names, ms: 100 }, PATIENT);
    for await (const count of journal.collections('a').counts.follow('timers')) if ((count ?? 0) >= 2_000) break;
    expect([await a.countOf('timers'), await timers()]).toEqual([[2_000, 2_000], 0]);
  },

  async 'answers queries of small and large states with every acknowledged call, and without a write'(owner, caller) {
    const worker = await journalOf(owner).serve();
    const [writer, reader] = [journalOf(owner), journalOf(caller)];
    for (const [cell, size] of Object.entries({ small: 3, large: 300 })) {
      await writer.at(cell).count(namesOf(size));
      for (let count = 2; count <= 10; count++) {
        await writer.at(cell).count(['n0']);
        expect(await reader.at(cell).countOf('n0')).toEqual([count, count]);
      }
    }
    await worker.close();
    const stored = async () => (await caller.kv.prefix('')).kvs;
    const before = await stored();
    const ids = await Promise.all(['small', 'large', 'unused'].map((cell) => reader.at(cell).ids()));
    expect(ids.map(({ length }) => length)).toEqual([3, 300, 0]);
    expect(await stored()).toEqual(before);
  },

  async 'answers the first queries of a large state with the latest write, while other keys change'(_owner, caller) {
    const journal = journalOf(caller);
    let isDone = false;
    const noise = (async () => {
      while (!isDone) await caller.kv.put('noise', '');
    })();
    try {
      for (const cell of namesOf(5)) {
        const { counts, notes } = journal.collections(cell);
        await notes.put('large', ['x'.repeat(70_000)]);
        const check = async (id: string): Promise<void> => {
          for (let count = 1; count <= 6; count++) {
            await counts.put(id, count);
            expect((await journal.at(cell).countOf(id))[0]).toBe(count);
          }
        };
        await Promise.all(namesOf(4).map(check));
      }
    } finally {
      isDone = true;
      await noise;
    }
  },

  async 'moves each value once when cells that peek compete for it'(owner, caller) {
    const journal = journalOf(caller);
    await using _first = await journalOf(owner).serve();
    await using _second = await journal.serve();
    const [ids, takers] = [namesOf(20), ['a', 'b', 'c']];
    await journal.at('source').count(ids);
    const takeAll = async (cell: string): Promise<string[]> => {
      const taken: string[] = [];
      while ((await journal.at('source').ids()).length > 0) taken.push(await journal.at(cell).take('source'));
      return taken.filter((id) => id !== 'none');
    };
    const taken = await Promise.all(takers.map(takeAll));
    expect(taken.flat().sort()).toEqual(ids.sort());
    expect(await Promise.all(takers.map((cell) => journal.at(cell).ids()))).toEqual(taken);
  },
};
