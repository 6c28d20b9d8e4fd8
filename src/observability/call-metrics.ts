// Counters of the gRPC server, named as in Go's gRPC interceptors because etcd's dashboards use those names.

import { CODE_NAMES, Code } from '../errors.js';
import { limits } from '../limits.js';
import type { CallObserver, ConnectionCounts, RpcMethod } from '../rpc/handlers.js';
import type { MemoryBudget } from '../rpc/memory-budget.js';
import { METHODS } from '../server/method-info.js';
import { HIDDEN_NAME } from '../server/quotas/visibility.js';
import type { MessageObserver } from '../server/request-observer.js';
import { BUCKETS, Distribution } from './metrics/distribution.js';
import type { MethodFigures } from './metrics/figures.js';
import type { Series, Sources } from './sources.js';

const TYPE_NAMES = { unary: 'unary', serverStream: 'server_stream', bidi: 'bidi_stream' } as const;

type CountedMethod = Pick<RpcMethod, 'kind' | 'path'>;

const METHOD_LABELS = ['grpc_type', 'grpc_service', 'grpc_method'] as const;

// Prometheus cannot see the increase of a series that first appears with a value above zero, and etcd's dashboard
// subtracts series that must exist. So the common methods, and the codes that etcd's alerts count, start at zero.
const COMMON_METHODS = [...METHODS.values()].filter(({ metrics }) => metrics !== 'rare') as CountedMethod[];
const COMMON_CODES: ReadonlySet<number> = new Set([
  Code.ok,
  Code.unknown,
  Code.deadlineExceeded,
  Code.resourceExhausted,
  Code.failedPrecondition,
  Code.internal,
  Code.unavailable,
  Code.dataLoss,
]);

/** The values of `client_api_version`. Any other is counted as unknown, so that clients cannot create series. */
const CLIENT_VERSIONS = Array.from({ length: 12 }, (_, i) => `3.${4 + i}`);

/** The latency with etcd's buckets, of failed and of successful calls. */
class Outcomes {
  readonly #type: string;
  readonly #latencies = [new Distribution(BUCKETS.disk), new Distribution(BUCKETS.disk)] as const;

  constructor(type: string) {
    this.#type = type;
  }

  observe(code: number, durationMs: number): void {
    this.#latencies[code === Code.ok ? 1 : 0].observeMs(durationMs);
  }

  *series(): Generator<Series> {
    for (const [i, latency] of this.#latencies.entries())
      if (latency.count > 0) yield [[this.#type, String(i === 1)], latency];
  }
}

class Counts implements MethodFigures {
  readonly labels: readonly string[];
  readonly isUnary: boolean;
  /** Whether `timed` is called for the method. */
  readonly isTimed: boolean;
  started = 0;
  readonly finished = new Float64Array(CODE_NAMES.length);
  readonly latency = new Distribution(BUCKETS.request);
  /** Only common methods have them. */
  readonly outcomes: Outcomes | undefined;
  largeBytes = 0;
  readonly streamed = { received: 0, sent: 0 };
  readonly #hasOneRequest: boolean;

  constructor({ kind, path }: CountedMethod) {
    const [, service = '', name = ''] = path.split('/');
    this.labels = [TYPE_NAMES[kind], service, name];
    this.isUnary = kind === 'unary';
    this.#hasOneRequest = kind !== 'bidi';
    this.isTimed = this.isUnary || METHODS.get(path)?.isFiniteStream === true;
    const isCommon = (METHODS.get(path)?.metrics ?? 'rare') !== 'rare';
    this.outcomes = isCommon ? new Outcomes(name) : undefined;
  }

  get messagesReceived(): number {
    return this.#hasOneRequest ? this.started : this.streamed.received;
  }

  /** As in etcd, the error of a unary call counts as its response. */
  get messagesSent(): number {
    return this.isUnary ? this.finished.reduce((sum, count) => sum + count, 0) : this.streamed.sent;
  }

  *byCode(): Generator<Series> {
    for (const [code, count] of this.finished.entries())
      if (count > 0 || COMMON_CODES.has(code)) yield [[...this.labels, CODE_NAMES[code] as string], count];
  }
}

/** Counts RPCs in plain fields, which are read on each scrape. */
export class CallMetrics implements CallObserver, MessageObserver {
  readonly #counts = new Map(COMMON_METHODS.map((method) => [method.path, new Counts(method)]));
  readonly #byClientVersion = new Map([...CLIENT_VERSIONS, 'unknown'].map((name) => [name, { unary: 0, stream: 0 }]));
  readonly #readOnlyTxns = new Outcomes('ReadonlyTxn');
  readonly #sources: Sources;
  readonly #hidesLimitNames: () => boolean;
  #receivedBytes = 0;
  #sentBytes = 0;

  constructor(sources: Sources, hidesLimitNames: () => boolean = () => false) {
    this.#hidesLimitNames = hidesLimitNames;
    this.#sources = sources;
    const all = (): Counts[] => [...this.#counts.values()];
    const unary = (): Counts[] => all().filter(({ isUnary }) => isUnary);
    const labels = METHOD_LABELS;
    sources.add({ name: 'grpc_server_started_total', help: 'RPCs started.', type: 'counter', labels }, () =>
      all().map((counts) => [counts.labels, counts.started]),
    );
    sources.add(
      { name: 'grpc_server_msg_received_total', help: 'Request messages of RPCs.', type: 'counter', labels },
      () => all().map((counts) => [counts.labels, counts.messagesReceived]),
    );
    sources.add(
      {
        name: 'grpc_server_msg_sent_total',
        help: 'Response messages of RPCs, and errors of unary ones.',
        type: 'counter',
        labels,
      },
      () => all().map((counts) => [counts.labels, counts.messagesSent]),
    );
    sources.add(
      {
        name: 'grpc_server_handled_total',
        help: 'RPCs completed, whether they succeeded or failed.',
        type: 'counter',
        labels: [...labels, 'grpc_code'],
      },
      () => all().flatMap((counts) => [...counts.byCode()]),
    );
    sources.add(
      {
        name: 'grpc_server_handling_seconds',
        help: 'Time from the arrival of a unary request until its response is sent.',
        type: 'histogram',
        labels,
        buckets: BUCKETS.request,
      },
      () => unary().map((counts) => [counts.labels, counts.latency]),
    );
    sources.add(
      {
        name: 'etcd_server_request_duration_seconds',
        help: 'Duration of reads, writes, lease grants and revocations. A transaction that only reads has the type ReadonlyTxn.',
        type: 'histogram',
        labels: ['type', 'success'],
        buckets: BUCKETS.disk,
      },
      () => [...all().flatMap(({ outcomes }) => [...(outcomes?.series() ?? [])]), ...this.#readOnlyTxns.series()],
    );
    sources.add(
      {
        name: 'etcd_server_client_requests_total',
        help: "Unary requests and streams, by the release of etcd's Go client that sent them.",
        type: 'counter',
        labels: ['type', 'client_api_version'],
      },
      () =>
        [...this.#byClientVersion].flatMap(([version, counts]) =>
          Object.entries(counts).flatMap(([type, count]): Series[] => (count > 0 ? [[[type, version], count]] : [])),
        ),
    );
    sources.add(
      {
        name: 'hexkeep_large_response_bytes_total',
        help: 'Bytes sent in unary responses and range streams of 1 MiB or more.',
        type: 'counter',
        labels,
      },
      () => all().flatMap(({ labels, isTimed, largeBytes }): Series[] => (isTimed ? [[labels, largeBytes]] : [])),
    );
    sources.counter(
      'etcd_network_client_grpc_received_bytes_total',
      'The total number of bytes received by grpc clients.',
      () => this.#receivedBytes,
    );
    sources.counter(
      'etcd_network_client_grpc_sent_bytes_total',
      'The total number of bytes sent to grpc clients.',
      () => this.#sentBytes,
    );
  }

  get figures(): ReadonlyMap<string, MethodFigures> {
    return this.#counts;
  }

  connections(counts: ConnectionCounts): void {
    const sources = this.#sources;
    sources.gauge('hexkeep_client_connections', 'Open client connections, of any protocol.', () => counts.open);
    sources.gauge(
      'hexkeep_client_connections_max',
      'Maximum number of client connections. Further connections are refused.',
      () => counts.max,
    );
    sources.counter(
      'hexkeep_client_connections_refused_total',
      'Client connections refused because the connection limit was reached.',
      () => counts.refused,
    );
    sources.counter(
      'hexkeep_client_certificates_refused_total',
      'Connections refused because the client certificate was missing or not accepted.',
      () => counts.untrusted,
    );
  }

  memory(budget: Pick<MemoryBudget, 'bytes' | 'bytesMax' | 'refused' | 'delayed'>): void {
    const sources = this.#sources;
    sources.gauge('hexkeep_memory_budget_bytes', 'Memory that may be held for clients.', () => budget.bytesMax);
    sources.gauge('hexkeep_memory_budget_used_bytes', 'Memory that is held for clients.', () => budget.bytes);
    sources.counter(
      'hexkeep_memory_budget_refused_total',
      'Requests that were refused for lack of memory.',
      () => budget.refused,
    );
    sources.counter(
      'hexkeep_memory_budget_waits_total',
      'Times that a request waited for memory.',
      () => budget.delayed,
    );
  }

  limits(refused: ReadonlyMap<string, number>): void {
    this.#sources.counters('hexkeep_limited_requests_total', 'Requests rejected by a limit.', 'limit', () =>
      this.#hidesLimitNames() ? [[HIDDEN_NAME, [...refused.values()].reduce((a, b) => a + b, 0)]] : refused,
    );
  }

  started(method: RpcMethod): void {
    this.#countsOf(method).started++;
  }

  finished(method: RpcMethod, code: number): void {
    (this.#countsOf(method).finished[code] as number)++;
  }

  timed(method: RpcMethod, durationMs: number, responseBytes = 0, code: number = Code.ok, isReadOnlyTxn = false): void {
    const counts = this.#countsOf(method);
    counts.latency.observeMs(durationMs);
    (isReadOnlyTxn ? this.#readOnlyTxns : counts.outcomes)?.observe(code, durationMs);
    if (responseBytes >= limits.largeResponseBytes) counts.largeBytes += responseBytes;
  }

  requested(type: 'unary' | 'stream', version = 'unknown'): void {
    const counts = this.#byClientVersion.get(version) ?? this.#byClientVersion.get('unknown');
    if (counts !== undefined) counts[type]++;
  }

  streamed(method: CountedMethod, direction: 'received' | 'sent'): void {
    this.#countsOf(method).streamed[direction]++;
  }

  #countsOf(method: CountedMethod): Counts {
    let counts = this.#counts.get(method.path);
    if (counts === undefined) {
      counts = new Counts(method);
      this.#counts.set(method.path, counts);
    }
    return counts;
  }

  received(bytes: number): void {
    this.#receivedBytes += bytes;
  }

  sent(bytes: number): void {
    this.#sentBytes += bytes;
  }
}
