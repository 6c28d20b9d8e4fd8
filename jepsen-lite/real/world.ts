// The `World` implementation for runs against real processes.

import { type Connection, EndpointsConnection } from '../../src/client/connection/connection.js';
import { Client, type ConnectionOptions } from '../../src/client/index.js';
import { Recorder } from '../history/recorder.js';
import type { HistoryEvent } from '../history/types.js';
import type { FaultKind } from '../nemesis/types.js';
import type { SimRandom } from '../runtime/random.js';
import type { World } from '../workloads/types.js';
import type { Target } from './target.js';
import { sleep } from './wait.js';

const CLIENT_CALL_MS = 4_000;

export class Clients {
  readonly #target: Target;
  readonly #clients: Pick<Client, 'close'>[] = [];
  readonly #machines = new Set<string>();
  #isClosed = false;
  #responses = 0;

  constructor(target: Target) {
    this.#target = target;
  }

  get machines(): readonly string[] {
    return [...this.#machines];
  }

  /** The number of successful unary requests so far, including those that no history records. */
  get responses(): number {
    return this.#responses;
  }

  client(machine: string, options: Partial<ConnectionOptions> = {}): Client {
    return this.#open(Client, machine, options);
  }

  connection(machine: string, options: Partial<ConnectionOptions> = {}): Connection {
    return this.#open(EndpointsConnection, machine, options);
  }

  #open<T extends Pick<Client, 'close'>>(
    Kind: new (options: ConnectionOptions) => T,
    machine: string,
    options: Partial<ConnectionOptions>,
  ): T {
    if (this.#isClosed) throw new Error('the cluster has been closed');
    this.#machines.add(machine);
    const client = new Kind({
      callTimeoutMs: CLIENT_CALL_MS,
      // No retries, so that checkers also see writes with unknown outcomes.
      retryWrites: false,
      onAttempt: () => (error) => {
        if (error === undefined) this.#responses++;
      },
      ...this.#target.access(machine),
      ...options,
    });
    this.#clients.push(client);
    return client;
  }

  close(): void {
    this.#isClosed = true;
    for (const client of this.#clients.splice(0)) client.close();
  }
}

interface WorldOptions {
  readonly clients: Clients;
  readonly workload: string;
  readonly partitions: number;
  readonly random: SimRandom;
  readonly faults: ReadonlySet<FaultKind>;
  readonly nowMs: () => number;
  readonly onEvent: (event: HistoryEvent) => void;
}

/** The world of one workload, with its own client machines and random generator. */
export function realWorld(options: WorldOptions): World {
  const { clients, workload, partitions, random, faults, nowMs, onEvent } = options;
  return {
    random,
    nowMs,
    sleep,
    recorder: new Recorder(() => Math.round(nowMs() * 1e6), onEvent),
    client: (machine, connection) => clients.client(`${workload}-${machine}`, connection),
    connection: (machine, connection) => clients.connection(`${workload}-${machine}`, connection),
    partitions,
    faults,
    // Clients run in this process, so no fault freezes their machines.
    machineSleep: (_machine, ms) => sleep(ms),
  };
}
