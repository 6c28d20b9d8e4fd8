// Tells from the changes of a lane's keys what has happened in one cell. It says only what the keys and their times prove.
// It uses nothing of Node.js, so the dashboard can bundle it.

import { parsed, textAfter, utf8 } from '../../shared/reader.js';
import { formsOf } from '../deploy/forms.js';
import { type CellKeys, splitName } from '../stored/keys.js';
import type { Result } from '../stored/results.js';
import type { SendRecord } from '../stored/sends.js';

/** A put or a deletion of a key in the cell's lane. */
export interface KeyChange {
  readonly key: Uint8Array;
  /** Undefined for a deletion. */
  readonly value: Uint8Array | undefined;
  /** Undefined if the key did not exist. */
  readonly previous: Uint8Array | undefined;
}

/** One commit may end several calls, and does not say which of them made which write. Its events are listed in this order. */
const KINDS = [
  'call',
  'send ended',
  'send cancelled',
  'send removed',
  'timer ran',
  'timer ended',
  'timer cancelled',
  'timer removed',
  'dead letter removed',
  'cell deleted',
  'put',
  'delete',
  'timer set',
  'timer set again',
  'timer postponed',
  'timer replaced',
  'send',
  'send rescheduled',
  'result',
  'error',
  'call withdrawn',
  'call removed',
  'send failed',
  'timer failed',
  'dead letter',
  'converted',
] as const;

export interface CellEvent {
  readonly revision: number;
  /** The revision was written by this time, in milliseconds since 1970. Undefined if the server does not know, as with etcd. */
  readonly timeMs?: number | undefined;
  readonly kind: (typeof KINDS)[number];
  /** The method, or the collection of a value. */
  readonly name: string;
  /** The other names of a renamed method, under which the same result is stored. */
  readonly aliases?: readonly string[] | undefined;
  /** The ID of a call, a send or a value, or the name of a timer. */
  readonly id: string;
  /** The input, the result or the value, as it is stored. */
  readonly value?: string | undefined;
  readonly error?: string | undefined;
  /** The number of failed attempts. */
  readonly failures?: number | undefined;
  /** When the timer or the next attempt is due. */
  readonly dueMs?: number | undefined;
  /** The due time of the timer or the retry that the change has removed or replaced. */
  readonly formerDueMs?: number | undefined;
}

type Found = Omit<CellEvent, 'revision'>;

/** A timer is due by its owner's clock, and a revision has the time of the store's. */
const CLOCK_DIFFERENCE_MS_MAX = 2_000;
const CAUSES_MAX = 8;

const numberOf = (value: unknown): number | undefined => (typeof value === 'number' ? value : undefined);
const textOf = (value: unknown): string | undefined => (typeof value === 'string' ? value : undefined);

function objectIn<T>(bytes: Uint8Array): T | undefined {
  const value = parsed<T>(bytes);
  return typeof value === 'object' && value !== null && !Array.isArray(value) ? value : undefined;
}

type Request = Pick<CellEvent, 'value' | 'error' | 'failures' | 'dueMs'> & { readonly method?: string | undefined };

/** Reads a call, a send or a timer. Anything else is shown as it is stored. */
function requestIn(bytes: Uint8Array | undefined): Request {
  if (bytes === undefined) return {};
  const record = objectIn<SendRecord>(bytes);
  if (record === undefined) return { value: utf8(bytes) };
  return {
    method: textOf(record.method),
    value: textOf(record.malformed) ?? JSON.stringify(record.input),
    error: textOf(record.error),
    failures: numberOf(record.failures),
    dueMs: numberOf(record.dueMs),
  };
}

/** In a full store, a failure postpones the last attempt without counting. */
function hasFailed({ error, failures = 0, dueMs = 0 }: Request, before: Request): boolean {
  return error !== undefined && (failures > (before.failures ?? 0) || dueMs > (before.dueMs ?? 0));
}

/** Describes a stored error with its causes. Any value is accepted. */
function errorText(error: unknown, depth = 0): string {
  const { name, message, code, cause, errors } = Object(error) as Record<string, unknown>;
  const label = textOf(code) ?? numberOf(code);
  const text = `${textOf(name) ?? 'Error'}${label === undefined ? '' : ` (${label})`}: ${textOf(message) ?? ''}`;
  const causes = depth < CAUSES_MAX ? [errors ?? [], cause ?? []].flat() : [];
  return [text, ...causes.map((one) => errorText(one, depth + 1))].join('; caused by ');
}

function resultEvent(name: string, id: string, bytes: Uint8Array): Found {
  const result = objectIn<Result>(bytes);
  if (!result?.error) return { kind: 'result', name, id, value: result ? JSON.stringify(result.value) : utf8(bytes) };
  if (result.withdrawn === true) return { kind: 'call withdrawn', name, id };
  return { kind: 'error', name, id, error: errorText(result.error) };
}

/** The run of a timer that repeats keeps its `order`. A method that sets it gives it a new one. */
function isNextTick({ value, previous }: KeyChange): boolean {
  const [after, before] = [value, previous].map((bytes) => bytes && objectIn<SendRecord>(bytes));
  return (
    before?.repeat !== undefined &&
    after?.order === before.order &&
    (numberOf(after?.dueMs) ?? 0) > (numberOf(before.dueMs) ?? 0)
  );
}

/** `convertAll` changes nothing but the input and the names of a timer, a retry or a dead letter. */
function isConversion({ value, previous }: KeyChange): boolean {
  const [after, before] = [value, previous].map((bytes) => bytes && objectIn<SendRecord>(bytes));
  if (after === undefined || before === undefined) return false;
  const fields = new Set([...Object.keys(after), ...Object.keys(before)] as (keyof SendRecord)[]);
  const changed = [...fields].filter((field) => JSON.stringify(after[field]) !== JSON.stringify(before[field]));
  if (changed.length === 0 || !changed.every((field) => field === 'input' || field === 'aliases')) return false;
  // A method that sets a timer again may change only its input, too. A conversion adds or removes a version, or keeps the newest form.
  const [now, then] = [formsOf(after.input).at(-1), formsOf(before.input).at(-1)];
  return now?.version !== then?.version || JSON.stringify(now) === JSON.stringify(then);
}

/** `isPut` says whether the same commit puts a key. */
function timerEvent(keys: CellKeys, id: string, change: KeyChange, isPut: (key: string) => boolean): Found | undefined {
  const [after, before] = [requestIn(change.value), requestIn(change.previous)];
  if (change.value === undefined) {
    if (isPut(`${keys.dead}timers/${id}`)) return undefined;
    return { kind: 'timer ended', name: before.method ?? '', id, value: before.value, formerDueMs: before.dueMs };
  }
  const { method: name = '', ...rest } = after;
  if (isConversion(change)) return { kind: 'converted', name, id, value: rest.value };
  if (hasFailed(after, before)) return { kind: 'timer failed', name, id, ...rest };
  const kind = change.previous === undefined ? 'timer set' : isNextTick(change) ? 'timer ran' : 'timer set again';
  return { kind, name, id, value: rest.value, dueMs: rest.dueMs, formerDueMs: before.dueMs };
}

/** The keys that only serve the runtime have no event, and neither has the expiry of a result. */
function eventOf(keys: CellKeys, change: KeyChange, isPut: (key: string) => boolean): Found | undefined {
  const { value, previous } = change;
  const key = utf8(change.key);
  const under = (prefix: string): boolean => key.startsWith(prefix);
  const namesAfter = (prefix: string): [string, string] => splitName(textAfter(prefix, change.key));
  const sendEnded = (name: string, id: string): Found | undefined =>
    isPut(`${keys.retries}${name}/${id}`) || isPut(`${keys.dead}sends/${name}/${id}`) || isPut(keys.result(name, id))
      ? undefined
      : { kind: 'send ended', name, id, value: requestIn(previous).value, formerDueMs: requestIn(previous).dueMs };

  if (key === keys.state) return value && { kind: 'cell deleted', name: '', id: '' };
  if (under(keys.timers)) return timerEvent(keys, textAfter(keys.timers, change.key), change, isPut);
  if (under(keys.state) || under(keys.stored)) {
    const [name, id] = namesAfter(under(keys.state) ? keys.state : keys.stored);
    // The key without an ID only marks deletions.
    if (id === '') return undefined;
    return value === undefined ? { kind: 'delete', name, id } : { kind: 'put', name, id, value: utf8(value) };
  }
  if (under(keys.calls)) {
    const [name, id] = namesAfter(keys.calls);
    if (value !== undefined) return { kind: 'call', name, id, value: requestIn(value).value };
    return isPut(keys.result(name, id)) ? undefined : { kind: 'call removed', name, id };
  }
  if (under(keys.results)) return value && resultEvent(...namesAfter(keys.results), value);
  if (under(keys.lane.replies)) {
    const [id, rest] = namesAfter(keys.lane.replies);
    const [cell, name] = splitName(rest);
    return cell === keys.cell ? value && resultEvent(name, id, value) : undefined;
  }
  if (under(keys.sends)) {
    const [stamp, rest] = namesAfter(keys.sends);
    const [name, chosenId] = splitName(rest);
    const id = chosenId || stamp;
    return value === undefined ? sendEnded(name, id) : { kind: 'send', name, id, value: requestIn(value).value };
  }
  if (under(keys.retries)) {
    const [name, id] = namesAfter(keys.retries);
    if (value === undefined) return sendEnded(name, id);
    const { method: _method, ...after } = requestIn(value);
    if (isConversion(change)) return { kind: 'converted', name, id, value: after.value };
    return { kind: hasFailed(after, requestIn(previous)) ? 'send failed' : 'send rescheduled', name, id, ...after };
  }
  if (under(keys.dead)) {
    const [folder, rest] = namesAfter(keys.dead);
    const { method = '', ...letter } = requestIn(value ?? previous);
    const [name, id] = folder === 'timers' ? [method, rest] : splitName(rest);
    if (isConversion(change)) return { kind: 'converted', name, id, value: letter.value };
    return value === undefined
      ? { kind: 'dead letter removed', name, id }
      : { kind: 'dead letter', name, id, ...letter };
  }
  return undefined;
}

/** The deletion of a cell stands for that of its values and dead letters. One of its timers or sends may have run, and caused it. */
function besideDeletion(event: Found): Found[] {
  if (event.kind === 'delete' || event.kind === 'dead letter removed') return [];
  if (event.kind === 'timer ended') return [{ ...event, kind: 'timer removed' }];
  return [event.kind === 'send ended' ? { ...event, kind: 'send removed' } : event];
}

/**
 * A call with a chosen ID stores one result under each name of its method. Returns the keys of such results, each with the names
 * that its event stands for, or with undefined if it has no event. The requests that the commit ends tell which names were called.
 */
function copiedResults(keys: CellKeys, changes: readonly KeyChange[]): Map<string, string[] | undefined> {
  const ended = new Set<string>();
  const namesByResult = new Map<string, { readonly id: string; readonly names: string[] }>();
  for (const { key, value } of changes) {
    const under = (prefix: string): string | undefined =>
      utf8(key).startsWith(prefix) ? textAfter(prefix, key) : undefined;
    const result = under(keys.results);
    if (value === undefined)
      ended.add(under(keys.calls) ?? under(keys.retries) ?? splitName(under(keys.sends) ?? '')[1]);
    else if (result !== undefined) {
      const [name, id] = splitName(result);
      const identity = JSON.stringify([id, utf8(value)]);
      namesByResult.set(identity, { id, names: [...(namesByResult.get(identity)?.names ?? []), name] });
    }
  }
  const copies = new Map<string, string[] | undefined>();
  for (const { id, names } of namesByResult.values()) {
    const called = names.filter((name) => ended.has(`${name}/${id}`));
    const shown = called.length > 0 ? called : names.slice(0, 1);
    const aliases = names.filter((name) => !shown.includes(name));
    if (aliases.length === 0) continue;
    for (const name of names) copies.set(keys.result(name, id), shown.includes(name) ? aliases : undefined);
  }
  return copies;
}

/** The events of one revision. `changes` are all that it has in the cell's lane. */
export function eventsOf(keys: CellKeys, revision: number, changes: readonly KeyChange[]): CellEvent[] {
  const puts = new Set(changes.filter(({ value }) => value !== undefined).map(({ key }) => utf8(key)));
  const copies = copiedResults(keys, changes);
  return changes
    .flatMap((change): Found[] => {
      const event = eventOf(keys, change, (key) => puts.has(key));
      if (event === undefined) return [];
      const key = utf8(change.key);
      if (copies.has(key)) return copies.get(key) === undefined ? [] : [{ ...event, aliases: copies.get(key) }];
      return puts.has(keys.state) ? besideDeletion(event) : [event];
    })
    .map((event) => ({ revision, ...event }))
    .sort((a, b) => KINDS.indexOf(a.kind) - KINDS.indexOf(b.kind));
}

/** A run and a cancellation leave the same keys. The time tells them apart only before a timer or a retry is due, when it cannot have run. */
export function withTime(event: CellEvent, timeMs: number | undefined): CellEvent {
  const { kind, dueMs = 0, formerDueMs = 0 } = event;
  // The orders of two workers can be equal by chance, so only the time confirms a run.
  if (timeMs === undefined) return kind === 'timer ran' ? { ...event, kind: 'timer set again' } : event;
  const isNeutral = kind === 'timer removed' || kind === 'send removed';
  if (isNeutral || timeMs + CLOCK_DIFFERENCE_MS_MAX >= formerDueMs) return { ...event, timeMs };
  if (kind === 'send ended') return { ...event, timeMs, kind: 'send cancelled' };
  if (kind === 'timer ended') return { ...event, timeMs, kind: 'timer cancelled' };
  return { ...event, timeMs, kind: dueMs > formerDueMs ? 'timer postponed' : 'timer replaced' };
}
