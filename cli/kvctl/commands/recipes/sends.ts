// The commands of `kvctl service` that list sends and timers, and retry or discard the dead letters among them.

import { prefixRange, type SendStatus } from '../../../../src/client/index.js';
import { resourceId } from '../../../../src/client/recipes/ownership/context.js';
import { LANES } from '../../../../src/client/recipes/ownership/lanes.js';
import { CellSends } from '../../../../src/client/recipes/service/caller/dead-letters.js';
import { laneKeysOf } from '../../../../src/client/recipes/service/stored/keys.js';
import { textAfter } from '../../../../src/client/recipes/shared/reader.js';
import { refuse } from '../../exit.js';
import type { ReportRecord } from '../../output/report.js';
import type { Run } from '../../syntax/command-spec.js';
import { changeEach, limited, onRecipe, print, printCount } from './command.js';
import { cellOf } from './service.js';
import { openService, type ServiceAccess } from './service-access.js';

const PAGE_KEYS = 1_000;

/** Sorted by their names. It reads only keys, and skips the rest of the cell with which a page ends. */
async function cellsWithDeadLetters({ kv, layout }: ServiceAccess): Promise<string[]> {
  const cells = new Set<string>();
  for (const lane of LANES) {
    const { dead } = laneKeysOf(layout, lane);
    const { key, rangeEnd } = prefixRange(dead);
    for (let from: Uint8Array | undefined = key; from !== undefined;) {
      const { kvs, more } = await kv.range(from, rangeEnd, { keysOnly: true, limit: PAGE_KEYS });
      const found: string[] = kvs.map((one) => textAfter(dead, one.key).split('/', 1)[0] as string);
      for (const cell of found) cells.add(cell);
      from = more ? prefixRange(`${dead}${found.at(-1)}/`).rangeEnd : undefined;
    }
  }
  return [...cells].filter(resourceId.accepts).sort();
}

/** A delay may end after the last time that a date can hold. */
const timeText = (ms: number | undefined): string => (ms === undefined ? '' : (new Date(ms).toJSON() ?? String(ms)));
const inputText = (input: unknown): string => JSON.stringify(input) ?? '';

const listing = (kind: SendStatus['kind']): Run =>
  onRecipe(async (target) => {
    const cell = cellOf(target);
    const stored = new CellSends(await openService(target), cell, {});
    async function* all(): AsyncGenerator<ReportRecord> {
      for await (const { id, state, method, dueMs, failures, error = '', input } of stored.list([kind]))
        yield Object.entries({ id, state, method, due: timeText(dueMs), failures, error, input: inputText(input) });
    }
    const records = await limited(target.context, all());
    await print(target.context, `No ${kind}s.`, { title: `${kind}s`, records });
  });

export const sends = listing('send');
export const timers = listing('timer');

export const dead = onRecipe(async (target) => {
  const given = target.rest.length > 0 ? cellOf(target) : undefined;
  const access = await openService(target);
  const cells = given === undefined ? await cellsWithDeadLetters(access) : [given];
  async function* all(): AsyncGenerator<ReportRecord> {
    for (const cell of cells)
      for await (const { id, method, failures, error = '', input } of new CellSends(access, cell, {}).deadLetters())
        yield Object.entries({ cell, id, method, failures, error, input: inputText(input) });
  }
  const records = await limited(target.context, all());
  await print(target.context, 'No dead letters.', { title: 'dead_letters', records });
});

/** Those of `ids` that name a send or a timer with attempts left, with what they are doing. */
async function liveSends(stored: CellSends, ids: ReadonlySet<string>): Promise<Map<string, string>> {
  const live = new Map<string, string>();
  for await (const { id, state, failures } of stored.list()) {
    if (!ids.has(id)) continue;
    if (state === 'pending') live.set(id, 'it is still waiting to run');
    if (state === 'retrying') live.set(id, `it is still retrying, and has used ${failures} of its attempts`);
  }
  return live;
}

const onDeadLetters = (done: string, remedy: 'requeue' | 'discard'): Run =>
  onRecipe(async (target) => {
    const { context, name, rest } = target;
    const { all, allCells } = context.options<{ all: boolean; allCells: boolean }>();
    const ids = rest.slice(1);
    if (allCells && rest.length > 0) refuse('give a cell or --all-cells, but not both');
    const cell = allCells ? undefined : cellOf(target);
    if (all && ids.length > 0) refuse('give IDs or --all, but not both');
    if (!all && !allCells && ids.length === 0) refuse('give IDs or --all after the cell');
    const access = await openService(target);
    if (cell !== undefined && !all) {
      const stored = new CellSends(access, cell, {});
      let live: Map<string, string> | undefined;
      const explain = async (id: string): Promise<string | undefined> => {
        live ??= await liveSends(stored, new Set(ids));
        return live.get(id);
      };
      const change = { done, expected: 'a dead letter', apply: (id: string) => stored.applyTo(id, remedy), explain };
      return changeEach({ ...target, name: `${name}/${cell}`, rest: ids }, change);
    }
    let count = 0;
    for (const one of cell === undefined ? await cellsWithDeadLetters(access) : [cell])
      count += await new CellSends(access, one, {}).applyToAll(remedy);
    await printCount(context, count, done);
  });

export const retry = onDeadLetters('retried', 'requeue');
export const discard = onDeadLetters('discarded', 'discard');
