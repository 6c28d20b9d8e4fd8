// The commands of `kvctl service` that list, run and cancel sends and timers, and retry or discard the dead letters among them.

import type { SendStatus } from '../../../../src/client/index.js';
import { allSends, CellSends } from '../../../../src/client/recipes/service/control/sends.js';
import { aliasesOf } from '../../../../src/client/recipes/service/deploy/routes.js';
import { cellsOf, itemsOf } from '../../../../src/client/recipes/service/stored/items.js';
import { refuse } from '../../exit.js';
import type { ReportRecord } from '../../output/report.js';
import type { Run } from '../../syntax/command-spec.js';
import { toUtf8 } from '../../text.js';
import { changeEach, limited, onRecipe, print, printCount } from './command.js';
import { cellOf } from './service.js';
import { openService, type ServiceAccess } from './service-access.js';

const cellsWithDeadLetters = async (access: ServiceAccess): Promise<string[]> =>
  (await Array.fromAsync(cellsOf(access, {}, ['dead']))).sort();

/** A delay may end after the last time that a date can hold. */
const timeText = (ms: number | undefined): string => (ms === undefined ? '' : (new Date(ms).toJSON() ?? String(ms)));
const inputText = (input: unknown): string => JSON.stringify(input) ?? '';

function repeatText(repeat: SendStatus['repeat']): string {
  if (repeat === undefined) return '';
  return 'cron' in repeat ? `${repeat.cron} (${repeat.timeZone})` : `every ${repeat.everyMs} ms`;
}

const listing = (kind: SendStatus['kind']): Run =>
  onRecipe(async (target) => {
    const given = target.rest.length > 0 ? cellOf(target) : undefined;
    const access = await openService(target);
    const stored = given === undefined ? allSends(access, {}) : new CellSends(access, given, {}).list([kind]);
    async function* all(): AsyncGenerator<ReportRecord> {
      for await (const one of stored) {
        if (one.kind !== kind) continue;
        const { cell, id, state, method, dueMs, repeat, failures, error = '', input } = one;
        const times = { due: timeText(dueMs), ...(kind === 'timer' && { repeat: repeatText(repeat) }) };
        const place = given === undefined ? { cell } : {};
        yield Object.entries({ ...place, id, state, method, ...times, failures, error, input: inputText(input) });
      }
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

const onWaiting = (done: string, action: 'runNow' | 'cancel'): Run =>
  onRecipe(async (target) => {
    const { context, name, rest } = target;
    const { all, allCells, method } = context.options<{ all: boolean; allCells: boolean; method: string }>();
    const ids = rest.slice(1);
    if (allCells && rest.length > 0) refuse('give a cell or --all-cells, but not both');
    const cell = allCells ? undefined : cellOf(target);
    if (all && ids.length > 0) refuse('give IDs or --all, but not both');
    if (!all && !allCells && ids.length === 0) refuse('give IDs or --all after the cell');
    if (context.isGiven('method') && (ids.length > 0 || method === ''))
      refuse('--method takes the name of a method, and limits --all or --all-cells');
    const access = await openService(target);
    if (cell !== undefined && !all) {
      const apply = (id: string): Promise<boolean> => new CellSends(access, cell, {})[action](id);
      return changeEach(
        { ...target, name: `${name}/${cell}`, rest: ids },
        { done, expected: 'a send or a timer', apply },
      );
    }
    const changed = new Set<string>();
    for await (const one of cell === undefined
      ? itemsOf(access, { hasValues: false }, {})
      : new CellSends(access, cell, {}).work()) {
      if (one.kind === 'value' || (method !== '' && ![one.method, ...aliasesOf(one.record)].includes(toUtf8(method))))
        continue;
      // What runs and fails for good is listed again, as a dead letter.
      const path = `${one.keys.cell}/${one.id}`;
      if (!changed.has(path) && (await new CellSends(access, one.keys.cell, {})[action](one.id, one)))
        changed.add(path);
    }
    await printCount(context, changed.size, done);
  });

export const run = onWaiting('due', 'runNow');
export const cancel = onWaiting('cancelled', 'cancel');
