// Sends the workload's requests to the members of a simulated cluster, without the retries of the client library.

import { KVService, WatchRequest, WatchResponse, WatchService } from '../../../proto/gen/rpc.js';
import { MAX_STALENESS_MS } from '../../../proto/metadata.js';
import type { Channel } from '../../../src/client/base/environment.js';
import type { Client } from '../../../src/client/index.js';
import { Code, errors, RpcError } from '../../../src/errors.js';
import { acknowledgedWritesOf } from '../../../src/kv/acknowledged-writes.js';
import type { Runtime } from '../../../src/runtime/ports.js';
import type { SimCluster } from '../../sim/cluster.js';
import type { Dice } from '../model/profile.js';
import type { Metadata, Request, Response, Target, WatchConnection, WatchListener } from '../model/target.js';
import { isSerializable, operationOf, violations } from '../model/validation.js';
import type { Logins } from './logins.js';
import { callOnce, channelTo } from './plain-calls.js';
import type { Scenario } from './scenario.js';
import { CALLER_TRACE } from './tracer.js';

const CALL_MS = 4_000;
const TRANSIENT: readonly Code[] = [Code.unavailable, Code.deadlineExceeded, Code.resourceExhausted];

export const isTransient = (error: unknown): boolean => error instanceof RpcError && TRANSIENT.includes(error.code);

export class ClusterTarget implements Target {
  readonly isOnePartition: boolean;
  readonly #cluster: SimCluster;
  readonly #scenario: Scenario;
  readonly #dice: Dice;
  readonly #runtime: Runtime;
  readonly #logins: Logins;
  readonly #library: Client | undefined;
  readonly #channels = new Map<string, Channel>();

  constructor(cluster: SimCluster, scenario: Scenario, dice: Dice, logins: Logins) {
    this.#logins = logins;
    this.isOnePartition = scenario.plan.partitions === 1;
    this.#cluster = cluster;
    this.#scenario = scenario;
    this.#dice = dice;
    this.#runtime = cluster.machine('callers').runtime();
    if (scenario.routesReads) this.#library = cluster.client('callers', { routing: true, pipelining: true });
  }

  /** Prefers a member that is connected. */
  #anyChannel(): Channel {
    const all = this.#cluster.names.map((name) =>
      this.#channels.getOrInsertComputed(name, () => channelTo(this.#runtime, name)),
    );
    const connected = all.filter((channel) => channel.connect());
    return this.#dice.pick(connected.length > 0 ? connected : all);
  }

  call(one: Request, metadata: Metadata): Promise<Response> {
    // The library rejects an invalid request itself, with an error that the model does not know.
    if (this.#library && one.method === 'range' && violations(operationOf(one)).length === 0 && this.#dice.chance(0.7))
      return this.#library.call(KVService.range, one.request, 'read');
    const permitted = (): Promise<Response> => this.#send(one, { ...metadata, ...this.#logins.for(one) });
    const restricted = this.#logins.restrictedFor(one);
    if (restricted === undefined) return permitted();
    // A denied request must have no effect, so the model sees both attempts as one request.
    return this.#send(one, restricted).catch((error: unknown) =>
      errors.permissionDenied.is(error) ? permitted() : Promise.reject(error),
    );
  }

  #send(one: Request, metadata: Metadata): Promise<Response> {
    const isBounded = isSerializable(one) && this.#dice.chance(0.3);
    const sent = {
      ...metadata,
      ...(this.#scenario.isTraced && this.#dice.chance(0.5) && CALLER_TRACE),
      ...(isBounded && { [MAX_STALENESS_MS]: `${this.#dice.scale(0, 1_000)}` }),
    };
    return callOnce(this.#runtime, this.#anyChannel(), one, CALL_MS, sent);
  }

  tolerates(error: unknown): boolean {
    if (!(error instanceof RpcError)) return false;
    // A compaction has overtaken the reads of a write, or the channel is still connecting.
    if (error.code === Code.alreadyExists || error.message === 'No connection established') return true;
    return !this.#scenario.isUndisturbed && isTransient(error);
  }

  lacksSequencer({ header }: Response): boolean {
    return this.#cluster.names.some((name) => {
      const services = this.#cluster.node(name)?.services;
      return services?.revisions?.hasSequencer === false && services.memberId === header?.memberId;
    });
  }

  owesOwnWrites(): (response: Response) => boolean {
    if (this.#scenario.isUndisturbed) return () => true;
    const members = this.#cluster.names.flatMap((name) => {
      const services = this.#cluster.node(name)?.services;
      if (services === undefined) return [];
      const writes = acknowledgedWritesOf(services);
      return [{ id: services.memberId, writes, incompleteBefore: writes.incompleteReads }];
    });
    return ({ header }) =>
      members.some(
        ({ id, writes, incompleteBefore }) => id === header?.memberId && writes.incompleteReads === incompleteBefore,
      );
  }

  watch(listener: WatchListener): WatchConnection {
    const stream = this.#anyChannel().stream(
      WatchService.watch.path,
      this.#dice.chance(0.5),
      {
        onMessage: (bytes): void => void (listener.response(WatchResponse.decode(bytes)) || stream.pause()),
        onEnd: () => listener.ended(),
      },
      this.#logins.root,
    );
    return {
      send: (request) => stream.send(WatchRequest.encode(request)),
      resume: stream.resume,
      close: stream.cancel,
    };
  }

  close(): void {
    for (const channel of this.#channels.values()) channel.close();
  }
}
