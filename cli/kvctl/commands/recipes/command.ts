// What the commands for recipes share: their arguments, their errors and their output.

import type { Connection } from '../../../../src/client/connection/connection.js';
import { type Client, prefixRange, RpcError } from '../../../../src/client/index.js';
import { LANES } from '../../../../src/client/recipes/ownership/lanes.js';
import { Layout } from '../../../../src/client/recipes/ownership/layout.js';
import { PROBED_CELLS_MAX } from '../../../../src/client/recipes/service/status/probe.js';
import { type InspectedGroup, inspectGroup } from '../../../../src/client/recipes/service/status/status.js';
import { readerOf } from '../../../../src/client/recipes/shared/connection-reader.js';
import { errors } from '../../../../src/errors.js';
import { escapeControlCharacters } from '../../../../src/terminal-text.js';
import type { Context } from '../../context.js';
import { Exit, ExitError, refuse } from '../../exit.js';
import type { ReportList, ReportValue } from '../../output/report.js';
import type { Run } from '../../syntax/command-spec.js';
import { listLimit } from '../../syntax/list-limit.js';
import { fromUtf8, toUtf8, warn } from '../../text.js';
import { columns } from '../monitoring/top/usage-text.js';

const CELL_CHARS_MAX = 120;

export interface Target {
  readonly context: Context;
  readonly client: Client;
  readonly name: string;
  /** The arguments after the name. */
  readonly rest: readonly string[];
}

/** Reports a failed request as kvctl does. */
export async function reporting<T>(context: Context, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    throw error instanceof RpcError ? new ExitError(Exit.error, await context.reason(error)) : error;
  }
}

/** A command whose first argument is the name of a recipe. */
export const onRecipe =
  (action: (target: Target) => Promise<void>): Run =>
  async (context, args) => {
    const [given = '', ...rest] = args.map(toUtf8);
    // Shells and the dashboard complete a name to its prefix.
    const name = given.replace(/\/+$/, '');
    if (name === '') refuse('the name is missing; "kvctl recipe list" shows the names');
    if (rest.includes('')) refuse('an argument is empty');
    await reporting(context, action({ context, client: await context.client(), name, rest }));
  };

/** Ends the program with a message that is ordinary text. */
export function fail(message: string): never {
  throw new ExitError(Exit.error, fromUtf8(escapeControlCharacters(message)));
}

export const warnOf = (message: string): void => warn(fromUtf8(escapeControlCharacters(message)));

/** It reads the age of every cell, because one without an age does not count as unhealthy. */
export const inspect = (connection: Connection, name: string): Promise<InspectedGroup> =>
  inspectGroup(readerOf(connection, {}), new Layout(name), PROBED_CELLS_MAX);

/** Fails unless the group has a key. A service that has never had a worker may have keys only in its lanes. */
export async function requireGroup({ client, name }: Target): Promise<void> {
  const layout = new Layout(name);
  const first = { keysOnly: true, limit: 1 };
  if ((await client.kv.prefix(layout.group, first)).kvs.length > 0) return;
  const { rangeEnd } = prefixRange(layout.prefix(LANES.at(-1) as string));
  if ((await client.kv.range(layout.prefix(LANES[0] as string), rangeEnd, first)).kvs.length === 0)
    fail(`there is no ownership group ${JSON.stringify(name)}; "kvctl recipe list" shows the names`);
}

type KeylessKind = 'queue' | 'outbox' | 'saga';

/** These recipes may have no key while they are empty, so a name without keys is not an error. */
export async function warnIfNoKeys({ client, name }: Target, kind: KeylessKind): Promise<void> {
  try {
    const { kvs } = await client.kv.prefix(`${name}/`, { keysOnly: true, limit: 1 });
    if (kvs.length > 0) return;
  } catch (error) {
    // A user may have access to only those folders of the recipe that the command needs.
    if (errors.permissionDenied.is(error)) return;
    throw error;
  }
  warnOf(
    `there are no keys under ${JSON.stringify(`${name}/`)}: the ${kind} is empty, or its name is wrong; "kvctl recipe list" shows the names in use`,
  );
}

function cellOf(value: ReportValue): string {
  const text = typeof value === 'bigint' ? value.toString(16) : escapeControlCharacters(String(value));
  return text.length > CELL_CHARS_MAX ? `${text.slice(0, CELL_CHARS_MAX).toWellFormed()}…` : text || '-';
}

/** A list whose table may be shorter than its records, which the other formats print. */
export interface Listing extends ReportList {
  readonly summary?: ReportList['records'];
}

function tableOf(records: ReportList['records']): string {
  const head = (records[0] ?? []).map(([name]) => name.replaceAll('_', ' '));
  const rows = records.map((record) => record.map(([, value]) => cellOf(value)));
  return `${columns(head, rows, 0).join('\n')}\n`;
}

/** Prints each list as a table. The simple format prints `ifEmpty` if they have no records. */
export async function print(context: Context, ifEmpty: string, first: Listing, ...more: Listing[]): Promise<void> {
  const tables = [first, ...more]
    .filter(({ records }) => records.length > 0)
    .map(({ records, summary }) => tableOf(summary ?? records));
  const picture = tables.length === 0 ? `${ifEmpty}\n` : tables.join('\n');
  (await context.printer()).report({ header: undefined, ...first, more, picture });
}

/** The first --limit items. It warns if there are more. */
export async function limited<T>(context: Context, items: AsyncIterable<T> | Iterable<T>): Promise<T[]> {
  const limit = listLimit(context);
  const shown: T[] = [];
  for await (const item of items) {
    if (limit > 0 && shown.length === limit) {
      warnOf(`the list ends after ${limit}; --limit=0 prints all`);
      break;
    }
    shown.push(item);
  }
  return shown;
}

/** Prints how many were changed. `done` is a word such as `retried`. */
export async function printCount(context: Context, count: number, done: string): Promise<void> {
  const records = [[[done, count] as const]];
  (await context.printer()).report({ header: undefined, title: 'result', records, picture: `${count} ${done}\n` });
}

interface Change {
  /** If set, a name without keys gets a warning. */
  readonly kind?: KeylessKind;
  /** As in `retried`. */
  readonly done: string;
  /** What an ID must be, as in `a dead letter`. */
  readonly expected: string;
  /** The flag that replaces the IDs, and what it selects if it is given. */
  readonly selection?: readonly [flag: string, items: AsyncIterable<{ readonly id: string }> | undefined];
  /** Resolves to false if the ID is not as expected. */
  readonly apply: (id: string) => Promise<boolean>;
  /** Resolves to the reason why an ID was not as expected, if there is more to say. */
  readonly explain?: (id: string) => Promise<string | undefined>;
}

/** Changes the given or selected IDs, and prints how many. It then fails if a given ID was not as expected. */
export async function changeEach(target: Target, change: Change): Promise<void> {
  const { context, name, rest } = target;
  const [flag, selected] = change.selection ?? [];
  if (rest.length > 0 && selected !== undefined) refuse(`give IDs or ${flag}, but not both`);
  if (rest.length === 0 && selected === undefined) refuse(`give IDs${flag ? ` or ${flag}` : ''} after the name`);
  // The changes may delete the last key, so this comes first.
  if (change.kind !== undefined) await warnIfNoKeys(target, change.kind);
  let count = 0;
  const missed: string[] = [];
  for await (const { id } of selected ?? [...new Set(rest)].map((id) => ({ id }))) {
    if (await change.apply(id)) count++;
    else if (selected === undefined) {
      const reason = await change.explain?.(id);
      missed.push(reason === undefined ? id : `${id} (${reason})`);
    }
  }
  await printCount(context, count, change.done);
  if (missed.length > 0)
    fail(`skipped the IDs that do not name ${change.expected} of ${JSON.stringify(name)}: ${missed.join(', ')}`);
}
