// Logs in with a user name and password, and supplies the resulting token for every request.

import { AuthService } from '../../../proto/gen/auth.js';
import { ServerService } from '../../../proto/gen/hexkeep.js';
import { Code, errors, type RpcError } from '../../errors.js';
import { check, checkOptions, secret, text } from '../arguments.js';
import type { CallMetadata } from './environment.js';

export interface Credentials {
  readonly username: string;
  readonly password: string;
}

/** Throws TypeError for invalid credentials. */
export function checkCredentials(credentials: Credentials): void {
  checkOptions(credentials, { username: text, password: secret }, 'options.credentials');
  check('options.credentials.username', credentials.username, text);
  check('options.credentials.password', credentials.password, secret);
}

/** These errors mean that the token has expired or permissions have changed. The request had no effect. */
const OUTDATED = [errors.invalidAuthToken, errors.authRevisionOld, errors.permissionsChanged];
/**
 * The maximum age of the token for a new stream. A stream may not learn of an expired token until it is too late to
 * retry. etcd's tokens live for 300 s.
 */
const STREAM_TOKEN_AGE_MS_MAX = 60_000;

export type Authenticate = (credentials: Credentials) => Promise<string>;

/**
 * States: no token; logging in (one request serves all waiters); logged in. With authentication disabled, the metadata
 * is empty.
 */
export class Login {
  readonly #credentials: Credentials;
  readonly #authenticate: Authenticate;
  readonly #nowMs: () => number;
  #known: { readonly metadata: CallMetadata; readonly sinceMs: number } | undefined;
  #loggingIn: Promise<CallMetadata> | undefined;

  constructor(credentials: Credentials, authenticate: Authenticate, nowMs: () => number) {
    this.#credentials = credentials;
    this.#authenticate = authenticate;
    this.#nowMs = nowMs;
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
    const isRecent = this.#known !== undefined && this.#nowMs() - this.#known.sinceMs < STREAM_TOKEN_AGE_MS_MAX;
    return isRecent ? this.metadata() : this.#renewed();
  }

  /** Returns whether a request failed because the token in `used` is outdated, and if so discards that token. */
  isOutdated(error: RpcError, used: CallMetadata): boolean {
    // Authentication was disabled at the time of the login and has been enabled since.
    const isMissing = used['token'] === undefined && errors.userEmpty.is(error);
    if (!isMissing && !OUTDATED.some((kind) => kind.is(error))) return false;
    if (this.#known?.metadata === used) this.#known = undefined;
    return true;
  }

  #renewed(): Promise<CallMetadata> {
    this.#loggingIn ??= this.#logIn().finally(() => {
      this.#loggingIn = undefined;
    });
    return this.#loggingIn;
  }

  async #logIn(): Promise<CallMetadata> {
    const metadata = await this.#authenticate(this.#credentials).then(
      (token) => ({ token }),
      (error: RpcError) => {
        const isAuthDisabled = error.code === Code.unimplemented || errors.authNotEnabled.is(error);
        if (isAuthDisabled) return {};
        throw error;
      },
    );
    this.#known = { metadata, sinceMs: this.#nowMs() };
    return metadata;
  }
}

/** The RPCs that are sent without a token. */
const WITHOUT_TOKEN: ReadonlySet<string> = new Set([AuthService.authenticate.path, ServerService.describe.path]);

export const needsToken = (path: string): boolean => !WITHOUT_TOKEN.has(path);
