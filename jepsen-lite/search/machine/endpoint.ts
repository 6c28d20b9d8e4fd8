// Serves the API from one replica with the server's own read and write paths, lessor and watch hub, but without a
// transport or a request chain.

import { KVService, WatchResponse } from '../../../proto/gen/rpc.js';
import { errors } from '../../../src/errors.js';
import { compact } from '../../../src/kv/compaction.js';
import { startIdempotencyExpiry } from '../../../src/kv/idempotency-retention.js';
import type { NodeServices } from '../../../src/kv/node-services.js';
import { Reads } from '../../../src/kv/reads.js';
import { ResponseEncoder } from '../../../src/kv/responses.js';
import { Writes } from '../../../src/kv/writes.js';
import { createLessor } from '../../../src/lease/lessor.js';
import { Jobs } from '../../../src/multiraft/jobs.js';
import { largeResultBytesMax } from '../../../src/mvcc/read/large-result.js';
import { createRouter, Rerouting } from '../../../src/placement/routing/router.js';
import { ClusterSpace } from '../../../src/placement/space/cluster-space.js';
import { type CallContext, LongMessage } from '../../../src/rpc/handlers.js';
import type { Logger, Runtime } from '../../../src/runtime/ports.js';
import { createWatchHub } from '../../../src/watch/hub.js';
import { IDLE_NODE } from '../../sim/idle-parts.js';
import {
  isKv,
  type KvMethod,
  type Metadata,
  type Method,
  type Request,
  type Response,
  type WatchConnection,
  type WatchListener,
} from '../model/target.js';
import { TXN_OPS_MAX } from '../model/validation.js';
import type { Host } from './host.js';
import type { LogGroup, ReplicaParts } from './log-group.js';

export class Endpoint {
  readonly services: NodeServices;
  readonly #host: Host;
  /** See WatchConnection. */
  readonly #revisionBytesMax: number;
  readonly #responses: ResponseEncoder;
  readonly #reads: Reads;
  readonly #writes: Writes;
  /** One function for each open request and stream, which fails it. */
  readonly #open = new Set<(error: Error) => void>();

  constructor({ self, host, dice, failed }: ReplicaParts, group: LogGroup, runtime: Runtime) {
    const router = createRouter([group]);
    const jobs = new Jobs(group, runtime, failed);
    // The revisions here are small, so watches often get very little memory. The leader's must see all events.
    const heapBytes = !group.leadership.isLeader && dice.chance(0.7) ? dice.scale(4_000, 100_000) : 2 ** 30;
    const memory = { heapBytes, totalBytes: heapBytes };
    this.#revisionBytesMax = largeResultBytesMax(memory);
    // The model checks whether a watch had to be cancelled for lack of memory.
    const warn: Logger['warn'] = (fields, message) =>
      void ('cancelled' in fields || runtime.logger.warn(fields, message));
    // The read and write paths of one partition use nothing else.
    this.services = {
      clusterId: 1n,
      memberId: self,
      config: { maxTxnOps: TXN_OPS_MAX, maxRequestBytes: 1_572_864 },
      auth: { enabled: false },
      runtime,
      router,
      jobs,
      space: new ClusterSpace({ router, self, runtime, disks: IDLE_NODE.disks }),
      ...(IDLE_NODE as Pick<NodeServices, keyof typeof IDLE_NODE>),
      rerouting: new Rerouting(router, runtime) as NodeServices['rerouting'],
      lessor: createLessor({ router, runtime, jobs, minTtlSeconds: 1 }),
      watch: createWatchHub({
        router,
        runtime: { ...runtime, memory, logger: { ...runtime.logger, warn } },
        progressIntervalMs: dice.scale(100, 10_000),
      }),
    } as NodeServices;
    startIdempotencyExpiry(router, runtime.clock, jobs);
    this.#host = host;
    this.#responses = new ResponseEncoder(this.services);
    this.#reads = new Reads(this.services, this.#responses);
    this.#writes = new Writes(this.services, this.#responses, this.#reads);
  }

  call(request: Request, metadata: Metadata): Promise<Response> {
    return new Promise((resolve, reject) => {
      this.#open.add(reject);
      this.#host.post(() => {
        if (!this.#open.has(reject)) return;
        const served = isKv(request) ? this.#serveKv(request, metadata) : this.#serveOther(request);
        const checkTerm = this.#host.disk.reportedTerms.begin(request.method);
        const respond = (response: Response): void => {
          const anomaly = checkTerm(response.header);
          if (anomaly !== undefined) throw new Error(anomaly);
          resolve(response);
        };
        served.then(respond, reject).then(() => this.#open.delete(reject));
      });
    });
  }

  /** Both messages pass through their encoding, so that the store and the model share no memory. */
  async #serveKv({ method, request }: Request<KvMethod>, metadata: Metadata): Promise<Response> {
    const codecs = KVService[method];
    const raw = codecs.request.encode(request);
    const context: CallContext = {
      raw,
      metadata: new Map(Object.entries(metadata)),
      peer: '',
      commonName: undefined,
      deadlineMs: undefined,
      onCancel: () => {},
    };
    const handle = method === 'range' ? this.#reads.range : this.#writes[method];
    const encoded = await handle(codecs.request.decode(raw) as never, context);
    return codecs.response.decode(encoded instanceof LongMessage ? Buffer.concat(encoded.pieces) : encoded);
  }

  async #serveOther({ method, request }: Request<Exclude<Method, KvMethod>>): Promise<Response> {
    const { lessor } = this.services;
    const header = this.#responses.headerNow();
    switch (method) {
      case 'compact': {
        const compacted = await compact(this.services, request.revision);
        if (request.physical) await compacted.physical();
        return { header };
      }
      case 'leaseGrant': {
        const { id, ttlSeconds } = await lessor.grant(request.ID, request.TTL);
        return { header, ID: id, TTL: ttlSeconds };
      }
      case 'leaseRevoke':
        return { header: { ...header, ...(await lessor.revoke(request.ID)) } };
      case 'leaseKeepAlive':
        return { header, ID: request.ID, TTL: await lessor.keepAlive(request.ID) };
      case 'leaseTimeToLive': {
        const { ttlSeconds, grantedTtlSeconds, keys } = await lessor.timeToLive(request.ID, request.keys);
        return { header, ID: request.ID, TTL: ttlSeconds, grantedTTL: grantedTtlSeconds, keys: [...keys] };
      }
      case 'leaseLeases':
        return { header, leases: (await lessor.list()).map((ID) => ({ ID })) };
    }
  }

  watch(listener: WatchListener): WatchConnection {
    const close = (): void => {
      this.#open.delete(fail);
      stream.close();
    };
    const fail = (error: Error): void => {
      close();
      listener.ended(error);
    };
    const stream = this.services.watch.open({
      client: { peer: '', user: () => undefined },
      send: (response) => listener.response(WatchResponse.decode(WatchResponse.encode(response))),
      fail,
    });
    this.#open.add(fail);
    return {
      revisionBytesMax: this.#revisionBytesMax,
      send: (request) => this.#host.post(() => stream.request(request)),
      resume: () => this.#host.post(() => stream.drained()),
      close: () => this.#host.post(close),
    };
  }

  close(): void {
    const error = errors.timeout();
    for (const fail of this.#open) fail(error);
    this.#open.clear();
    this.services.watch.close();
    this.services.lessor.close();
  }
}
