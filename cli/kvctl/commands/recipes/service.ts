// `kvctl service`.

import type { KeyValue } from '../../../../proto/gen/kv.js';
import { type Client, MethodError, RpcError } from '../../../../src/client/index.js';
import { resourceId } from '../../../../src/client/recipes/ownership/context.js';
import { isLane } from '../../../../src/client/recipes/ownership/lanes.js';
import { Layout } from '../../../../src/client/recipes/ownership/layout.js';
import { serviceCallOptions } from '../../../../src/client/recipes/service/caller/request.js';
import { formsOf } from '../../../../src/client/recipes/service/deploy/forms.js';
import { readManifest } from '../../../../src/client/recipes/service/deploy/manifest.js';
import { aliasesOf } from '../../../../src/client/recipes/service/deploy/routes.js';
import { finishUpgrade } from '../../../../src/client/recipes/service/migration/upgrade.js';
import { type CellKeys, keysOf, splitName } from '../../../../src/client/recipes/service/stored/keys.js';
import { objectOf } from '../../../../src/client/recipes/service/stored/results.js';
import { decodeSend, parseSendKey, type SendKind } from '../../../../src/client/recipes/service/stored/sends.js';
import { revisionOfSend } from '../../../../src/client/recipes/service/stored/stamps.js';
import { readerOf } from '../../../../src/client/recipes/shared/connection-reader.js';
import { ageMsOf, textAfter, utf8 } from '../../../../src/client/recipes/shared/reader.js';
import { summaryOf, textOfSummary } from '../../../../src/client/recipes/shared/stored-error.js';
import { escapeControlCharacters } from '../../../../src/terminal-text.js';
import { Exit, ExitError, refuse } from '../../exit.js';
import type { ReportRecord } from '../../output/report.js';
import { untilInterrupted } from '../../process/signals.js';
import { inputText, readStdin } from '../../syntax/input.js';
import { listLimit } from '../../syntax/list-limit.js';
import { fromUtf8, toUtf8 } from '../../text.js';
import { limited, onRecipe, print, printCount, requireGroup, type Target } from './command.js';
import { seconds } from './records.js';
import { openService } from './service-access.js';

/** After those of etcdctl and the doctor. Any other failure says nothing about the call's effect. */
const EXIT_METHOD_THREW = 8;
const EXIT_RETRYABLE = 9;

export function cellOf({ rest: [cell] }: Target): string {
  if (cell === undefined) refuse('the cell is missing; give its ID after the group');
  if (isLane(cell))
    refuse(`${cell} is a lane, not a cell; "kvctl ownership status" lists the cells that need attention`);
  return resourceId.accepts(cell) ? cell : refuse(`the cell must be ${resourceId.takes}`);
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
    const text = textOfSummary({ ...summaryOf(error), code: undefined }, Number.POSITIVE_INFINITY);
    return exit(EXIT_METHOD_THREW, `the method threw ${error.name}${code}: ${text}`);
  }
  if (error instanceof RpcError) return exit(error.retryable ? EXIT_RETRYABLE : Exit.error, error.message);
  // The library has refused an argument.
  return error instanceof TypeError || error instanceof RangeError ? exit(Exit.badArguments, error.message) : error;
}

/** The version of the method's input. Where the service reads several, only the user knows which one was typed. */
async function versionOf({ context, client, name }: Target, method: string): Promise<number> {
  const { inputVersion } = context.options<{ inputVersion: number }>();
  if (inputVersion > 0) return inputVersion;
  const manifest = await readManifest({ kv: client.kv, layout: new Layout(name) }, {});
  const { oldest = 1, newest = 1 } = manifest.served[0]?.methods.find((one) => one.name === method) ?? {};
  if (oldest < newest) refuse(`the method reads versions ${oldest} to ${newest} of its input; give --input-version`);
  return newest;
}

/** Calls or sends the method that the arguments name. */
async function invoke(target: Target, how: 'at' | 'send'): Promise<unknown> {
  const { context, client, name, rest } = target;
  const cell = cellOf(target);
  const [, method = refuse('the method is missing; give its name after the cell'), given] = rest;
  const input = inputOf(given);
  const { id, timeout: timeoutMs } = context.options<{ id: string; timeout: number }>();
  if (!serviceCallOptions.timeoutMs.accepts(timeoutMs)) refuse('--timeout must be above 0 and at most 2m');
  // A send would stay in a misspelled group.
  await requireGroup(target);
  const version = await versionOf(target, method);
  try {
    // A caller needs only the method's name.
    const methods: Record<string, (context: object, input: unknown) => unknown> = { [method]: () => {} };
    const changes = version === 1 ? {} : { methods: { [method]: { version } } };
    const options = { timeoutMs, signal: untilInterrupted(), ...(id !== '' && { id: toUtf8(id) }) };
    return await client.ownership.group(name).service({ methods, changes })[how](cell)[method]?.(input, options);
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

/** [compat:data] */
export const finish = onRecipe(async (target) => {
  const { removed, moved } = await finishUpgrade(await openService(target), untilInterrupted());
  const records = [Object.entries({ removed, moved })];
  const picture = `tombstones removed: ${removed}\nvalues moved: ${moved}\n`;
  (await target.context.printer()).report({ header: undefined, title: 'result', records, picture });
});

/** The newest shape of a value that is stored in several. */
function newestText(value: Uint8Array): string {
  const stored = objectOf(value);
  const newest = formsOf(stored).at(-1)?.value;
  return newest === stored || newest === undefined ? utf8(value) : JSON.stringify(newest);
}

export const state = onRecipe(async (target) => {
  const { context, client, rest } = target;
  const cell = cellOf(target);
  const keys = keysOf((await openService(target)).layout, cell);
  const [, only] = rest;
  async function* values(): AsyncGenerator<ReportRecord> {
    for (const kind of ['state', 'stored'] as const)
      for await (const { key, value } of client.kv.scan(keys[kind] + (only === undefined ? '' : `${only}/`))) {
        const [collection, id] = splitName(textAfter(keys[kind], key));
        // The key without an ID only marks deletions.
        if (id !== '') yield Object.entries({ collection, kind, id, value: newestText(value) });
      }
  }
  const records = await limited(context, values());
  await print(context, 'No values.', { title: 'values', records });
});

/** A call, or a send or a timer that is due. Thousands of large inputs may wait, so `kv` has no value. */
interface Waiting {
  readonly kind: 'call' | SendKind;
  /** `METHOD/ID` */
  readonly name: string;
  readonly kv: KeyValue;
  /** Orders them as they were stored. */
  readonly place: readonly [revision: number, order: number];
  readonly dueMs?: number | undefined;
}

/** A view of the key would retain the whole response. */
const withoutValue = (kv: KeyValue): KeyValue => ({ ...kv, key: Uint8Array.from(kv.key), value: new Uint8Array() });

/** The keys of sends are in their order, so it reads no more of a backlog than `limit` needs. 0 is no limit. */
async function* waitingIn(
  { kv: store }: Client,
  keys: CellKeys,
  revision: number,
  limit: number,
): AsyncGenerator<Waiting> {
  const nowMs = Date.now();
  for await (const kv of store.scan(keys.calls, { keysOnly: true, revision }))
    yield { kind: 'call', name: textAfter(keys.calls, kv.key), kv, place: [kv.createRevision, 0] };
  let sends = 0;
  for await (const kv of store.scan(keys.sends, { keysOnly: true, revision })) {
    const { stamp, method, id } = parseSendKey(textAfter(keys.sends, kv.key));
    yield { kind: 'send', name: `${method}/${id}`, kv, place: [revisionOfSend(stamp, kv.modRevision), 0] };
    if (limit > 0 && ++sends > limit) break;
  }
  for (const [kind, prefix] of [
    ['send', keys.retries],
    ['timer', keys.timers],
  ] as const)
    for await (const kv of store.scan(prefix, { revision })) {
      const { method = '', dueMs, order = 0 } = decodeSend(kind, kv.value);
      if (dueMs !== undefined && dueMs > nowMs) continue;
      const name = (kind === 'timer' ? `${method}/` : '') + textAfter(prefix, kv.key);
      yield { kind, name, kv: withoutValue(kv), place: [kv.modRevision, order], dueMs };
    }
}

export const waiting = onRecipe(async (target) => {
  const { context, client } = target;
  const cell = cellOf(target);
  const keys = keysOf((await openService(target)).layout, cell);
  const reader = readerOf(await context.connection(), {});
  const all: Waiting[] = [];
  const revision = (await client.kv.prefix(keys.calls, { keysOnly: true, limit: 1 })).header?.revision ?? 0;
  for await (const one of waitingIn(client, keys, revision, listLimit(context))) all.push(one);
  all.sort((a, b) => a.place[0] - b.place[0] || a.place[1] - b.place[1]);
  const records: ReportRecord[] = [];
  for (const { kind, name: path, kv, dueMs } of await limited(context, all)) {
    const [storedName, id] = splitName(path);
    const { value } = (await client.kv.get(kv.key, { revision })) ?? kv;
    const stored = objectOf<{ input?: unknown; aliases?: unknown }>(value);
    const method = aliasesOf(stored ?? {}).at(-1) ?? storedName;
    const input = stored === undefined ? utf8(value) : (JSON.stringify(formsOf(stored.input).at(-1)?.value) ?? '');
    const ageMs = dueMs === undefined ? await ageMsOf(reader, [kv]) : Date.now() - dueMs;
    records.push(Object.entries({ kind, method, id, age_seconds: seconds(ageMs), input }));
  }
  await print(context, 'No calls are waiting.', { title: 'calls', records });
});
