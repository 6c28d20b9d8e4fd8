// Compares the probes of every running member with the role of its cluster (docs/reference/operations.md).

import type { NodeServices } from '../../../src/kv/node-services.js';
import type { HttpRequest, HttpRoutes } from '../../../src/rpc/handlers.js';
import { Health, type Outage } from '../../../src/server/health.js';
import { createHttpRoutes } from '../../../src/server/http.js';
import { isLoading, Serving } from '../../../src/server/serving.js';
import type { Scene } from '../library/scene.js';
import type { Pair } from './pair.js';
import type { Site } from './site.js';

/** A large cluster may be out of space, and a member may just have started. Neither depends on the role. */
const RESTART = '/readyz?for=restart&exclude=warm';
const PROBES = ['/livez', RESTART, '/readyz', '/readyz?for=clients', '/health?exclude=NOSPACE'] as const;

/** Whether each of PROBES passes. Undefined allows both. */
const EXPECTED = {
  serving: [true, true, true, true, true],
  detached: [true, true, true, false, true],
  'restored in another place': [true, true, true, false, true],
  loading: [true, true, false, false, false],
  'a standby that has never served': [true, true, true, false, true],
  'a former primary': [true, true, true, false, false],
  'a standby with earlier data': [true, true, true, false, undefined],
} as const;

type Role = keyof typeof EXPECTED;

/** Time for every member to apply a change of the role. */
const APPLY_MS = 3_000;
const POLL_MS = 100;
const NO_METRICS = { contentType: '', text: async () => '', healthChecked: () => {} };

/** Sends no message, so that it draws nothing from the random stream on which the seeds of planted bugs depend. */
class HealthWithoutRounds extends Health {
  override async outage(): Promise<Outage | undefined> {
    return undefined;
  }
}

function roleOf(site: Site, pair: Pair | undefined): Role {
  if (site.isRestoredElsewhere) return 'restored in another place';
  if (pair === undefined || site === pair.active) return 'serving';
  if (site.isLoading) return 'loading';
  // Nothing tells a second serving cluster that the operator wants the other one.
  if (site.isWritable && pair.otherIs !== 'following') return site.isDetached ? 'detached' : 'serving';
  const hasServed = pair.hasServed.get(site);
  if (hasServed === undefined) return 'a standby with earlier data';
  return hasServed ? 'a former primary' : 'a standby that has never served';
}

async function passes(routes: HttpRoutes, probe: string): Promise<boolean> {
  const { pathname: path, searchParams: query } = new URL(probe, 'http://member');
  const response = await routes.get(path)?.({ method: 'GET', path, query } as HttpRequest);
  return response?.status === 200;
}

export class Probes {
  readonly #scene: Scene;
  readonly #cluster: Site;
  readonly #routes = new WeakMap<NodeServices, HttpRoutes>();
  readonly #Health: typeof Health;

  /** With `hasRounds`, the probes also run their quorum rounds. Use that only after the last random choice. */
  constructor(scene: Scene, cluster: Site, { hasRounds = false } = {}) {
    this.#scene = scene;
    this.#cluster = cluster;
    this.#Health = hasRounds ? Health : HealthWithoutRounds;
  }

  async after(step: string, pair: Pair | undefined): Promise<void> {
    const scene = this.#scene;
    pair?.hasServed.set(pair.active, true);
    for (const site of pair === undefined ? [this.#cluster] : [pair.active, pair.other]) {
      const endMs = scene.nowMs + APPLY_MS;
      let wrong = await this.#wrongProbe(site, pair);
      for (; wrong !== undefined && scene.nowMs < endMs; wrong = await this.#wrongProbe(site, pair))
        await scene.sleep(POLL_MS);
      if (wrong !== undefined) scene.report(`after ${step}, ${wrong}`);
    }
  }

  async #wrongProbe(site: Site, pair: Pair | undefined): Promise<string | undefined> {
    const role = roleOf(site, pair);
    for (const name of site.names) {
      const services = site.isReady(name) ? site.node(name)?.services : undefined;
      if (services === undefined) continue;
      const results = await Promise.all(PROBES.map((probe) => passes(this.#routesOf(services), probe)));
      const i = EXPECTED[role].findIndex((expected, at) => expected !== undefined && expected !== results[at]);
      if (i >= 0) return `${PROBES[i]} ${results[i] ? 'passes' : 'fails'} at ${name}, whose cluster is ${role}`;
    }
    return undefined;
  }

  #routesOf(services: NodeServices): HttpRoutes {
    const known = this.#routes.get(services);
    if (known !== undefined) return known;
    const serving = new Serving(services, new this.#Health(services));
    const routes = createHttpRoutes({ services, serving, interceptor: { http: (_, route) => route } }, NO_METRICS);
    this.#routes.set(services, routes);
    // Few steps end during a load, so this probe is also checked when one begins.
    services.router.system.store.standby.onChange(() => {
      if (!isLoading(services)) return;
      const problem = `${RESTART} fails at ${services.config.name}, whose cluster has begun to load`;
      void passes(routes, RESTART).then((isPassed) => this.#scene.expect(isPassed, problem));
    });
    return routes;
  }
}
