// What a command gets to work with: its flags, clients, and a printer.

import type { MethodDescriptor } from '../../proto/wire.js';
import type { Connection } from '../../src/client/connection/connection.js';
import type { CallMetadata } from '../../src/client/connection/environment.js';
import type { CallKind, ConnectionOptions } from '../../src/client/connection/options.js';
import type { Client, Credentials, Session, TlsOptions } from '../../src/client/index.js';
import { errors } from '../../src/errors.js';
import { startTimer } from '../../src/timer.js';
import { withChannelFlags } from './channel-flags.js';
import type { ParsedFlags } from './cobra.js';
import { Exit, ExitError, refuse } from './exit.js';
import type { GlobalOptions } from './flag.js';
import { credentials, tlsOptions } from './identity.js';
import type { Printer } from './printers/printer.js';
import { errorText, isLate } from './rpc-error.js';
import { anyAbort } from './signals.js';
import { fromUtf8, inline, warn, writeError } from './text.js';

/** Waiting without end, as far as a timer can: 24 days. */
const FOREVER_MS = 2 ** 31 - 1;
/** How long somebody who pressed Ctrl-C waits for a server. */
const HURRIED_MS = 1_000;
/** Of a server that is well, and did not answer. */
const SLOW = 'it runs, and did not answer this in time: --command-timeout gives it longer';
/** Servers cut off clients that probe more often (etcd's --grpc-keepalive-min-time); Go's client keeps to 10 s. */
const KEEPALIVE_MS_MIN = 10_000;

interface CallSettings {
  readonly metadata?: CallMetadata | undefined;
  /** What a failure ends the program with. */
  readonly exit?: number;
  readonly text?: (reason: string) => string;
}

export class Context {
  readonly global: GlobalOptions;
  readonly commandLine: ParsedFlags;
  readonly env: NodeJS.ProcessEnv;
  readonly #options: Readonly<Record<string, unknown>>;
  readonly #open: { close(): void }[] = [];
  /** Aborted with the RpcError that keeps watches from working for good. */
  readonly #fatal = new AbortController();
  #printer: Printer | undefined;
  #asked: Promise<Connection> | undefined;
  #discovered: Promise<readonly string[]> | undefined;
  /** Asked for once. */
  #credentials: Promise<Credentials | undefined> | undefined;

  constructor(options: Readonly<Record<string, unknown>>, env: NodeJS.ProcessEnv, commandLine: ParsedFlags) {
    this.#options = options;
    this.global = options as unknown as GlobalOptions;
    this.commandLine = commandLine;
    this.env = env;
  }

  /** The command's own flags, by their names in camel case. */
  options<T>(): T {
    return this.#options as T;
  }

  /** A context for a second cluster, with some global flags replaced. It is closed with this one. */
  forCluster(flags: Partial<GlobalOptions>): Context {
    return this.#keep(() => new Context({ ...this.#options, ...flags }, this.env, this.commandLine));
  }

  /** The endpoints that --discovery-srv finds, or else --endpoints. Throws ExitError. */
  async endpoints(): Promise<readonly string[]> {
    if (this.global.discoverySrv === '') return this.global.endpoints;
    this.#discovered ??= import('./discovery.js').then(({ discoverEndpoints }) => discoverEndpoints(this.global, warn));
    return this.#discovered;
  }

  /** Throws ExitError for a format that does not exist. */
  async printer(): Promise<Printer> {
    if (this.#printer === undefined) {
      const { createPrinter } = await import('./printers/create-printer.js');
      this.#printer = await createPrinter(this.global.writeOut, this.global.hex);
      if (this.#printer === undefined) throw new ExitError(Exit.badFeature, 'unsupported output format');
    }
    return this.#printer;
  }

  /** For unary calls: of these endpoints, by default those of `--endpoints`. Throws ExitError. */
  async connection(endpoints?: readonly string[]): Promise<Connection> {
    await this.#check();
    const { EndpointsConnection } = await import('../../src/client/connection/connection.js');
    const settings = await this.#settings(endpoints ?? (await this.endpoints()), this.global.commandTimeout);
    return this.#keep(() => new EndpointsConnection(settings));
  }

  /** The whole client library. Throws ExitError. */
  async client(options: Pick<ConnectionOptions, 'pipelining'> = {}): Promise<Client> {
    await this.#check();
    return this.#client(this.global.commandTimeout, options);
  }

  /** One that waits as long as it takes. */
  async patientClient(): Promise<Client> {
    await this.#check();
    return this.#client(FOREVER_MS);
  }

  async #client(callTimeoutMs: number, options: Partial<ConnectionOptions> = {}): Promise<Client> {
    const { Client } = await import('../../src/client/index.js');
    const settings = await this.#settings(await this.endpoints(), callTimeoutMs);
    return this.#keep(() => new Client({ ...settings, ...options }));
  }

  async #check(): Promise<void> {
    const { authJwtToken, maxRecvBytes, maxRequestBytes } = this.global;
    if (maxRecvBytes < 0 || maxRequestBytes < 0) refuse('--max-recv-bytes and --max-request-bytes must be 0 or more');
    if (/[^!-~]/.test(authJwtToken))
      refuse('--auth-jwt-token contains whitespace, a byte-order mark or another character that no token has');
    await this.printer();
  }

  async #settings(endpoints: readonly string[], callTimeoutMs: number): Promise<ConnectionOptions> {
    const { authJwtToken, dialTimeout, keepaliveTime, keepaliveTimeout } = this.global;
    const { grpcEnvironment } = await import('../../src/client/connection/grpc-environment.js');
    const tls = this.#tls(endpoints);
    // A token takes precedence over --user, as in etcdctl.
    if (authJwtToken === '') this.#credentials ??= credentials(this.global);
    const who = await this.#credentials;
    return {
      endpoints,
      environment: withChannelFlags(grpcEnvironment, this.global, (error) => this.#fatal.abort(error)),
      callTimeoutMs,
      // A command makes few calls, mostly one.
      pipelining: false,
      connectTimeoutMs: Math.max(callTimeoutMs, dialTimeout),
      keepaliveTimeMs: Math.max(KEEPALIVE_MS_MIN, keepaliveTime),
      keepaliveTimeoutMs: keepaliveTimeout,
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
    try {
      const opened = open();
      this.#open.push(opened);
      return opened;
    } catch (error) {
      refuse(
        (error as Error).message.replace(/tls\.(ca|cert|key)\b/g, (_, name) => `--${name === 'ca' ? 'cacert' : name}`),
      );
    }
  }

  /** Waits for `work`, which reads a watch. Throws ExitError if the watch can never be opened or read. */
  async whileWatching<T>(work: Promise<T>): Promise<T> {
    const failed = anyAbort(this.#fatal.signal).then((): never => {
      const error: unknown = this.#fatal.signal.reason;
      throw new ExitError(errors.authFailed.is(error) ? Exit.badConnection : Exit.error, errorText(error));
    });
    return Promise.race([work, failed]);
  }

  /** One call to any of `--endpoints`. */
  async ask<Req, ReqInit, Res, ResInit>(
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    request: ReqInit,
    kind: CallKind,
    options?: CallSettings,
  ): Promise<Res> {
    this.#asked ??= this.connection();
    return this.call(await this.#asked, method, request, kind, options);
  }

  /** One call with `--command-timeout`. A failure ends the program with etcdctl's text for it. */
  async call<Req, ReqInit, Res, ResInit>(
    connection: Connection,
    method: MethodDescriptor<Req, ReqInit, Res, ResInit>,
    request: ReqInit,
    kind: CallKind,
    options: CallSettings = {},
  ): Promise<Res> {
    try {
      return await connection.unary(method, request, kind, { metadata: options.metadata });
    } catch (error) {
      const reason = await this.reason(error);
      // etcdctl logs in before it does anything else.
      if (errors.authFailed.is(error)) throw new ExitError(Exit.badConnection, reason, { cause: error });
      throw new ExitError(options.exit ?? Exit.error, options.text?.(reason) ?? reason, { cause: error });
    }
  }

  /** Why a call failed, as a byte string; where nobody has answered, with each address and what is wrong with it. */
  async reason(error: unknown): Promise<string> {
    const cause = isLate(error) ? `: ${fromUtf8((await this.#look()).text)}` : '';
    return inline(errorText(error) + cause, process.stderr);
  }

  /** As `reason`, of a call to this endpoint alone. */
  async reasonAt(endpoint: string, error: unknown): Promise<string> {
    return isLate(error)
      ? `${errorText(error)}: ${fromUtf8((await this.#troubleAt(endpoint)) ?? SLOW)}`
      : errorText(error);
  }

  async #look(): Promise<{ readonly text: string; readonly isHopeless: boolean }> {
    const all = (await this.endpoints()).map(async (endpoint) => ({
      endpoint,
      trouble: await this.#troubleAt(endpoint),
    }));
    const looked = await Promise.all(all);
    const troubled = looked.filter(({ trouble }) => trouble !== undefined);
    const told = troubled.length > 0 ? troubled : looked;
    return {
      text: told.map(({ endpoint, trouble }) => `${endpoint}: ${trouble ?? SLOW}`).join('; '),
      isHopeless: troubled.length === looked.length,
    };
  }

  async #troubleAt(endpoint: string): Promise<string | undefined> {
    const { troubleAt } = await import('./reach.js');
    return troubleAt(endpoint, tlsOptions(this.global, [endpoint]));
  }

  /**
   * For commands that wait as long as it takes: says once why, if nobody can be asked after `--dial-timeout`. To be called off when
   * somebody has answered.
   */
  tellWhileAlone(): { cancel(): void } {
    let isOver = false;
    const timer = startTimer(this.global.dialTimeout, async () => {
      const { text, isHopeless } = await this.#look();
      if (isHopeless && !isOver) writeError(fromUtf8(`Warning: nobody answers yet: ${text}\n`));
    });
    const cancel = (): void => {
      isOver = true;
      timer.cancel();
    };
    this.#open.push({ close: cancel });
    return { cancel };
  }

  /** Gives up what a session holds. Where nobody answers that is not waited for: its lease ends by itself. */
  async leave(session: Session | undefined, isHurried: boolean): Promise<void> {
    if (session?.alive !== true) return;
    const isLeft = await new Promise<boolean>((resolve) => {
      const timer = startTimer(isHurried ? HURRIED_MS : this.global.commandTimeout, () => resolve(false));
      const end = (left: boolean) => (): void => {
        timer.cancel();
        resolve(left);
      };
      session.close().then(end(true), end(false));
    });
    if (!isLeft)
      writeError(`Warning: nobody has answered in time: what was held is free in ${Math.ceil(session.ttlSeconds)} s\n`);
  }

  close(): void {
    for (const each of this.#open) each.close();
  }
}
