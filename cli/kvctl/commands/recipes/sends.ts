// The commands of `kvctl service` that list sends and timers, and retry or discard the dead letters among them.

import type { SendStatus, Service } from '../../../../src/client/index.js';
import { Layout } from '../../../../src/client/recipes/ownership/layout.js';
import { readInPortions } from '../../../../src/client/recipes/service/status/probe.js';
import { SEND_ATTEMPTS_MAX } from '../../../../src/client/recipes/service/stored/sends.js';
import { readerOf } from '../../../../src/client/recipes/shared/connection-reader.js';
import { folder } from '../../../../src/client/recipes/shared/reader.js';
import { refuse } from '../../exit.js';
import type { ReportRecord } from '../../output/report.js';
import type { Run } from '../../syntax/command-spec.js';
import { changeEach, limited, onRecipe, print, printCount, requireGroup, type Target } from './command.js';
import { cellOf } from './service.js';

/** These commands run no method, so they need none. */
const serviceOf = ({ client, name }: Target): Service => client.ownership.group(name).service({ methods: {} });

/** The cells that have sends or timers. Such a cell is always in its group. */
async function cellsWithSends({ context, client, name }: Target): Promise<string[]> {
  const layout = new Layout(name);
  const cells = (await client.ownership.group(name).resources()).map(({ id }) => id);
  const ranges = cells
    .flatMap((cell) => [layout.sends(cell), layout.timers(cell)])
    .map((prefix) => folder(prefix, { countOnly: true }));
  const pages = await readInPortions(readerOf(await context.connection(), {}), ranges);
  return cells.filter((_, i) => pages.slice(2 * i, 2 * i + 2).some(({ count }) => count > 0));
}

/** A delay may end after the last time that a date can hold. */
const timeText = (ms: number | undefined): string => (ms === undefined ? '' : (new Date(ms).toJSON() ?? String(ms)));
const inputText = (input: unknown): string => JSON.stringify(input) ?? '';

const listing = (kind: SendStatus['kind']): Run =>
  onRecipe(async (target) => {
    const cell = cellOf(target);
    async function* all(): AsyncGenerator<ReportRecord> {
      for await (const one of serviceOf(target).sends(cell)) {
        const { id, state, method, dueMs, failures, error = '', input } = one;
        if (one.kind === kind)
          yield Object.entries({ id, state, method, due: timeText(dueMs), failures, error, input: inputText(input) });
      }
    }
    const records = await limited(target.context, all());
    if (records.length === 0) await requireGroup(target);
    await print(target.context, `No ${kind}s.`, { title: `${kind}s`, records });
  });

export const sends = listing('send');
export const timers = listing('timer');

export const dead = onRecipe(async (target) => {
  const cells = target.rest.length > 0 ? [cellOf(target)] : await cellsWithSends(target);
  const service = serviceOf(target);
  async function* all(): AsyncGenerator<ReportRecord> {
    for (const cell of cells)
      for await (const { id, method, failures, error = '', input } of service.deadLetters(cell))
        yield Object.entries({ cell, id, method, failures, error, input: inputText(input) });
  }
  const records = await limited(target.context, all());
  if (records.length === 0) await requireGroup(target);
  await print(target.context, 'No dead letters.', { title: 'dead_letters', records });
});

/** The sends and timers of a cell that have attempts left, by their IDs, with what they are doing. */
async function liveSends(service: Service, cell: string): Promise<Map<string, string>> {
  const live = new Map<string, string>();
  for await (const { id, state, failures } of service.sends(cell)) {
    if (state === 'pending') live.set(id, 'it is still waiting to run');
    if (state === 'retrying')
      live.set(id, `it is still retrying, and has used ${failures} of ${SEND_ATTEMPTS_MAX} attempts`);
  }
  return live;
}

const onDeadLetters = (done: string, remedy: 'requeue' | 'discard'): Run =>
  onRecipe(async (target) => {
    const { context, name, rest } = target;
    const { all, allCells } = context.options<{ all: boolean; allCells: boolean }>();
    const service = serviceOf(target);
    const ids = rest.slice(1);
    if (allCells && rest.length > 0) refuse('give a cell or --all-cells, but not both');
    const cell = allCells ? undefined : cellOf(target);
    if (all && ids.length > 0) refuse('give IDs or --all, but not both');
    if (!all && !allCells && ids.length === 0) refuse('give IDs or --all after the cell');
    await requireGroup(target);
    if (cell !== undefined && !all) {
      let live: Map<string, string> | undefined;
      const explain = async (id: string): Promise<string | undefined> => {
        live ??= await liveSends(service, cell);
        return live.get(id);
      };
      const change = { done, expected: 'a dead letter', apply: (id: string) => service[remedy](cell, id), explain };
      return changeEach({ ...target, name: `${name}/${cell}`, rest: ids }, change);
    }
    let count = 0;
    for (const one of cell === undefined ? await cellsWithSends(target) : [cell])
      count += await service[`${remedy}All`](one);
    await printCount(context, count, done);
  });

export const retry = onDeadLetters('retried', 'requeue');
export const discard = onDeadLetters('discarded', 'discard');
