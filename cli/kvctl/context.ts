// The context in which a command runs: its flags, its clients and its printer.

import type { MethodDescriptor } from '../../proto/wire.js';
import type { ClientEnvironment } from '../../src/client/base/environment.js';
import type { Connection } from '../../src/client/connection/connection.js';
import { cleanEndpoints } from '../../src/client/connection/flags.js';
import type { CallKind, ConnectionOptions, UnaryOptions } from '../../src/client/connection/options.js';
import { mayUseProxy } from '../../src/client/connection/proxy.js';
import type { Client, Credentials, Session, TlsOptions } from '../../src/client/index.js';
import { errors } from '../../src/errors.js';
import { startTimer } from '../../src/timer.js';
import { withChannelFlags } from './connection/channel-flags.js';
import { type Protection, tlsFor } from './connection/encryption.js';
import { credentials, tlsOptions } from './connection/identity.js';
import { errorText, isLate } from './connection/rpc-error.js';
import { Exit, ExitError, refuse } from './exit.js';
import { OUTPUT_VERSIONS, type Printer } from './output/printer.js';
import { anyAbort } from './process/signals.js';
import type { ParsedFlags } from './syntax/cobra.js';
import type { GlobalOptions } from './syntax/flag.js';
import { fromUtf8, inline, warn, writeError } from './text.js';

/** The longest delay that a timer supports, 24 days. Used in place of no timeout. */
const FOREVER_MS = 2 ** 31 - 1;
/** How long to wait for a session's lease to be revoked after Ctrl-C. */
const INTERRUPTED_TIMEOUT_MS = 1_000;
/**
 * Minimum keepalive interval, as in Go's client. etcd disconnects clients that ping too often
 * (--grpc-keepalive-min-time).
 */
const KEEPALIVE_MS_MIN = 10_000;
/** The timeout that Go's gRPC library uses for --keepalive-timeout=0. */
const KEEPALIVE_TIMEOUT_MS_DEFAULT = 20_000;

interface CallSettings extends Pick<UnaryOptions, 'metadata' | 'runsLong' | 'timeoutMs'> {
  /** The exit code if the request fails. */
  readonly exit?: number;
  readonly text?: (reason: string) => string;
}

/** Only grpc-js can connect through a proxy. */
const needsProxy = (endpoint: string): boolean => mayUseProxy(endpoint.replace(/^https?:\/\/|\/$/g, ''));

async function lightEnvironment(needsTls: boolean): Promise<ClientEnvironment> {
  const tls = needsTls ? await import('../../src/client/connection/tls.js') : undefined;
  return (await import('./connection/http2-channel.js')).http2Environment(tls?.createSecurer);
}

/** Reports an option that the client library refuses as an invalid flag. */
function checked<T>(create: () => T): T {
  try {
    return create();
  } catch (error) {
    refuse(
      (error as Error).message.replace(/tls\.(ca|cert|key)\b/g, (_, name) => `--${name === 'ca' ? 'cacert' : name}`),
    );
  }
}

export class Context {
  readonly global: GlobalOptions;
  readonly commandLine: ParsedFlags;
  readonly env: NodeJS.ProcessEnv;
  readonly #options: Readonly<Record<string, unknown>>;
  readonly #open: { close(): void }[] = [];
  /** Aborted with an RpcError after which no watch can work, such as a failed login. */
  readonly #fatal = new AbortController();
  #printer: Printer | undefined;
  #defaultConnection: Promise<Connection> | undefined;
  #discovered: Promise<readonly string[]> | undefined;
  /** Cached, so that the user is prompted for a password only once. */
  #credentials: Promise<Credentials | undefined> | undefined;
  #forbidsPlaintext = false;

  constructor(options: Readonly<Record<string, unknown>>, env: NodeJS.ProcessEnv, commandLine: ParsedFlags) {
    this.#options = options;
    this.global = options as unknown as GlobalOptions;
    this.commandLine = commandLine;
    this.env = env;
  }

  /** Returns the values of the command's flags, under their names in camel case. */
  options<T>(): T {
    return this.#options as T;
  }

  /** A context for a second cluster, with some global flags replaced. It is closed with this one. */
  forCluster(flags: Partial<GlobalOptions>): Context {
    return this.#keep(() => new Context({ ...this.#options, ...flags }, this.env, this.commandLine));
  }

  /** The endpoints that --discovery-srv finds, or else --endpoints. Throws ExitError. */
  async endpoints(): Promise<readonly string[]> {
    if (this.global.discoverySrv === '') return cleanEndpoints(this.global.endpoints);
    this.#discovered ??= import('./connection/discovery.js').then(async ({ discoverEndpoints }) => {
      const found = await discoverEndpoints(this.global, warn);
      // A domain may list its members with and without TLS.
      const secure = found.filter((url) => url.startsWith('https:'));
      return secure.length > 0 && tlsOptions(this.global, secure) !== undefined ? secure : found;
    });
    return this.#discovered;
  }

  /** Makes TLS settings binding for endpoints on this machine too, as a login does. Call it before connecting. */
  forbidPlaintext(): void {
    this.#forbidsPlaintext = true;
  }

  /** What decides whether a connection to `endpoints` needs TLS. Throws ExitError. */
  async protection(endpoints: readonly string[]): Promise<Protection> {
    const { user, authJwtToken, insecureSkipTlsVerify: skipsVerification } = this.global;
    const sendsSecret = user !== '' || authJwtToken !== '' || this.#forbidsPlaintext;
    return { tls: this.#tls(endpoints), skipsVerification, configured: await this.endpoints(), sendsSecret };
  }

  /** Whether the command line has this flag, with any value. */
  isGiven(title: string): boolean {
    return this.commandLine.given.keys().some((flag) => flag.title === title);
  }

  /** Returns the printer for --write-out. Throws ExitError for an unknown format. */
  async printer(): Promise<Printer> {
    if (this.#printer === undefined) {
      const { createPrinter } = await import('./output/create-printer.js');
      const { writeOut, hex, outputVersion } = this.global;
      const version =
        OUTPUT_VERSIONS.find((known) => known === outputVersion) ?? refuse('--output-version must be 3.4, 3.6 or 3.7');
      this.#printer = await createPrinter(writeOut, { hex, version });
      if (this.#printer === undefined) throw new ExitError(Exit.badFeature, 'unsupported output format');
    }
    return this.#printer;
  }

  /** Opens a connection for unary requests to `endpoints`, by default the configured ones. Throws ExitError. */
  async connection(endpoints?: readonly string[]): Promise<Connection> {
    await this.#check();
    const { EndpointsConnection } = await import('../../src/client/connection/connection.js');
    const all = endpoints ?? (await this.endpoints());
    const settings = await this.#settings(all, this.global.commandTimeout, !all.some(needsProxy));
    return this.#keep(() => new EndpointsConnection(settings));
  }

  /** Creates a full client, whose requests time out after --command-timeout. Throws ExitError. */
  async client(options: Pick<ConnectionOptions, 'pipelining'> = {}): Promise<Client> {
    await this.#check();
    return this.#client(this.global.commandTimeout, options);
  }

  /** Creates another kind of client from the options that the flags give. It is closed with the context. Throws ExitError. */
  async open<T extends { close(): void }>(create: (settings: ConnectionOptions) => T): Promise<T> {
    await this.#check();
    const settings = await this.#settings(await this.endpoints(), this.global.commandTimeout);
    return this.#keep(() => create(settings));
  }

  /** Creates a client whose requests do not time out. */
  async clientWithoutTimeout(): Promise<Client> {
    await this.#check();
    return this.#client(FOREVER_MS);
  }

  async #client(callTimeoutMs: number, options: Partial<ConnectionOptions> = {}): Promise<Client> {
    const { Client } = await import('../../src/client/index.js');
    const settings = await this.#settings(await this.endpoints(), callTimeoutMs);
    return this.#keep(() => new Client({ ...settings, ...options }));
  }

  async #check(): Promise<void> {
    if (/[^!-~]/.test(this.global.authJwtToken))
      refuse('--auth-jwt-token contains whitespace, a byte-order mark or another character that no token has');
    await this.printer();
  }

  async #settings(endpoints: readonly string[], callTimeoutMs: number, isLight = false): Promise<ConnectionOptions> {
    const { authJwtToken, dialTimeout, keepaliveTime, keepaliveTimeout } = this.global;
    const protection = await this.protection(endpoints);
    const tls = checked(() => tlsFor(endpoints, protection));
    const environment = isLight
      ? await lightEnvironment(tls !== undefined || endpoints.some((endpoint) => /^(https|unixs):/.test(endpoint)))
      : (await import('../../src/client/connection/grpc-environment.js')).grpcEnvironment;
    // A token takes precedence over a user from the environment, as in etcdctl.
    if (authJwtToken === '') this.#credentials ??= credentials(this.global);
    const who = await this.#credentials;
    return {
      endpoints,
      environment: withChannelFlags(environment, this.global, (error) => this.#fatal.abort(error)),
      callTimeoutMs,
      // Most commands send a single request, so batching requests on a shared stream would not help.
      pipelining: false,
      connectTimeoutMs: Math.max(callTimeoutMs, dialTimeout),
      keepaliveTimeMs: Math.max(KEEPALIVE_MS_MIN, keepaliveTime),
      keepaliveTimeoutMs: keepaliveTimeout > 0 ? keepaliveTimeout : KEEPALIVE_TIMEOUT_MS_DEFAULT,
      ...(tls !== undefined && { tls }),
      ...(who !== undefined && { credentials: who }),
    };
  }

  /** DNS responses can be forged, so with --insecure-discovery=false a certificate must be valid for the domain itself. */
  #tls(endpoints: readonly string[]): TlsOptions | undefined {
    const { discoverySrv, insecureDiscovery } = this.global;
    const tls = tlsOptions(this.global, endpoints);
    return discoverySrv === '' || insecureDiscovery ? tls : { ...tls, serverName: discoverySrv };
  }

  #keep<T extends { close(): void }>(open: () => T): T {
    const opened = checked(open);
    this.#open.push(opened);
    return opened;
  }

  /** Waits for `work`, which reads a watch. Throws ExitError if the watch can never be opened or read. */
  async whileWatching<T>(work: Promise<T>): Promise<T> {
    const failed = anyAbort(this.#fatal.signal).then((): never => {
      const error: unknown = this.#fatal.signal.reason;
      throw new ExitError(errors.authFailed.is(error) ? Exit.badConnection : Exit.error, errorText(error));
    });
    return Promise.race([work, failed]);
  }

  /** Sends one request to any of the configured endpoints. Throws ExitError. */
  async ask<Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    request: ReqInit,
    kind: CallKind,
    options?: CallSettings,
  ): Promise<Res> {
    this.#defaultConnection ??= this.connection();
    return this.call(await this.#defaultConnection, method, request, kind, options);
  }

  /** Sends one request on `connection`. Throws ExitError with etcdctl's message if it fails. */
  async call<Req, ReqInit, Res, ResInit>(
    connection: Connection,
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    request: ReqInit,
    kind: CallKind,
    options: CallSettings = {},
  ): Promise<Res> {
    try {
      return await connection.unary(method, request, kind, options);
    } catch (error) {
      throw await this.failure(error, options);
    }
  }

  /** Gives the error of a request etcdctl's message and exit code. */
  async failure(error: unknown, options: CallSettings = {}): Promise<ExitError> {
    const reason = await this.reason(error);
    // etcdctl logs in while connecting, so a failed login has the exit code of a failed connection.
    if (errors.authFailed.is(error)) return new ExitError(Exit.badConnection, reason, { cause: error });
    return new ExitError(options.exit ?? Exit.error, options.text?.(reason) ?? reason, { cause: error });
  }

  /**
   * Returns the error message as a byte string. After a timeout it probes the endpoints and adds what is wrong with
   * each.
   */
  async reason(error: unknown): Promise<string> {
    const cause = isLate(error) ? `: ${fromUtf8(await this.#explainTimeouts())}` : '';
    return inline(errorText(error) + cause, process.stderr);
  }

  /** Like `reason`, for a request that was sent to one endpoint. */
  async reasonAt(endpoint: string, error: unknown): Promise<string> {
    return isLate(error)
      ? `${errorText(error)}: ${fromUtf8((await this.#diagnoseEndpoint(endpoint)) ?? (await this.#explainTimeout(endpoint)))}`
      : errorText(error);
  }

  /** What is wrong with each endpoint that has a fault. */
  async #probeEndpoints(): Promise<{ readonly text: string; readonly isHopeless: boolean }> {
    const all = (await this.endpoints()).map(async (endpoint) => ({
      endpoint,
      trouble: await this.#diagnoseEndpoint(endpoint),
    }));
    const troubled = (await Promise.all(all)).filter(({ trouble }) => trouble !== undefined);
    return {
      text: troubled.map(({ endpoint, trouble }) => `${endpoint}: ${trouble}`).join('; '),
      isHopeless: troubled.length === all.length,
    };
  }

  async #explainTimeouts(): Promise<string> {
    const { text } = await this.#probeEndpoints();
    if (text !== '') return text;
    const all = (await this.endpoints()).map(async (one) => `${one}: ${await this.#explainTimeout(one)}`);
    return (await Promise.all(all)).join('; ');
  }

  async #explainTimeout(endpoint: string): Promise<string> {
    const { explainTimeout } = await import('./connection/reach.js');
    return explainTimeout(endpoint, tlsOptions(this.global, [endpoint]));
  }

  async #diagnoseEndpoint(endpoint: string): Promise<string | undefined> {
    const { diagnoseEndpoint } = await import('./connection/reach.js');
    return diagnoseEndpoint(endpoint, tlsOptions(this.global, [endpoint]));
  }

  /**
   * For commands without a timeout: prints one warning if no endpoint is usable after `--dial-timeout`. The caller
   * cancels it once a server has responded.
   */
  warnIfUnreachable(): { cancel(): void } {
    let isOver = false;
    const timer = startTimer(this.global.dialTimeout, async () => {
      const { text, isHopeless } = await this.#probeEndpoints();
      if (isHopeless && !isOver) writeError(fromUtf8(`Warning: no endpoint is available yet: ${text}\n`));
    });
    const cancel = (): void => {
      isOver = true;
      timer.cancel();
    };
    this.#open.push({ close: cancel });
    return { cancel };
  }

  /**
   * Closes a session, which releases its locks. If no server responds in time, it warns and leaves the lease to expire.
   */
  async leave(session: Session | undefined, isInterrupted: boolean): Promise<void> {
    if (session?.alive !== true) return;
    const isClosed = await new Promise<boolean>((resolve) => {
      const timer = startTimer(isInterrupted ? INTERRUPTED_TIMEOUT_MS : this.global.commandTimeout, () =>
        resolve(false),
      );
      const end = (left: boolean) => (): void => {
        timer.cancel();
        resolve(left);
      };
      session.close().then(end(true), end(false));
    });
    if (!isClosed)
      writeError(
        `Warning: the session could not be closed; its lock or leadership is released in ${Math.ceil(session.ttlSeconds)} s\n`,
      );
  }

  close(): void {
    for (const each of this.#open) each.close();
  }
}
