// A client of each member that behaves like etcd's Go client without its retries. It writes, reads, renews a lease and
// keeps a watch open. The availability check sees its failures like those of any other client.

import { AuthService } from '../../../proto/gen/auth.js';
import { LeaseService, WatchRequest, WatchResponse, WatchService } from '../../../proto/gen/rpc.js';
import type { Channel } from '../../../src/client/base/environment.js';
import { errors } from '../../../src/errors.js';
import type { Link, Runtime } from '../../../src/runtime/ports.js';
import { callOnce, channelTo } from '../../search/cluster/plain-calls.js';
import type { Metadata, Method } from '../../search/model/target.js';
import type { ClusterAvailability } from './cluster-availability.js';

const MACHINE = 'prober';
const CALL_MS = 4_000;
/** The Go client sends no pings by default, so its connection outlasts a pause of the member. */
const SILENCE_MS = 600_000;
const TTL_SECONDS = 3_600;
/** Enough to reach most partitions. */
const KEYS = 8;
const WATCHED = { key: Buffer.from('probe-'), rangeEnd: Buffer.from('probe.') };

export class Probe {
  readonly member: string;
  /** The revisions of the last acknowledged write and of the last event. */
  writtenRevision = 0;
  watchedRevision = 0;
  readonly #check: ClusterAvailability;
  readonly #runtime: Runtime;
  readonly #channel: Channel;
  readonly #login: Metadata;
  readonly #lease: bigint;
  #isWatching = false;
  #rounds = 0;
  #firstRevision = 0;

  static async ofEachMember(check: ClusterAvailability): Promise<Probe[]> {
    const { cluster } = check;
    const client = cluster.client(MACHINE, { retryWrites: true, callTimeoutMs: 30_000 });
    const { username: name, password = '' } = cluster.credentials ?? {};
    const { token } = name === undefined ? {} : await client.call(AuthService.authenticate, { name, password }, 'read');
    const { ID } = await client.call(LeaseService.leaseGrant, { TTL: TTL_SECONDS }, 'read');
    client.close();
    return cluster.names.map((member) => new Probe(check, member, token === undefined ? {} : { token }, ID));
  }

  private constructor(check: ClusterAvailability, member: string, login: Metadata, lease: bigint) {
    const runtime = check.cluster.machine(MACHINE).runtime();
    const dial = (address: string): Link => {
      const link = runtime.network.dial(address);
      link.setSilenceTimeout?.(SILENCE_MS);
      return link;
    };
    this.member = member;
    this.#check = check;
    this.#runtime = runtime;
    this.#login = login;
    this.#lease = lease;
    this.#channel = channelTo({ ...runtime, network: { ...runtime.network, dial } }, member);
    this.#channel.connect();
  }

  /** Sends one request of each kind, and resolves to their errors. */
  async send(): Promise<string[]> {
    if (!this.#channel.connect()) return ['no connection'];
    if (!this.#isWatching) this.#watch();
    const key = Buffer.from(`probe-${this.#rounds++ % KEYS}`);
    const [put, ...others] = await Promise.allSettled([
      this.#call('put', { key }),
      this.#call('range', WATCHED),
      // A read of history needs the disk.
      this.#call('range', { ...WATCHED, revision: this.#firstRevision }),
      this.#renew(),
    ]);
    if (put.status === 'fulfilled') this.writtenRevision = put.value;
    this.#firstRevision ||= this.writtenRevision;
    return [put, ...others].flatMap((one) => (one.status === 'rejected' ? [`${one.reason}`] : []));
  }

  close(): void {
    this.#channel.close();
  }

  /** Resolves to the revision of the response. */
  async #call(method: Method, request: object): Promise<number> {
    const { header } = await callOnce(this.#runtime, this.#channel, { method, request }, CALL_MS, this.#login);
    return header?.revision ?? 0;
  }

  /** To an observer, an unanswered keep-alive looks like an idle stream, so the probe reports it as a request. */
  async #renew(): Promise<void> {
    const { world } = this.#check.cluster;
    const call = {
      path: '/etcdserverpb.Lease/(one renewal)',
      client: MACHINE,
      member: this.member,
      startMs: world.nowMs,
    };
    await this.#call('leaseKeepAlive', { ID: this.#lease }).catch((error: unknown) => {
      if (errors.timeout.is(error)) this.#check.checkCall({ ...call, error: errors.timeout(), endMs: world.nowMs });
      throw error;
    });
  }

  #watch(): void {
    this.#isWatching = true;
    const onMessage = (bytes: Uint8Array): void => {
      const { events, canceled, cancelReason } = WatchResponse.decode(bytes);
      this.watchedRevision = events.at(-1)?.kv?.modRevision ?? this.watchedRevision;
      if (canceled) this.#check.cluster.failures.push(`unavailable: ${this.member} cancels a watch: ${cancelReason}`);
    };
    const onEnd = (): void => {
      this.#isWatching = false;
    };
    const stream = this.#channel.stream(WatchService.watch.path, false, { onMessage, onEnd }, this.#login);
    stream.send(WatchRequest.encode({ createRequest: WATCHED }));
  }
}
