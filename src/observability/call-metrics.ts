// Counters of the gRPC server, named as in Go's gRPC interceptors because etcd's dashboards use those names.

import { Counter } from 'prom-client';
import { CODE_NAMES } from '../errors.js';
import type { CallObserver, ConnectionCounts, RpcMethod } from '../rpc/handlers.js';
import type { MemoryBudget } from '../rpc/memory-budget.js';
import { HIDDEN_NAME } from '../server/limits/visibility.js';
import type { Sources } from './sources.js';

const TYPE_NAMES = { unary: 'unary', serverStream: 'server_stream', bidi: 'bidi_stream' } as const;

interface Counts {
  started: number;
  readonly finished: number[];
}

/** Counts RPCs in plain fields, which are copied into the registry on each scrape. */
export class CallMetrics implements CallObserver {
  readonly #counts = new Map<RpcMethod, Counts>();
  readonly #sources: Sources;
  readonly #hidesLimitNames: () => boolean;
  #receivedBytes = 0;
  #sentBytes = 0;

  constructor(sources: Sources, hidesLimitNames: () => boolean = () => false) {
    this.#hidesLimitNames = hidesLimitNames;
    this.#sources = sources;
    const registers = [sources.registry];
    const labelNames = ['grpc_type', 'grpc_service', 'grpc_method'] as const;
    const each = (fn: (labels: Record<(typeof labelNames)[number], string>, counts: Counts) => void): void => {
      for (const [method, counts] of this.#counts) {
        const [, service = '', name = ''] = method.path.split('/');
        fn({ grpc_type: TYPE_NAMES[method.kind], grpc_service: service, grpc_method: name }, counts);
      }
    };
    new Counter({
      name: 'grpc_server_started_total',
      help: 'Total number of RPCs started on the server.',
      labelNames,
      registers,
      collect() {
        this.reset();
        each((labels, counts) => this.inc(labels, counts.started));
      },
    });
    new Counter({
      name: 'grpc_server_handled_total',
      help: 'Total number of RPCs completed on the server, regardless of success or failure.',
      labelNames: [...labelNames, 'grpc_code'],
      registers,
      collect() {
        this.reset();
        each((labels, counts) => {
          for (const [code, count] of counts.finished.entries()) {
            if (count > 0) this.inc({ ...labels, grpc_code: CODE_NAMES[code] ?? String(code) }, count);
          }
        });
      },
    });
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
    const counts = this.#counts.get(method);
    if (counts !== undefined) counts.started++;
    else this.#counts.set(method, { started: 1, finished: new Array<number>(CODE_NAMES.length).fill(0) });
  }

  finished(method: RpcMethod, code: number): void {
    const counts = this.#counts.get(method);
    if (counts !== undefined) counts.finished[code] = (counts.finished[code] ?? 0) + 1;
  }

  received(bytes: number): void {
    this.#receivedBytes += bytes;
  }

  sent(bytes: number): void {
    this.#sentBytes += bytes;
  }
}
