// Who calls, and what he may do: the users of the system group, as this node knows them. The check itself is
// src/server/interceptor.ts; docs/design/auth.md tells how a change takes effect everywhere at once.

import type { Caller, UserChangeInit } from '../../proto/gen/users.js';
import { EMPTY } from '../../proto/wire.js';
import type { NodeConfig } from '../config.js';
import { errors } from '../errors.js';
import { requireSupportByAllMembers } from '../multiraft/log-version-check.js';
import { type Requester, SERVER } from '../multiraft/requester.js';
import type { GroupHandle } from '../multiraft/types.js';
import { withCaller } from '../mvcc/apply/authorization.js';
import { encodeUserChange, UserAction, type UserTableView } from '../mvcc/tables/user-table.js';
import { CommandKind } from '../mvcc/types.js';
import type { NodeId } from '../raft/types.js';
import type { CallContext } from '../rpc/handlers.js';
import type { Runtime } from '../runtime/ports.js';
import { Fences, type Partitions } from './fences.js';
import { JwtTokens } from './jwt.js';
import { Passwords, randomBytes } from './passwords.js';
import { Principal } from './permissions.js';
import { Permits } from './permits.js';
import { KnownTokens, SimpleTokens } from './tokens.js';

/** etcd's --auth-token-ttl. */
const TOKEN_TTL_SECONDS = 300;
const SECRET_BYTES = 32;

/** What a caller shows of himself. */
export interface Identity {
  readonly metadata: ReadonlyMap<string, string>;
  /** Of a client certificate that was verified. */
  readonly commonName?: string | undefined;
}

export interface AuthOptions {
  readonly system: GroupHandle;
  /** Default: the system group is the only partition. */
  readonly partitions?: Partitions;
  readonly self: NodeId;
  readonly clusterId: bigint;
  readonly config: Pick<NodeConfig, 'electionMs' | 'authToken' | 'clientTls'>;
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'random' | 'scrypt' | 'logger'>;
  /** Whether a member is known to understand entries of the log about users. */
  readonly understands: (member: NodeId) => boolean;
}

/** What is open at this node: the interceptor's. */
export interface OpenCalls {
  /** Rights have changed. Resolves when nothing goes on that would be refused now. */
  recheck(): Promise<void>;
  /** This member may not serve any more. */
  lapsed(): void;
}

/** The context of a request that was admitted for a user. */
export interface Reauthorizable {
  /** Checks the request against the current user table. Throws an access error. */
  reauthorize(): Principal;
}

const NO_PARTITIONS: Partitions = { groups: [], exists: () => false };

export class Auth {
  /** Whether users count. Everything else here is asked only if they do. */
  enabled = false;
  readonly #options: AuthOptions;
  readonly #table: UserTableView;
  readonly #passwords: Passwords;
  readonly #permits: Permits;
  readonly #fences: Fences;
  readonly #tokens: KnownTokens;
  /** Made when they are asked for. Invariant: as the table has them. */
  #principals = new Map<string, Principal>();
  /** By which the tokens that are known here were signed. */
  #secret: Uint8Array = EMPTY;
  #open: OpenCalls | undefined;

  constructor(options: AuthOptions) {
    const { system, self, clusterId, config, runtime } = options;
    this.#options = options;
    this.#table = system.store.users;
    this.#passwords = new Passwords(runtime);
    this.#permits = new Permits({ system, self, runtime, electionMs: config.electionMs });
    this.#fences = new Fences(system, options.partitions ?? NO_PARTITIONS, runtime.timers);
    this.#permits.onLapse = () => {
      if (this.enabled && !this.#permits.isValid) this.#open?.lapsed();
    };
    const { ttlSeconds = TOKEN_TTL_SECONDS, jwt } = config.authToken ?? {};
    const nowMs = (): number => this.#permits.nowMs;
    const ttlMs = ttlSeconds * 1_000;
    const isUpgrading = (): boolean => system.store.memberTable.incarnation === 0n;
    const tokens =
      jwt === undefined
        ? new SimpleTokens(this.#table, clusterId, ttlMs, nowMs)
        : new JwtTokens(this.#table, jwt, ttlMs, nowMs, { logger: runtime.logger, isUpgrading });
    this.#tokens = new KnownTokens(tokens, ttlMs, nowMs);
    this.#table.onChange(() => this.#changed());
    this.#changed();
  }

  /** One, whose calls are open here. */
  serve(open: OpenCalls): void {
    this.#open = open;
  }

  #changed(): void {
    const { enabled, secret } = this.#table;
    // Also where users were turned off and on again, and this member hears of both at once.
    if (this.enabled !== enabled || Buffer.compare(this.#secret, secret) !== 0) this.#tokens.clear();
    this.enabled = enabled;
    this.#secret = secret;
    this.#principals = new Map();
    void this.#follow();
  }

  /**
   * U3: the leader is told of a revision when everything that is open here is checked by it. That begins at once, also while an
   * earlier one is still waited for: streams go by what their caller may do now as soon as he asks for more.
   */
  async #follow(): Promise<void> {
    const { revision } = this.#table;
    await this.#open?.recheck();
    if (revision === this.#table.revision) this.#permits.follow(revision, this.enabled);
  }

  // ---- who calls ----

  /** U1. Throws noLeader: other members may serve. */
  checkPermit(): void {
    if (!this.#permits.isValid) throw errors.noLeader();
  }

  /** Throws invalidAuthToken, authRevisionOld, userEmpty, and permissionDenied for a certificate of nobody. */
  identify({ metadata, commonName }: Identity): Principal {
    const token = metadata.get('token') ?? metadata.get('authorization');
    if (token === undefined) {
      const isKnown = this.#options.config.clientTls?.clientCertAuth === true;
      if (!isKnown || commonName === undefined || commonName === '') throw errors.userEmpty();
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

  /** A caller who was identified before, by what holds now: his token may have run out meanwhile. Undefined: he is gone. */
  now({ user }: Principal): Principal | undefined {
    const principal = this.#principal(user.name);
    return principal?.user.since === user.since ? principal : undefined;
  }

  /** Checks an admitted request again. Undefined: authentication is disabled. Throws an access error. */
  reauthorize(context: CallContext & Partial<Reauthorizable>): Principal | undefined {
    if (!this.enabled) return undefined;
    // It arrived before authentication was enabled.
    if (context.reauthorize === undefined) throw errors.userEmpty();
    return context.reauthorize();
  }

  requesterOf(context: CallContext): Requester {
    return () => this.reauthorize(context);
  }

  /** U5: for the log entry of an administrative request. Throws an access error. */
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
   * A token for who knows the password. Nobody is told whether it is the name that is wrong. `isWanted`: whether the caller still
   * waits.
   */
  async authenticate(name: string, password: string, isWanted?: () => boolean): Promise<string> {
    if (!this.enabled) throw errors.authNotEnabled();
    this.checkPermit();
    if (this.#table.secret.length === 0) await this.enable();
    const user = this.#table.users.get(name);
    const isRight = await this.#passwords.isRight(user?.password, password, isWanted);
    if (!this.enabled) throw errors.authNotEnabled();
    this.checkPermit();
    // He may have been removed, or have another password, since it was compared.
    if (!isRight || user === undefined || this.#table.users.get(name)?.since !== user.since) throw errors.authFailed();
    return this.#tokens.issue(user);
  }

  // ---- users and roles ----

  /** The table with everything that was acknowledged before this call. */
  async read(): Promise<UserTableView> {
    await this.#options.system.readIndex();
    return this.#table;
  }

  enable(requester = SERVER): Promise<void> {
    const secret = randomBytes(this.#options.runtime.random, SECRET_BYTES);
    return this.change(UserAction.enable, { secret }, undefined, requester);
  }

  /** What is kept of a password; empty where there is to be none. */
  async hashOf({ password, hashedPassword }: { password: string; hashedPassword: string }): Promise<string> {
    if (hashedPassword === '') return this.#passwords.hash(password);
    if (!this.#passwords.isHash(hashedPassword)) throw errors.badPasswordHash();
    return hashedPassword;
  }

  /**
   * Resolves when the change holds at every member that serves, and in every partition. `applied`: it is made, and only waits for
   * them.
   */
  async change(
    action: UserAction,
    change: Omit<UserChangeInit, 'action'>,
    applied?: () => void,
    requester = SERVER,
  ): Promise<void> {
    const { system } = this.#options;
    this.#requireSupportByAllMembers();
    const wasEnabled = this.enabled;
    const fenceBefore = this.#table.fence;
    const payload = withCaller(encodeUserChange(action, change), callerOf(requester));
    const { error } = await system.propose(CommandKind.changeUsers, payload);
    if (error !== undefined) throw error;
    applied?.();
    if (wasEnabled || this.enabled) await this.#permits.settle(this.#table.revision);
    // A repeated AuthEnable changes nothing, but the first one may have timed out here.
    if (this.#table.fence > fenceBefore || action === UserAction.enable) await this.#fences.raise();
  }

  /**
   * Members of releases that know no users stop at the first entry about them. Once there is one, they are refused when they
   * connect.
   */
  #requireSupportByAllMembers(): void {
    const { system, self, understands } = this.#options;
    if (system.store.users.revision > 1) return;
    requireSupportByAllMembers(system, self, 'users', understands);
  }

  close(): void {
    this.#permits.close();
    this.#fences.close();
  }
}

function callerOf(requester: Requester): Caller {
  const user = requester()?.user;
  return { user: user?.name ?? '', since: user?.since ?? 0, isServer: requester === SERVER };
}
