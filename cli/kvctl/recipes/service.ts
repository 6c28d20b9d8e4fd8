// `kvctl service`.

import { MethodError, RpcError } from '../../../src/client/index.js';
import { resourceId } from '../../../src/client/recipes/ownership/context.js';
import { Layout } from '../../../src/client/recipes/ownership/layout.js';
import { keysOf, objectOf } from '../../../src/client/recipes/service/protocol.js';
import { serviceCallOptions } from '../../../src/client/recipes/service/request.js';
import { readerOf } from '../../../src/client/recipes/shared/connection-reader.js';
import { ageMsOf, textAfter, utf8 } from '../../../src/client/recipes/shared/reader.js';
import { escapeControlCharacters } from '../../../src/terminal-text.js';
import { decodeTextFile } from '../../../src/text-file.js';
import { Exit, ExitError, refuse } from '../exit.js';
import { readStdin } from '../input.js';
import type { ReportRecord } from '../printers/report.js';
import { untilInterrupted } from '../signals.js';
import { fromUtf8, toUtf8 } from '../text.js';
import { limited, onRecipe, print, requireGroup, type Target } from './command.js';
import { seconds } from './records.js';

/** After those of etcdctl and the doctor. Any other failure says nothing about the call's effect. */
const EXIT_METHOD_THREW = 8;
const EXIT_RETRYABLE = 9;

function cellOf({ rest: [cell] }: Target): string {
  if (cell === undefined) refuse('the cell is missing; give its ID after the group');
  return resourceId.accepts(cell) ? cell : refuse(`the cell must be ${resourceId.takes}`);
}

/** Divides `NAME/ID`. */
function split(path: string): [name: string, id: string] {
  const [name = '', ...id] = path.split('/');
  return [name, id.join('/')];
}

function inputOf(given: string | undefined): unknown {
  if (given === undefined) return undefined;
  try {
    return JSON.parse(given === '-' ? decodeTextFile(readStdin()) : given);
  } catch {
    return refuse(`the input is not JSON, such as '{"id":7}' or '"north"'`);
  }
}

function exitOf(error: unknown): unknown {
  const exit = (code: number, message: string): ExitError =>
    new ExitError(code, fromUtf8(escapeControlCharacters(message)));
  if (error instanceof MethodError) {
    const code = error.code === undefined ? '' : ` (${error.code})`;
    return exit(EXIT_METHOD_THREW, `the method threw ${error.name}${code}: ${error.message}`);
  }
  if (error instanceof RpcError) return exit(error.retryable ? EXIT_RETRYABLE : Exit.error, error.message);
  // The library has refused an argument.
  return error instanceof TypeError || error instanceof RangeError ? exit(Exit.badArguments, error.message) : error;
}

export const call = onRecipe(async (target) => {
  const { context, client, name, rest } = target;
  const cell = cellOf(target);
  const [, method = refuse('the method is missing; give its name after the cell'), given] = rest;
  const input = inputOf(given);
  const { id, timeout: timeoutMs } = context.options<{ id: string; timeout: number }>();
  if (!serviceCallOptions.timeoutMs.accepts(timeoutMs)) refuse('--timeout must be above 0 and at most 2m');
  // A call adds its cell, which would stay in a misspelled group.
  await requireGroup(target);
  let value: unknown;
  try {
    // A caller needs only the method's name.
    const methods: Record<string, (context: object, input: unknown) => unknown> = { [method]: () => {} };
    const options = { timeoutMs, signal: untilInterrupted(), ...(id !== '' && { id: toUtf8(id) }) };
    value = await client.ownership.group(name).service({ methods }).at(cell)[method]?.(input, options);
  } catch (error) {
    throw exitOf(error);
  }
  const json = JSON.stringify(value) ?? '';
  (await context.printer()).report({
    header: undefined,
    title: 'result',
    records: [[['value', json]]],
    // The escapes are those of JSON, so the text keeps its value.
    picture: json && `${escapeControlCharacters(json)}\n`,
  });
});

export const state = onRecipe(async (target) => {
  const { context, client, name, rest } = target;
  const keys = keysOf(new Layout(name), cellOf(target));
  const [, only] = rest;
  async function* values(): AsyncGenerator<ReportRecord> {
    for (const kind of ['state', 'stored'] as const)
      for await (const { key, value } of client.kv.scan(keys[kind] + (only === undefined ? '' : `${only}/`))) {
        const [collection, id] = split(textAfter(keys[kind], key));
        // The key without an ID only marks deletions.
        if (id !== '') yield Object.entries({ collection, kind, id, value: utf8(value) });
      }
  }
  const records = await limited(context, values());
  if (records.length === 0) await requireGroup(target);
  await print(context, 'No values.', { title: 'values', records });
});

export const waiting = onRecipe(async (target) => {
  const { context, client, name } = target;
  const { calls } = keysOf(new Layout(name), cellOf(target));
  const reader = readerOf(await context.connection(), {});
  const all = [];
  // Thousands of large inputs may wait, so only those that are shown are read.
  const revision = (await client.kv.prefix(calls, { keysOnly: true, limit: 1 })).header?.revision ?? 0;
  for await (const one of client.kv.scan(calls, { keysOnly: true, revision })) all.push(one);
  if (all.length === 0) await requireGroup(target);
  all.sort((a, b) => a.createRevision - b.createRevision);
  const records: ReportRecord[] = [];
  for (const one of await limited(context, all)) {
    const [method, id] = split(textAfter(calls, one.key));
    const { value } = (await client.kv.get(one.key, { revision })) ?? one;
    const stored = objectOf<{ input?: unknown }>(value);
    const input = stored === undefined ? utf8(value) : (JSON.stringify(stored.input) ?? '');
    records.push(Object.entries({ method, id, age_seconds: seconds(await ageMsOf(reader, [one])), input }));
  }
  await print(context, 'No calls are waiting.', { title: 'calls', records });
});
