// Logs in, and supplies the resulting token for every request.

import { AuthService } from '../../../proto/gen/auth.js';
import { ServerService } from '../../../proto/gen/hexkeep.js';
import { KVService } from '../../../proto/gen/rpc.js';
import type { MethodDescriptor } from '../../../proto/wire.js';
import { Code, clientErrors, errors, type RpcError } from '../../errors.js';
import { check, type Kind, record } from '../base/arguments.js';
import { messageOf } from '../base/callbacks.js';
import { waitForShared } from '../base/cancellation.js';
import type { CallMetadata, ClientEnvironment } from '../base/environment.js';
import { isRefused } from '../base/timing.js';
import { type Credentials, type CredentialsSource, checkCredentials } from './credentials.js';
import type { CallKind, UnaryOptions } from './options.js';

/** The part of a connection that a login needs. */
interface Sender {
  readonly environment: ClientEnvironment;
  unary<Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    request: ReqInit,
    kind: CallKind,
    options?: UnaryOptions,
  ): Promise<Res>;
}

type Secret = Awaited<ReturnType<CredentialsSource>>;

/** Other characters are not allowed in gRPC metadata. */
const token: Kind = {
  takes: 'a string of printable ASCII characters, without a line break',
  accepts: (value) => typeof value === 'string' && /^[ -~]+$/.test(value),
  isSecret: true,
};

/** These errors mean that the token has expired or permissions have changed. The request had no effect. */
const OUTDATED = [errors.invalidAuthToken, errors.authRevisionOld, errors.permissionsChanged];
/** Early releases of etcd 3.4 and 3.5 report an outdated JWT with this text and the code UNKNOWN. */
const OLD_REVISION_TEXT = 'auth: revision in header is old';
export const isTokenOutdated = (error: unknown): boolean =>
  OUTDATED.some((kind) => kind.is(error)) || (error as Error | undefined)?.message === OLD_REVISION_TEXT;
/** How often one call logs in again. A login may be overtaken by the next change of a password or permission. */
export const RENEWALS_MAX = 3;
/**
 * The maximum age of the token for a new stream. A stream may not learn of an expired token until it is too late to
 * retry. etcd's tokens live for 300 s.
 */
const STREAM_TOKEN_AGE_MS_MAX = 60_000;
/** A new secret reaches the server and the client at different times. For this long, a refusal counts as an outage. */
const ROTATION_MS_MAX = 120_000;
/** Refused credentials are not sent again sooner, because each check of a password costs the server a hash. */
const REFUSED_PAUSE_MS = 1_000;
/** After a refusal, the source is not called more often, however many requests wait. It may be a remote service. */
const SOURCE_PAUSE_MS = 100;

interface Refusal {
  readonly error: RpcError;
  /** Undefined if the source has failed. */
  readonly secret: string | undefined;
  readonly firstMs: number;
  readonly lastMs: number;
}

/**
 * States: no token; logging in (one request serves all waiters); logged in. With authentication disabled, the metadata
 * is empty.
 */
export class Login {
  readonly #source: Credentials | CredentialsSource;
  readonly #connection: Sender;
  readonly #timeoutMs: number;
  readonly #closing = new AbortController();
  #known: { readonly metadata: CallMetadata; readonly sinceMs: number } | undefined;
  #loggingIn: Promise<CallMetadata> | undefined;
  /** Until then, wrong credentials fail at once. */
  #hasLoggedIn = false;
  #sourceCalledMs = Number.NEGATIVE_INFINITY;
  /** Set while the credentials of a source are refused. */
  #refusal: Refusal | undefined;

  /** `timeoutMs` limits each call of a source. */
  constructor(source: Credentials | CredentialsSource, connection: Sender, timeoutMs: number) {
    this.#source = source;
    this.#connection = connection;
    this.#timeoutMs = timeoutMs;
  }

  get isRenewable(): boolean {
    return typeof this.#source === 'function';
  }

  /** Returns the metadata for a request, logging in if necessary. Rejects with RpcError if the login fails. */
  async metadata(): Promise<CallMetadata> {
    return this.#known?.metadata ?? this.#renewed();
  }

  /** The metadata of the current token, or undefined if a login is needed. */
  get present(): CallMetadata | undefined {
    return this.#known?.metadata;
  }

  /** Like `metadata`, but logs in again unless the token is recent. */
  async metadataOfStream(): Promise<CallMetadata> {
    const ageMs = this.#connection.environment.nowMs() - (this.#known?.sinceMs ?? Number.NEGATIVE_INFINITY);
    if (ageMs < STREAM_TOKEN_AGE_MS_MAX) return this.metadata();
    if (!this.isRenewable) return this.#renewed();
    // The source may be unavailable, or ahead of the server, while the token is still valid.
    return this.#renewed().catch((error: unknown) => this.present ?? Promise.reject(error));
  }

  /** Returns whether a request failed because the token in `used` is outdated, and if so discards that token. */
  isOutdated(error: RpcError, used: CallMetadata): boolean {
    // Authentication was disabled at the time of the login and has been enabled since.
    const isMissing = used['token'] === undefined && errors.userEmpty.is(error);
    if (!isMissing && !isTokenOutdated(error)) return false;
    if (this.#known?.metadata === used) {
      this.#known = undefined;
      this.#refusal = undefined;
    }
    return true;
  }

  /** Ends the wait for a source. */
  close(): void {
    this.#closing.abort();
  }

  #renewed(): Promise<CallMetadata> {
    this.#loggingIn ??= this.#logIn().finally(() => {
      this.#loggingIn = undefined;
    });
    return this.#loggingIn;
  }

  async #logIn(): Promise<CallMetadata> {
    const source = this.#source;
    const metadata = await (typeof source === 'function' ? this.#fromSource(source) : this.#authenticate(source));
    this.#known = { metadata, sinceMs: this.#connection.environment.nowMs() };
    this.#hasLoggedIn = true;
    this.#refusal = undefined;
    return metadata;
  }

  async #fromSource(source: CredentialsSource): Promise<CallMetadata> {
    const { environment } = this.#connection;
    if (this.#closing.signal.aborted) throw clientErrors.closed();
    if (this.#refusal !== undefined && environment.nowMs() - this.#sourceCalledMs < SOURCE_PAUSE_MS)
      throw this.#errorOf(this.#refusal);
    this.#sourceCalledMs = environment.nowMs();
    let secret: string | undefined;
    try {
      const given = await this.#call(source);
      secret = JSON.stringify(given);
      const last = this.#refusal;
      if (last?.secret !== secret || environment.nowMs() - last.lastMs >= REFUSED_PAUSE_MS)
        return await ('token' in given ? this.#verify(given.token) : this.#authenticate(given));
    } catch (error) {
      if (!isRefused(error)) throw error;
      const lastMs = environment.nowMs();
      this.#refusal = { error: error as RpcError, secret, firstMs: this.#refusal?.firstMs ?? lastMs, lastMs };
    }
    throw this.#errorOf(this.#refusal as Refusal);
  }

  #errorOf({ error, firstMs }: Refusal): RpcError {
    const isRotating = this.#hasLoggedIn && this.#connection.environment.nowMs() - firstMs < ROTATION_MS_MAX;
    return isRotating ? clientErrors.awaitingCredentials(error) : error;
  }

  async #call(source: CredentialsSource): Promise<Secret> {
    try {
      const { environment } = this.#connection;
      const options = { timeoutMs: this.#timeoutMs, signal: this.#closing.signal };
      const given = await waitForShared(environment, Promise.resolve(source()), options, 'it did not return in time');
      check('its result', given, { ...record, isSecret: true });
      if ('token' in given) check('token', given.token, token);
      else checkCredentials(given, 'credentials');
      return given;
    } catch (error) {
      throw this.#closing.signal.aborted
        ? clientErrors.closed()
        : clientErrors.credentialsFailed(messageOf(error), error);
    }
  }

  #authenticate({ username, password }: Credentials): Promise<CallMetadata> {
    return this.#connection.unary(AuthService.authenticate, { name: username, password }, 'read').then(
      ({ token }) => ({ token }),
      (error: RpcError) => {
        const isAuthDisabled = error.code === Code.unimplemented || errors.authNotEnabled.is(error);
        if (isAuthDisabled) return {};
        throw error;
      },
    );
  }

  /** Tries the token with a read, so that an invalid one fails here as a wrong password does, and replaces no valid one. */
  async #verify(token: string): Promise<CallMetadata> {
    const metadata = { token };
    const request = { key: Buffer.of(0), countOnly: true, serializable: true };
    await this.#connection.unary(KVService.range, request, 'read', { metadata }).catch((error: RpcError) => {
      if (error.code !== Code.permissionDenied) throw error;
    });
    return metadata;
  }
}

/** The RPCs that are sent without a token. */
const WITHOUT_TOKEN: ReadonlySet<string> = new Set([AuthService.authenticate.path, ServerService.describe.path]);

export const needsToken = (path: string, metadata: CallMetadata | undefined): boolean =>
  !WITHOUT_TOKEN.has(path) && metadata?.['token'] === undefined;
