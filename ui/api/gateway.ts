// Client for the JSON gateway of the member that served this page. The gateway encodes bytes as base64 and 64-bit
// integers as strings, and omits fields that have their default value.

export interface Header {
  readonly member_id?: string;
  readonly cluster_id?: string;
  readonly revision?: string;
}

const TIMEOUT_MS = 10_000;
const SESSION = 'session';

interface Session {
  readonly user: string;
  readonly token: string;
}

/** The login, which lasts until the browser tab is closed. */
export const session = (): Session | undefined => JSON.parse(sessionStorage.getItem(SESSION) ?? 'null') ?? undefined;

export const logOut = (): void => sessionStorage.removeItem(SESSION);

/** Rejects with the member's error if the name or password is wrong. */
export async function logIn(user: string, password: string): Promise<void> {
  logOut();
  const { token } = await call<{ readonly token: string }>('auth/authenticate', { name: user, password });
  sessionStorage.setItem(SESSION, JSON.stringify({ user, token }));
}

/** Authentication is enabled, and the token is missing or no longer valid. */
export class LoginNeeded extends Error {}
export class Denied extends Error {}
export class Compacted extends Error {}
export class NoLeader extends Error {}
/** No response arrived, because of a timeout or a broken connection. */
export class NoResponse extends Error {}

const UNAUTHENTICATED = /user name is empty|invalid auth token|revision of auth store is old/;
let onUnauthenticated = (): void => {};

/** Registers a listener that is called when any request fails for lack of a valid token. */
export function onLoginNeeded(listener: () => void): void {
  onUnauthenticated = listener;
}

function errorOf(fullMessage: string, token: string | undefined): Error {
  const message = fullMessage.replace(/^.*?(etcdserver|hexkeep): /, '');
  if (message.endsWith('permission denied')) return new Denied(message);
  if (message.endsWith('has been compacted')) return new Compacted(message);
  if (message === 'no leader') return new NoLeader(message);
  if (!UNAUTHENTICATED.test(message)) return new Error(message);
  // Do not prompt for a login if the user has logged in since this request was sent.
  if (token === session()?.token) onUnauthenticated();
  return new LoginNeeded(message);
}

/** Totals since the page was loaded. Views refresh less often the more they add. */
const spent = { requests: 0, bytes: 0 };

/** Returns a function that reports what has been spent since this call. */
export function measureCost(): () => { readonly requests: number; readonly bytes: number; readonly ms: number } {
  const { requests, bytes } = spent;
  const startMs = performance.now();
  return () => ({ requests: spent.requests - requests, bytes: spent.bytes - bytes, ms: performance.now() - startMs });
}

/** A relative `path` is under `/v3/`. */
function post(path: string, body: string, token: string | undefined, signal: AbortSignal): Promise<Response> {
  spent.requests++;
  return fetch(path.startsWith('/') ? path : `/v3/${path}`, {
    // Under the page's own policy, some browsers hide the origin, which the member checks for writes.
    referrerPolicy: 'same-origin',
    method: 'POST',
    headers: token === undefined ? {} : { authorization: token },
    body,
    signal,
  });
}

export async function call<T>(path: string, body: object = {}, timeoutMs = TIMEOUT_MS): Promise<T> {
  const token = session()?.token;
  let response: Response;
  let text: string;
  try {
    response = await post(path, JSON.stringify(body), token, AbortSignal.timeout(timeoutMs));
    text = await response.text();
  } catch {
    throw new NoResponse('the member did not respond');
  }
  spent.bytes += text.length;
  if (response.ok) return JSON.parse(text) as T;
  // A proxy's error page is not JSON.
  throw errorOf(text.startsWith('{') ? JSON.parse(text).message : `HTTP status ${response.status}`, token);
}

/** Sends `requests` on one stream and yields each response with its size. Throws when the stream ends. */
export async function* stream<T>(
  path: string,
  requests: readonly object[],
  signal: AbortSignal,
): AsyncGenerator<{ readonly result: T; readonly bytes: number }, never> {
  const token = session()?.token;
  const response = await post(path, requests.map((request) => JSON.stringify(request)).join('\n'), token, signal);
  if (!response.ok) {
    const { message, error } = await response.json();
    throw errorOf(message ?? error?.message ?? `HTTP status ${response.status}`, token);
  }
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  for (;;) {
    const chunk = (await reader?.read())?.value;
    if (chunk === undefined) throw new NoResponse('the member closed the stream');
    const lines = chunk.split('\n');
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? '';
    for (const line of lines) {
      const { result, error } = JSON.parse(line);
      if (error !== undefined) throw errorOf(error.message, token);
      if (result.canceled === true) throw errorOf(result.cancel_reason ?? 'the revision has been compacted', token);
      yield { result, bytes: line.length };
    }
  }
}

/** Wraps `load` so that its result is reused for `ageMsMax`, but never for another login. Failures are not reused. */
export function cached<T>(ageMsMax: number, load: (key: string) => Promise<T>): (key?: string) => Promise<T> {
  const entries = new Map<string, { readonly atMs: number; readonly result: Promise<T> }>();
  return (key = '') => {
    const nowMs = performance.now();
    for (const [name, { atMs }] of entries) if (nowMs - atMs > ageMsMax) entries.delete(name);
    const name = `${session()?.token} ${key}`;
    const known = entries.get(name);
    if (known !== undefined) return known.result;
    const result = load(key);
    entries.set(name, { atMs: nowMs, result });
    result.catch(() => entries.delete(name));
    return result;
  };
}
