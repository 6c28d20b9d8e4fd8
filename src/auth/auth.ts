// Authenticates callers and changes users and roles, using this node's replica of the system group's user table.
// src/server/interceptor.ts enforces the permissions. docs/design/access.md explains how a change takes effect on all
// members at once.

import type { Caller, UserChangeInit } from '../../proto/gen/users.js';
import { EMPTY } from '../../proto/wire.js';
import type { NodeConfig } from '../config.js';
import { errors, type RpcError } from '../errors.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { type Requester, SERVER } from '../multiraft/requester.js';
import { withCaller } from '../mvcc/apply/authorization.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { StandbyPhase } from '../mvcc/tables/standby-table.js';
import { encodeUserChange, holdsAlready, UserAction, type UserTableView } from '../mvcc/tables/user-table.js';
import type { NodeId } from '../raft/raft-types.js';
import type { CallContext } from '../rpc/handlers.js';
import type { Runtime } from '../runtime/ports.js';
import { followFences, type Partitions } from './fences.js';
import { JwtTokens } from './jwt.js';
import { type HashAlgorithm, Passwords, randomBytes } from './passwords.js';
import { Principal } from './permissions.js';
import { Permits } from './permits.js';
import { KnownTokens, SimpleTokens } from './tokens.js';

/** The default of etcd's --auth-token-ttl. */
const TOKEN_TTL_SECONDS = 300;
/** HTTP clients and proxies put this before a token. */
const BEARER = 'Bearer ';
/** Length of the secret that signs tokens. */
export const SECRET_BYTES = 32;

/** The credentials that a caller presents. */
export interface Identity {
  readonly metadata: ReadonlyMap<string, string>;
  /** The common name of the verified client certificate. */
  readonly commonName?: string | undefined;
}

export interface AuthOptions {
  readonly system: GroupHandle;
  /** Default: the system group is the only partition. */
  readonly partitions?: Partitions;
  readonly self: NodeId;
  readonly clusterId: bigint;
  readonly config: Pick<NodeConfig, 'electionMs' | 'authToken' | 'clientTls' | 'snapshotFormat'>;
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'random' | 'scrypt' | 'verifyBcrypt' | 'hashBcrypt' | 'logger'>;
  /** Resolves when no peer connection from before the login is left. Undefined if none is. */
  readonly unprovenPeersDropped?: () => Promise<unknown> | undefined;
}

/** The RPCs in flight on this node. The interceptor implements this interface. */
export interface OpenCalls {
  /** Called when permissions have changed. Resolves when every RPC that would now be denied has ended. */
  recheck(): Promise<void>;
  /**
   * Called when this member's authorization lease (the time for which it may trust its copy of the user table) has
   * expired, and was not renewed within the grace period.
   */
  lapsed(): void;
  /** @internal Called when that lease is valid again. */
  renewed?(): void;
}

/** The context of a request that was admitted for a user. */
export interface Reauthorizable {
  /** Checks the request against the current user table. Throws an access error. */
  reauthorize(): Principal;
}

export class Auth {
  /** Whether authentication is enabled. Callers are identified and checked only if it is. */
  enabled = false;
  /**
   * Whether the member must refuse clients while authentication is disabled. With --auth-root-password-file, that holds
   * until it has seen authentication enabled in a cluster that is no standby.
   */
  isRequired = false;
  /** Counts the permitted leases that streams have dropped from their full caches. */
  evictedLeaseChecks = 0;
  readonly #options: AuthOptions;
  readonly #table: UserTableView;
  readonly #passwords: Passwords;
  readonly #permits: Permits;
  readonly #raiseFences: (() => Promise<void>) | undefined;
  readonly #tokens: KnownTokens;
  /** Cache by user name, filled on demand and cleared whenever the user table changes. */
  #principals = new Map<string, Principal>();
  /** The secret that signed the cached tokens. */
  #secret: Uint8Array = EMPTY;
  #open: OpenCalls | undefined;

  constructor(options: AuthOptions) {
    const { system, self, clusterId, config, runtime } = options;
    this.#options = options;
    this.#table = system.store.users;
    this.#passwords = new Passwords(runtime);
    this.#permits = new Permits({ system, self, runtime, electionMs: config.electionMs });
    this.#raiseFences = options.partitions && followFences(system, options.partitions);
    this.#permits.onLapse = () => {
      if (this.enabled && !this.#permits.isValid) this.#open?.lapsed();
    };
    this.#permits.onRenewal = () => this.#open?.renewed?.();
    const { ttlSeconds = TOKEN_TTL_SECONDS, jwt } = config.authToken ?? {};
    const nowMs = (): number => (jwt === undefined ? this.#permits.nowMs : this.#permits.agreedWallMs);
    const ttlMs = ttlSeconds * 1_000;
    const tokens =
      jwt === undefined
        ? new SimpleTokens(this.#table, clusterId, ttlMs, nowMs)
        : new JwtTokens(this.#table, jwt, ttlMs, nowMs, runtime.logger);
    this.#tokens = new KnownTokens(tokens, ttlMs, nowMs);
    this.#table.onChange(() => this.#changed());
    this.#changed();
  }

  get evictedTokens(): number {
    return this.#tokens.evictions;
  }

  /** Why the member serves only public requests, although authentication is disabled. Undefined if it serves all. */
  get lockout(): RpcError | undefined {
    if (!this.isRequired || this.enabled) return undefined;
    const { phase } = this.#options.system.store.standby;
    if (phase === StandbyPhase.loading) return errors.standbyLoading();
    // A promoted cluster is about to enable it.
    return phase === StandbyPhase.following ? errors.standbyWithoutLogin() : errors.noLeader();
  }

  /** Sets `isRequired`, and ends the open streams if there is no login. */
  require(): void {
    this.isRequired = true;
    if (!this.enabled) void this.#open?.recheck();
  }

  /** Registers the RPCs in flight on this node. A second call replaces the first. */
  serve(open: OpenCalls): void {
    this.#open = open;
  }

  #changed(): void {
    const { enabled, secret } = this.#table;
    // A new secret means that authentication was disabled and enabled again, even if this member learns of both at
    // once.
    if (this.enabled !== enabled || Buffer.compare(this.#secret, secret) !== 0) this.#tokens.clear();
    this.enabled = enabled;
    this.#secret = secret;
    this.#principals = new Map();
    void this.#follow();
  }

  /**
   * Reports a revision of the user table to the leader once all RPCs in flight have been rechecked against it (U3). The
   * recheck starts immediately, even if an earlier one is still pending, so that the next request on a stream is
   * checked against the caller's current permissions.
   */
  async #follow(): Promise<void> {
    const { revision } = this.#table;
    await this.#open?.recheck();
    const dropped = this.#options.unprovenPeersDropped?.();
    if (dropped !== undefined) await dropped;
    if (revision === this.#table.revision) this.#permits.follow(revision, this.enabled);
  }

  // ---- authentication ----

  /**
   * Throws noLeader if this member's authorization lease, the time for which it may trust its copy of the user table,
   * has expired. The client then tries another member (U1).
   */
  checkPermit(): void {
    if (!this.#permits.isValid) throw errors.noLeader();
  }

  /** @internal If the authorization lease has only just expired, returns a promise to await before `checkPermit`. */
  renewal(): Promise<void> | undefined {
    return this.enabled ? this.#permits.renewal() : undefined;
  }

  /**
   * Returns the caller. Throws invalidAuthToken, authRevisionOld, userEmpty, or permissionDenied if the certificate
   * names an unknown user.
   */
  identify(caller: Identity): Principal {
    const { commonName } = caller;
    const token = tokenOf(caller);
    if (token === undefined) {
      const trustsCertificates = this.#options.config.clientTls?.clientCertAuth === true;
      if (!trustsCertificates || commonName === undefined || commonName === '') throw errors.userEmpty();
      const principal = this.#principal(commonName);
      if (principal === undefined) throw errors.permissionDenied();
      return principal;
    }
    const { name, since, revision } = this.#tokens.open(token);
    if (revision !== undefined && revision < this.#table.revision) throw errors.authRevisionOld();
    const principal = this.#principal(name);
    if (principal === undefined || (since !== undefined && since !== principal.user.since))
      throw errors.invalidAuthToken();
    return principal;
  }

  /** Counts a use of the token of a caller that was identified earlier. Throws invalidAuthToken if it has expired since. */
  useToken(caller: Identity): void {
    const token = tokenOf(caller);
    if (token !== undefined) this.#tokens.open(token);
  }

  /**
   * Returns the current permissions of a caller that was identified earlier, even if its token has expired since.
   * Undefined if the user was deleted or has a new password.
   */
  now({ user }: Principal): Principal | undefined {
    const principal = this.#principal(user.name);
    return principal?.user.since === user.since ? principal : undefined;
  }

  /** Checks an admitted request again. Returns undefined if authentication is disabled. Throws an access error. */
  reauthorize(context: CallContext & Partial<Reauthorizable>): Principal | undefined {
    if (!this.enabled) return undefined;
    // The request arrived before authentication was enabled.
    if (context.reauthorize === undefined) throw errors.userEmpty();
    return context.reauthorize();
  }

  requesterOf(context: CallContext): Requester {
    return () => this.reauthorize(context);
  }

  /** U5: returns the caller to record in the log entry of an administrative request. Throws an access error. */
  callerOf(context: CallContext): Caller {
    return callerOf(this.requesterOf(context));
  }

  #principal(name: string): Principal | undefined {
    const known = this.#principals.get(name);
    if (known !== undefined) return known;
    const { users, roles } = this.#table;
    const user = users.get(name);
    if (user === undefined) return undefined;
    const principal = new Principal(user, roles);
    this.#principals.set(name, principal);
    return principal;
  }

  /**
   * Verifies the password and issues a token. A wrong name and a wrong password give the same error. `isWanted` returns
   * whether the caller is still waiting.
   */
  async authenticate(name: string, password: string, isWanted?: () => boolean): Promise<string> {
    if (!this.enabled) throw errors.authNotEnabled();
    this.checkPermit();
    if (this.#table.secret.length === 0) await this.enable();
    const user = this.#table.users.get(name);
    const isCorrect = await this.#passwords.isRight(user?.password, password, isWanted);
    await this.renewal();
    if (!this.enabled) throw errors.authNotEnabled();
    this.checkPermit();
    // The user may have been deleted, or have got a new password, during the verification.
    if (!isCorrect || user === undefined || this.#table.users.get(name)?.since !== user.since)
      throw errors.authFailed();
    return this.#tokens.issue(user);
  }

  // ---- users and roles ----

  /** Linearizable read of the user table: it includes every change acknowledged before this call. */
  async read(): Promise<UserTableView> {
    await this.#options.system.readIndex();
    return this.#table;
  }

  enable(requester = SERVER): Promise<void> {
    const secret = randomBytes(this.#options.runtime.random, SECRET_BYTES);
    return this.change(UserAction.enable, { secret }, undefined, requester);
  }

  /** Returns the hash to store: `hashedPassword` if it is given and well formed, otherwise the hash of `password`. */
  async hashOf({ password, hashedPassword }: { password: string; hashedPassword: string }): Promise<string> {
    if (hashedPassword === '') return this.#passwords.hash(password, this.#algorithm);
    if (!this.#passwords.isHash(hashedPassword)) throw errors.badPasswordHash();
    return hashedPassword;
  }

  /** Like `hashOf`, but returns the user's stored hash if the password is the same, because a new one has another salt. */
  async hashFor(request: { name: string; password: string; hashedPassword: string }): Promise<string> {
    const { name, password, hashedPassword } = request;
    const stored = this.#table.users.get(name)?.password ?? '';
    const isSame = hashedPassword === '' && (await this.#passwords.mayKeep(stored, password, this.#algorithm));
    return isSame ? stored : this.hashOf(request);
  }

  get #algorithm(): HashAlgorithm {
    return this.#options.config.snapshotFormat === 'etcd' ? 'bcrypt' : 'scrypt';
  }

  /**
   * Changes the user table. Resolves when the change is in effect on every serving member and in every partition.
   * `applied` is called earlier, as soon as the system group has applied the change.
   */
  async change(
    action: UserAction,
    change: Omit<UserChangeInit, 'action'>,
    applied?: () => void,
    requester = SERVER,
  ): Promise<void> {
    const { system } = this.#options;
    const wasEnabled = this.enabled;
    const fenceBefore = this.#table.fence;
    // Applying it would end tokens and streams. Every release must apply an entry alike, so none is logged.
    const isRepeated = holdsAlready(this.#table, action, change) && holdsAlready(await this.read(), action, change);
    const caller = callerOf(requester);
    if (!isRepeated) {
      const { error } = await system.propose(
        CommandKind.changeUsers,
        withCaller(encodeUserChange(action, change), caller),
      );
      if (error !== undefined) throw error;
    }
    applied?.();
    if (wasEnabled || this.enabled) await this.#permits.settle(this.#table.revision);
    // Make every partition reject writes that were authorized before this change. A retry changes nothing, but its
    // first attempt may have timed out before this step.
    if (this.#table.fence > fenceBefore || isRepeated || action === UserAction.enable) await this.#raiseFences?.();
  }

  /** Resolves when every partition rejects the commands that carry an older fence than this member's. */
  async raiseFences(): Promise<void> {
    await this.#raiseFences?.();
  }

  /** U4: resolves when no member serves from an older user table than this one has. Rejects with RpcError. */
  async enforced(): Promise<void> {
    if (this.enabled) await this.#permits.settle(this.#table.revision);
  }

  close(): void {
    this.#permits.close();
  }
}

function tokenOf({ metadata }: Identity): string | undefined {
  const token = metadata.get('token') ?? metadata.get('authorization');
  return token?.startsWith(BEARER) ? token.slice(BEARER.length) : token;
}

function callerOf(requester: Requester): Caller {
  const user = requester()?.user;
  return { user: user?.name ?? '', since: user?.since ?? 0, isServer: requester === SERVER };
}
