// Writes the keys of a service as 0.6.0 did, and checks what this release makes of them.

import { expect } from 'vitest';
import type { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import { type Client, op, typed, when } from '../../../src/client/index.js';
import { cellKeys } from '../../support/service-keys.js';
import { collect } from './recipe-scene.js';

export const DISTANT_MS = 4e12;
export const TOMBSTONE = 'upgrade this program';

export const diaryOf = (client: Client, group = 'diary') =>
  client.ownership.group(group).service({
    state: { guests: typed<number>(), log: typed<string[]>() },
    stored: { pages: typed<string>() },
    methods: {
      note({ log }, text: string) {
        log.put('all', [...(log.get('all') ?? []), text]);
        return text;
      },
      has: ({ timers }, name: string) => timers.has(name),
      guestList: ({ guests }) => [...guests.values()],
    },
    queries: { notes: ({ log }) => log.get('all') ?? [] },
  });

/** The writes of a program with 0.6.0. */
export class OldProgram {
  readonly #client: Client;
  readonly #group: string;
  #order = 0;

  constructor(client: Client, group = 'diary') {
    this.#client = client;
    this.#group = group;
  }

  /** `path` follows GROUP/. */
  async put(path: string, value: unknown, lease?: bigint): Promise<void> {
    await this.#client.kv.put(`${this.#group}/${path}`, JSON.stringify(value), lease === undefined ? {} : { lease });
  }

  #wake(cell: string) {
    const key = `${this.#group}/.group/resources/${cell}`;
    return op.txn({
      compare: [when.missing(key)],
      success: [op.put(key, '{"weight":1,"zone":"","addedByCall":true}')],
    });
  }

  /** Stores one send of `note` for each text, at one revision. Their IDs sort against their order. */
  async send(cell: string, texts: readonly string[], fields: object = {}, id?: string): Promise<void> {
    const puts = texts.map((input) => {
      const order = this.#order++;
      const key = `${this.#group}/${cell}/owner/sends/note/${id ?? `id-${1e6 - order}`}`;
      return op.put(key, JSON.stringify({ input, order, ...(id !== undefined && { keepsResult: true }), ...fields }));
    });
    await this.#client.kv
      .txn()
      .do(...puts, this.#wake(cell))
      .commit();
  }

  async call(cell: string, input: string, id: string, lease: bigint): Promise<void> {
    const put = op.put(`${this.#group}/${cell}/owner/calls/note/${id}`, JSON.stringify({ input }), { lease });
    await this.#client.kv.txn().do(put, this.#wake(cell)).commit();
  }
}

/** What was written to one cell. Each list is in the order in which it must take effect. */
export interface OldCell {
  readonly cell: string;
  readonly guests: number[];
  readonly sends: string[];
  readonly calls: string[];
  readonly timers: string[];
}

export interface OldGroup {
  readonly group: string;
  readonly lease: bigint;
  readonly cells: readonly OldCell[];
}

async function writeCell(old: OldProgram, cell: string, random: SimRandom, lease: bigint): Promise<OldCell> {
  const some = (most: number): number[] => Array.from({ length: random.below(most + 1) }, (_, i) => i);
  const written: OldCell = { cell, guests: some(4), sends: [], calls: [], timers: [] };
  for (const n of written.guests) await old.put(`${cell}/owner/state/guests/${9 - n}`, n, n === 0 ? lease : undefined);
  // An update keeps the place of its value.
  if (written.guests.length > 0) await old.put(`${cell}/owner/state/guests/9`, 0, lease);
  await old.put(`${cell}/owner/state/guests/`, '');
  await old.put(`${cell}/stored/pages/a/é`, cell);
  await old.put(`${cell}/mine`, 'kept');
  await old.put(`${cell}/results/note/answered`, { value: 'earlier' }, lease);
  await old.put(`${cell}/results/note/failed`, { error: { name: 'Error', message: 'no' } }, lease);
  await old.put(`${cell}/owner/attempts`, { 'note/crashing': 2 }, lease);
  // An idle cell is not in its group.
  if (random.below(4) === 0) return written;
  for (const commit of some(3)) {
    const texts = [...some(3), 3].map((n) => `send ${commit}.${n}`);
    await old.send(cell, texts);
    written.sends.push(...texts);
  }
  await old.send(cell, ['send once'], {}, 'once');
  written.sends.push('send once');
  await old.send(cell, ['retry'], { failures: 3, error: 'not yet', dueMs: 1 });
  await old.send(cell, ['dead 1', 'dead 2'], { failures: 12, error: 'never', failed: true, dueMs: 1 });
  await old.send(cell, ['dead 3'], { failures: 12, error: 'never', failed: true }, 'z');
  for (const n of some(3)) {
    await old.call(cell, `call ${n}`, `c${9 - n}`, lease);
    written.calls.push(`call ${n}`);
  }
  for (const n of some(3)) {
    await old.put(`${cell}/owner/timers/t${9 - n}`, { method: 'note', input: `timer ${n}`, dueMs: 5, order: 0 });
    written.timers.push(`timer ${n}`);
  }
  await old.put(`${cell}/owner/timers/far`, { method: 'note', input: 'far', dueMs: DISTANT_MS });
  await old.put(`${cell}/owner/timers/dead`, { method: 'note', input: 'dead 4', dueMs: 5, failures: 12, failed: true });
  return written;
}

/** Writes cells with every kind of key. */
export async function writeOldGroup(
  client: Client,
  group: string,
  count: number,
  random: SimRandom,
): Promise<OldGroup> {
  const { id: lease } = await client.lease.grant(100_000);
  const old = new OldProgram(client, group);
  const names = Array.from({ length: count }, (_, i) => `cell é${i}`);
  return { group, lease, cells: await Promise.all(names.map((cell) => writeCell(old, cell, random, lease))) };
}

/** The keys outside the lanes and the group's own, without GROUP/. */
export async function keysOfCells(client: Client, group = 'diary'): Promise<string[]> {
  const keys = await collect(client.kv.scan(`${group}/`, { keysOnly: true }));
  const paths = keys.map(({ key }) => Buffer.from(key).toString('utf8', group.length + 1));
  return paths.filter((path) => !/^\.(group|lane-\d\d)\//.test(path));
}

/** A worker must have served the group for a few seconds. */
export async function expectMigrated(client: Client, { group, lease, cells }: OldGroup): Promise<void> {
  const diary = diaryOf(client, group);
  const check = async ({ cell, guests, sends, calls, timers }: OldCell): Promise<void> => {
    const [at, keys] = [diary.at(cell), cellKeys(group, cell)];
    const isBusy = sends.length > 0;
    expect(await at.guestList()).toEqual(guests);
    if (guests.length > 0) expect((await client.kv.get(`${keys.state}guests/9`))?.lease).toBe(lease);
    expect(await diary.collections(cell).pages.get('a/é')).toBe(cell);
    expect(await at.note('again', { id: 'answered' })).toBe('earlier');
    expect((await client.kv.get(keys.result('note', 'answered')))?.lease).toBe(lease);
    expect(await at.has('far')).toBe(isBusy);
    if (isBusy) await diary.send(cell).note('send once', { id: 'once' });
    if (isBusy) await diary.send(cell).note('dead 3', { id: 'z' });
    for (const [n, text] of calls.entries()) expect(await at.note(text, { id: `c${9 - n}` })).toBe(text);
    const notes = Object.groupBy(await at.notes(), (text) => text.split(' ')[0] as string);
    const expected = { send: sends, call: calls, timer: timers, retry: isBusy ? ['retry'] : [] };
    expect({ send: [], call: [], timer: [], retry: [], ...notes }).toEqual(expected);
    const dead = (await collect(diary.deadLetters(cell))).map(({ input }) => input).sort();
    expect(dead).toEqual(isBusy ? ['dead 1', 'dead 2', 'dead 3', 'dead 4'] : []);
  };
  await Promise.all(cells.map(check));
  const left = (await keysOfCells(client, group)).filter((path) => !path.includes('/results/'));
  const values = await Promise.all(left.map(async (path) => [path, await client.kv.getText(`${group}/${path}`)]));
  const expected = cells.flatMap(({ cell, guests }) => [
    [`${cell}/mine`, '"kept"'],
    [`${cell}/stored/pages/a/é`, TOMBSTONE],
    ...guests.map((n) => [`${cell}/owner/state/guests/${9 - n}`, TOMBSTONE]),
  ]);
  expect(values.sort()).toEqual(expected.sort());
  expect(await client.ownership.group(group).resources()).toHaveLength(64);
}
