// Measures the round-trip time to each endpoint, and selects a near one for requests that any member can serve.
// It measures only while such requests are made, and uses neither periodic timers nor random numbers.

import { ServerService } from '../../../proto/gen/hexkeep.js';
import { Code, type RpcError } from '../../errors.js';
import type { ClientEnvironment } from '../base/environment.js';
import type { Endpoint } from './endpoints.js';

const MEASURE_EVERY_MS = 10_000;
/** The interval for an endpoint whose last probe failed. */
const REMEASURE_MS = 1_000;
const PROBE_TIMEOUT_MS = 1_000;
/** A member that is cut off from its cluster responds quickly. This makes it refuse the probe. */
const PROBE_METADATA = { hasleader: 'true' };
/** The round-trip time is the lowest of this many samples, because a busy process delays single responses. */
const SAMPLES_MAX = 3;
/**
 * An endpoint becomes near within this margin of the lowest round-trip time, and stays near within twice the margin.
 * The margin covers the zones of one region, so that their members share the load.
 */
const MARGIN_MS = 5;
/** How long an endpoint loses its preference after a failed request, even if its probes succeed. */
const DEMOTED_MS = 10_000;

interface Measured {
  readonly endpoint: Endpoint;
  samplesMs: number[];
  isNear: boolean;
  /** When the next probe is due. Infinite while one is in flight. */
  probeAtMs: number;
}

const roundTripMs = ({ samplesMs }: Measured): number => Math.min(...samplesMs);

export class Nearest {
  readonly #environment: ClientEnvironment;
  readonly #all: readonly Measured[];
  /** Resolves when the near endpoints have responded to the first probes. */
  #firstProbes: Promise<void> | undefined;
  #turn = 0;

  constructor(environment: ClientEnvironment, endpoints: readonly Endpoint[]) {
    this.#environment = environment;
    this.#all = endpoints.map((endpoint) => ({
      endpoint,
      samplesMs: [],
      isNear: false,
      probeAtMs: Number.NEGATIVE_INFINITY,
    }));
  }

  /**
   * Returns the near endpoints in turn, or undefined if no endpoint is better than another. Those for which
   * `holdsReplica` is true come first, even if they are far, because the others would forward the request.
   */
  pick(holdsReplica?: (endpoint: Endpoint) => boolean): Endpoint | undefined {
    const healthy = this.#rank();
    const holders = holdsReplica === undefined ? [] : healthy.filter(({ endpoint }) => holdsReplica(endpoint));
    const candidates = holders.length > 0 ? holders : healthy;
    const near = candidates.filter(({ isNear }) => isNear);
    if (candidates.length === 0 || near.length === this.#all.length) return undefined;
    if (near.length > 0) return near[this.#turn++ % near.length]?.endpoint;
    return candidates.reduce((a, b) => (roundTripMs(b) < roundTripMs(a) ? b : a)).endpoint;
  }

  /**
   * Waits for the first measurement, which takes one round trip to the nearest endpoint. Later ones are not waited for,
   * because a probe of a hanging endpoint would delay a failover.
   */
  async measured(): Promise<void> {
    this.#rank();
    await this.#firstProbes;
  }

  /** Whether repeated measurements show that a healthy endpoint is much nearer than `endpoint`. */
  isFar(endpoint: Endpoint): boolean {
    return this.#rank().some((one) => one.endpoint === endpoint && !one.isNear && one.samplesMs.length > 1);
  }

  /** Returns the healthy endpoints that have a measurement, and updates which of them are near. */
  #rank(): Measured[] {
    const nowMs = this.#environment.nowMs();
    const due = this.#all.filter(({ endpoint, probeAtMs }) => nowMs >= probeAtMs && endpoint.connect());
    const probes = due.map((target) => this.#probe(target));
    if (probes.length > 0) this.#firstProbes ??= this.#nearResponses(probes);
    const healthy = this.#all.filter(
      ({ endpoint, samplesMs }) =>
        samplesMs.length > 0 && nowMs - endpoint.failedAtMs >= DEMOTED_MS && endpoint.connect(),
    );
    const lowestMs = Math.min(...healthy.map(roundTripMs));
    for (const one of healthy) one.isNear = roundTripMs(one) <= lowestMs + (one.isNear ? 2 * MARGIN_MS : MARGIN_MS);
    return healthy;
  }

  /** Endpoints that respond later than the margin after the first are not near, so nothing waits for them. */
  async #nearResponses(probes: readonly Promise<void>[]): Promise<void> {
    await Promise.race(probes);
    await new Promise<void>((resolve) => {
      const timer = this.#environment.after(MARGIN_MS, resolve);
      void Promise.all(probes).then(() => {
        timer.cancel();
        resolve();
      });
    });
  }

  /** The member responds to Describe by itself and without a login. etcd's UNIMPLEMENTED is as good a response. */
  #probe(target: Measured): Promise<void> {
    const { path, request } = ServerService.describe;
    const sentAtMs = this.#environment.nowMs();
    target.probeAtMs = Number.POSITIVE_INFINITY;
    return new Promise((resolve) => {
      const done = (error: RpcError | undefined): void => {
        const isMeasured = error === undefined || error.code === Code.unimplemented;
        const sampleMs = this.#environment.nowMs() - sentAtMs;
        target.samplesMs = isMeasured ? [sampleMs, ...target.samplesMs].slice(0, SAMPLES_MAX) : [];
        target.probeAtMs = sentAtMs + (isMeasured ? MEASURE_EVERY_MS : REMEASURE_MS);
        resolve();
      };
      target.endpoint.channel.unary(path, request.encode({}), sentAtMs + PROBE_TIMEOUT_MS, done, PROBE_METADATA);
    });
  }
}
