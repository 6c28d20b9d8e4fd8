// `kvctl service`.

import type { KeyValue } from '../../../../proto/gen/kv.js';
import { type Client, MethodError, RpcError } from '../../../../src/client/index.js';
import { resourceId } from '../../../../src/client/recipes/ownership/context.js';
import { Layout } from '../../../../src/client/recipes/ownership/layout.js';
import { type CellKeys, keysOf, objectOf } from '../../../../src/client/recipes/service/stored/results.js';
import { serviceCallOptions } from '../../../../src/client/recipes/service/caller/request.js';
import { callNameOf, decodeSend, type StoredSend } from '../../../../src/client/recipes/service/stored/sends.js';
import { readerOf } from '../../../../src/client/recipes/shared/connection-reader.js';
import { ageMsOf, textAfter, utf8 } from '../../../../src/client/recipes/shared/reader.js';
import { escapeControlCharacters } from '../../../../src/terminal-text.js';
import { Exit, ExitError, refuse } from '../../exit.js';
import type { ReportRecord } from '../../output/report.js';
import { untilInterrupted } from '../../process/signals.js';
import { inputText, readStdin } from '../../syntax/input.js';
import { fromUtf8, toUtf8 } from '../../text.js';
import { limited, onRecipe, print, printCount, requireGroup, type Target } from './command.js';
import { seconds } from './records.js';

/** After those of etcdctl and the doctor. Any other failure says nothing about the call's effect. */
const EXIT_METHOD_THREW = 8;
const EXIT_RETRYABLE = 9;

export function cellOf({ rest: [cell] }: Target): string {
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
  const text = given === '-' ? inputText(readStdin()) : given;
  try {
    return JSON.parse(text);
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

/** Calls or sends the method that the arguments name. */
async function invoke(target: Target, how: 'at' | 'send'): Promise<unknown> {
  const { context, client, name, rest } = target;
  const cell = cellOf(target);
  const [, method = refuse('the method is missing; give its name after the cell'), given] = rest;
  const input = inputOf(given);
  const { id, timeout: timeoutMs } = context.options<{ id: string; timeout: number }>();
  if (!serviceCallOptions.timeoutMs.accepts(timeoutMs)) refuse('--timeout must be above 0 and at most 2m');
  // A call adds its cell, which would stay in a misspelled group.
  await requireGroup(target);
  try {
    // A caller needs only the method's name.
    const methods: Record<string, (context: object, input: unknown) => unknown> = { [method]: () => {} };
    const options = { timeoutMs, signal: untilInterrupted(), ...(id !== '' && { id: toUtf8(id) }) };
    return await client.ownership.group(name).service({ methods })[how](cell)[method]?.(input, options);
  } catch (error) {
    throw exitOf(error);
  }
}

export const send = onRecipe(async (target) => {
  await invoke(target, 'send');
  await printCount(target.context, 1, 'sent');
});

export const call = onRecipe(async (target) => {
  const { context } = target;
  const value = await invoke(target, 'at');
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

/** A call, or a send or a timer that is due. Thousands of large inputs may wait, so `kv` has no value. */
interface Waiting {
  readonly kind: 'call' | StoredSend['kind'];
  /** `METHOD/ID` */
  readonly name: string;
  readonly kv: KeyValue;
  /** Orders them as they were stored. */
  readonly place: readonly [revision: number, order: number];
  readonly dueMs?: number | undefined;
}

async function* waitingIn({ kv: store }: Client, keys: CellKeys, revision: number): AsyncGenerator<Waiting> {
  const nowMs = Date.now();
  for await (const kv of store.scan(keys.calls, { keysOnly: true, revision }))
    yield { kind: 'call', name: textAfter(keys.calls, kv.key), kv, place: [kv.createRevision, 0] };
  for (const kind of ['send', 'timer'] as const) {
    const prefix = keys[`${kind}s`];
    for await (const stored of store.scan(prefix, { revision })) {
      const send = decodeSend(kind, stored, Buffer.byteLength(prefix));
      const { failed, dueMs, order = 0 } = send.record;
      if (failed === true || (dueMs !== undefined && dueMs > nowMs)) continue;
      // A view of the key would retain the whole response.
      const kv = { ...stored, key: Uint8Array.from(stored.key), value: new Uint8Array() };
      yield { kind, name: utf8(callNameOf(send)), kv, place: [kv.modRevision, order], dueMs };
    }
  }
}

export const waiting = onRecipe(async (target) => {
  const { context, client, name } = target;
  const keys = keysOf(new Layout(name), cellOf(target));
  const reader = readerOf(await context.connection(), {});
  const all: Waiting[] = [];
  const revision = (await client.kv.prefix(keys.calls, { keysOnly: true, limit: 1 })).header?.revision ?? 0;
  for await (const one of waitingIn(client, keys, revision)) all.push(one);
  if (all.length === 0) await requireGroup(target);
  all.sort((a, b) => a.place[0] - b.place[0] || a.place[1] - b.place[1]);
  const records: ReportRecord[] = [];
  for (const { kind, name: path, kv, dueMs } of await limited(context, all)) {
    const [method, id] = split(path);
    const { value } = (await client.kv.get(kv.key, { revision })) ?? kv;
    const stored = objectOf<{ input?: unknown }>(value);
    const input = stored === undefined ? utf8(value) : (JSON.stringify(stored.input) ?? '');
    const ageMs = dueMs === undefined ? await ageMsOf(reader, [kv]) : Date.now() - dueMs;
    records.push(Object.entries({ kind, method, id, age_seconds: seconds(ageMs), input }));
  }
  await print(context, 'No calls are waiting.', { title: 'calls', records });
});
