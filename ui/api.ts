// Client for the JSON gateway of the member that served this page. The gateway encodes bytes as base64 and 64-bit
// integers as strings.

export interface Header {
  readonly revision?: string;
}

export interface KeyValue {
  readonly key: string;
  readonly value?: string;
  readonly version?: string;
  readonly lease?: string;
  readonly create_revision?: string;
  readonly mod_revision?: string;
}

export interface WatchEvent {
  readonly type?: 'PUT' | 'DELETE';
  readonly kv: KeyValue;
}

export interface Member {
  readonly member_id: string;
  readonly name?: string;
  readonly zone?: string;
  readonly replicas?: number;
  readonly leads?: number;
}

export interface RingPartition {
  readonly number: number;
  readonly position?: number;
  readonly leader_member_id?: string | undefined;
  readonly voters?: readonly string[] | undefined;
  /** Number of slots; undefined if the partition owns none. */
  readonly slots?: number | undefined;
}

export interface Ring {
  readonly header?: Header;
  readonly replication_factor?: number;
  readonly members?: readonly Member[];
  readonly partitions?: readonly RingPartition[];
}

/** Whether a routing change is in progress, and how many keys it has moved. */
export interface Routing {
  readonly pending?: boolean;
  readonly keys_moved?: string;
}

export interface Partition {
  readonly number?: number;
  readonly leader_member_id?: string;
  readonly voters?: readonly string[];
  readonly revision?: string;
  readonly keys?: string;
  readonly size_bytes?: string;
  readonly slots?: number;
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

function toBase64(text: string): string {
  return btoa(String.fromCharCode(...encoder.encode(text)));
}

export function textOf(base64 = ''): string {
  return decoder.decode(Uint8Array.from(atob(base64), (char) => char.charCodeAt(0)));
}

/** The range of all keys that begin with `prefix`. */
export function below(prefix: string): { key: string; range_end: string } {
  // In etcd's API, the range from `\0` to `\0` means all keys.
  if (prefix === '') return { key: toBase64('\0'), range_end: toBase64('\0') };
  const bytes = encoder.encode(prefix);
  const last = bytes.length - 1;
  // Incrementing cannot overflow, because UTF-8 never contains 0xff.
  bytes[last] = (bytes[last] as number) + 1;
  return { key: toBase64(prefix), range_end: btoa(String.fromCharCode(...bytes)) };
}

const TOKEN = 'token';

/** Stores the authentication token; undefined logs out. */
export function setToken(token: string | undefined): void {
  if (token === undefined) sessionStorage.removeItem(TOKEN);
  else sessionStorage.setItem(TOKEN, token);
}

const tokenNow = (): string | null => sessionStorage.getItem(TOKEN);

function headers(token: string | null): Record<string, string> {
  return token === null ? {} : { authorization: token };
}

/** Authentication is enabled, and the token is missing or no longer valid. */
export class LoginNeeded extends Error {}

/** The user has no permission to read the whole requested range. */
export class Denied extends Error {
  constructor() {
    super('permission denied: enter a key prefix that you may read');
  }
}

const UNAUTHENTICATED = /user name is empty|invalid auth token|revision of auth store is old/;
let onUnauthenticated = (): void => {};

/** Registers a listener that is called when any request fails for lack of a valid token. */
export function onLoginNeeded(fn: () => void): void {
  onUnauthenticated = fn;
}

function errorOf(message: string, token: string | null): Error {
  if (message.endsWith('permission denied')) return new Denied();
  if (!UNAUTHENTICATED.test(message)) return new Error(message);
  // Do not prompt for a login if the user has logged in since this request was sent.
  if (token === tokenNow()) onUnauthenticated();
  return new LoginNeeded(message);
}

/** Logs in and returns the token. Rejects with the member's error if the name or password is wrong. */
export async function tokenFor(name: string, password: string): Promise<string> {
  setToken(undefined);
  return (await call<{ readonly token: string }>('auth/authenticate', { name, password })).token;
}

export async function call<T>(path: string, body: object = {}, signal?: AbortSignal): Promise<T> {
  const token = tokenNow();
  const request = { method: 'POST', headers: headers(token), body: JSON.stringify(body), signal: signal ?? null };
  const response = await fetch(`/v3/${path}`, request);
  const payload = (await response.json()) as T & { readonly message?: string };
  if (!response.ok) throw errorOf(payload.message ?? response.statusText, token);
  return payload;
}

export interface RangeResponse {
  readonly header?: Header;
  readonly kvs?: readonly KeyValue[];
  readonly count?: string;
  readonly more?: boolean;
}

/** Calls `onEvents` for every change under `prefix` until `signal` aborts. Rejects if the stream breaks. */
export async function watch(
  prefix: string,
  startRevision: number,
  signal: AbortSignal,
  onEvents: (events: readonly WatchEvent[], revision: number) => void,
): Promise<void> {
  const request = { create_request: { ...below(prefix), start_revision: String(startRevision) } };
  const body = JSON.stringify(request);
  const token = tokenNow();
  const response = await fetch('/v3/watch', { method: 'POST', headers: headers(token), body, signal });
  const reader = response.body?.getReader();
  let rest = '';
  for (;;) {
    const { done, value } = (await reader?.read()) ?? { done: true, value: undefined };
    if (done) throw new Error('the watch has ended');
    const lines = (rest + decoder.decode(value, { stream: true })).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) {
      const { result, error } = JSON.parse(line);
      if (error !== undefined) throw errorOf(error.message, token);
      if (result.canceled === true) throw errorOf(result.cancel_reason ?? 'the watch was cancelled', token);
      if (result.events !== undefined) onEvents(result.events, Number(result.header.revision));
    }
  }
}
