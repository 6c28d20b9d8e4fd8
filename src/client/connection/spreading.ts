// Lets the followers of a partition take some of its requests while the leader is loaded. Receiving a request and
// responding to it cost a member more than replicating it does, so this also helps writes.

import { KVService, type RangeRequestInit, type TxnRequestInit } from '../../../proto/gen/rpc.js';
import { Code, clientErrors, type RpcError } from '../../errors.js';
import { ReplicaBalancer } from '../../replica-balancer.js';
import type { ClientEnvironment } from '../base/environment.js';
import type { Endpoint } from './endpoints.js';
import type { Routes } from './leader-cache.js';

/**
 * A follower needs one more round trip. Followers are therefore used only with this many requests in flight at the leader,
 * and for gets also if other load delays the leader by this much.
 */
const SPREAD_FROM = { gets: 4, writes: 32, queueMs: 5 } as const;
const WRITE_BYTES_MAX = 16 * 1024;

/** One attempt of a call that may be repeated. */
export interface Attempt {
  readonly path: string;
  readonly request: unknown;
  readonly body: Uint8Array;
  readonly key: Uint8Array;
  readonly leader: Endpoint;
  /** Sends a request with the attempt's deadline and metadata. */
  send(to: Endpoint, path: string, body: Uint8Array): Promise<Uint8Array>;
  /** Called before a write that a follower has failed or delayed is sent to the leader. */
  onRepeat(failure: RpcError): void;
}

type Served = readonly [server: Endpoint, response: Uint8Array];
type Balancers = Map<number, ReplicaBalancer<Endpoint>>;
type Span = Pick<RangeRequestInit, 'key' | 'rangeEnd'>;

const isOneKey = ({ rangeEnd }: Span): boolean => (rangeEnd?.length ?? 0) === 0;

const sendTo = (attempt: Attempt, to = attempt.leader): Promise<Served> =>
  attempt.send(to, attempt.path, attempt.body).then((response) => [to, response]);

/**
 * Only requests for single keys of one partition are spread. The cost of others varies too much to tell a slow follower by
 * its latency, and the methods return undefined for them.
 */
export class Spreading {
  readonly #routes: Routes;
  readonly #gets: Balancers = new Map();
  readonly #writes: Balancers = new Map();
  readonly #newBalancer: () => ReplicaBalancer<Endpoint>;
  /** False once a probe was denied: the user may write keys that it may not read. */
  #spreadsWrites = true;

  constructor(environment: ClientEnvironment, routes: Routes) {
    this.#routes = routes;
    this.#newBalancer = () => new ReplicaBalancer(environment);
  }

  read(attempt: Attempt): Promise<Served> | undefined {
    if (attempt.path !== KVService.range.path || !isOneKey(attempt.request as Span)) return undefined;
    const partition = this.#routes.partitionOf(attempt.key);
    const balancer = this.#gets.getOrInsertComputed(partition, this.#newBalancer);
    const isLoaded = balancer.atLeader >= SPREAD_FROM.gets || balancer.leaderQueueMs >= SPREAD_FROM.queueMs;
    return balancer.send(isLoaded ? this.#followersOf(partition) : [], (to) => sendTo(attempt, to));
  }

  /** The write must have an idempotency key, because both a follower and the leader may get it. */
  write(attempt: Attempt): Promise<Served> | undefined {
    const partition = this.#routes.partitionOf(attempt.key);
    if (!this.#spreadsWrites || !this.#isSmallWrite(attempt, partition)) return undefined;
    const balancer = this.#writes.getOrInsertComputed(partition, this.#newBalancer);
    let atFollower: { failure?: RpcError } | undefined;
    const send = (to: Endpoint | undefined): Promise<Served> => {
      if (atFollower !== undefined)
        attempt.onRepeat(
          atFollower.failure ?? clientErrors.requestAborted(Code.deadlineExceeded, 'Deadline exceeded', true),
        );
      if (to === undefined) return sendTo(attempt);
      atFollower = {};
      return sendTo(attempt, to).catch((failure: RpcError) => {
        atFollower = { failure };
        throw failure;
      });
    };
    const followers = balancer.atLeader >= SPREAD_FROM.writes ? this.#followersOf(partition) : [];
    return balancer.send(followers, send, (to) => this.#probe(attempt, to));
  }

  /** A linearizable read waits for the follower's log as a write does. A duplicate would make a refusal uncertain. */
  #probe({ key, send }: Attempt, to: Endpoint): Promise<unknown> {
    const { path, request } = KVService.range;
    return send(to, path, request.encode({ key, countOnly: true })).catch((error: RpcError) => {
      if (error.code === Code.permissionDenied) this.#spreadsWrites = false;
      throw error;
    });
  }

  #isSmallWrite({ path, request, body }: Attempt, partition: number): boolean {
    if (body.length > WRITE_BYTES_MAX) return false;
    if (path !== KVService.txn.path) return isOneKey(request as Span);
    const { compare = [], success = [], failure = [] } = request as TxnRequestInit;
    const isInside = (span: Span | undefined): boolean =>
      span?.key !== undefined && isOneKey(span) && this.#routes.partitionOf(span.key) === partition;
    return (
      compare.every(isInside) &&
      [...success, ...failure].every((op) =>
        isInside(op.requestPut ?? op.requestDeleteRange ?? op.requestRange ?? op.requestAdd),
      )
    );
  }

  /** A follower that is loaded as the leader of another partition has no time to spare. */
  #followersOf(partition: number): Endpoint[] {
    return this.#routes.followersOf(partition, (led) =>
      [this.#gets, this.#writes].some((all) => (all.get(led)?.atLeader ?? 0) > 0),
    );
  }
}
