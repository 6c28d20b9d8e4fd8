import {
  type Client,
  type OwnedResource,
  type OwnershipWorker,
  op,
  type Session,
  when,
} from '../../src/client/index.js';
import { STEADY_MS } from '../../src/client/recipes/ownership/crash-loops.js';
import type { UpcomingResource } from '../../src/client/recipes/ownership/owned.js';
import type { OwnerRouter } from '../../src/client/recipes/ownership/router.js';
import type { Owner } from '../../src/client/recipes/ownership/status.js';
import { ownershipErrors } from '../../src/errors/ownership.js';
import { checkOwnership, type GroupState, problemsOf } from '../checkers/ownership.js';
import { NoEffect, observed, operate, settled, workload } from './operate.js';
import { learnsOfLossesInTime } from './turns.js';
import type { Worker, World } from './types.js';

const WORKERS = 3;
const GROUP = 'owned';
const RESOURCES = ['r0', 'r1', 'r2', 'r3', 'r4', 'r5', 'r6'];
const TTL_SECONDS = 2;
const HANDOVER_MS_MAX = 300;
/** In this fraction of sessions a worker prepares. Some preparations time out. */
const PREPARES = 0.6;
const PREPARE_MS_MAX = 600;
const PREPARE_TIMEOUT_MS = 590;
/** This fraction of writes goes through the router, whose transport loses the second fraction of its requests. */
const [ROUTES, LOSSES] = [0.3, 0.03];
const ROUTE_TIMEOUT_MS = 1_000;
/** A worker writes with the guards of this many of its latest acquisitions, including those that have ended. */
const GUARDS_KEPT = 4;
/** The fractions of steps that leave the group, change the set of resources, act as an operator, and change a load. */
const [LEAVES, CHANGES, OPERATES, LOADS] = [0.02, 0.06, 0.03, 0.1];
/** The last worker's cap. It still allows equal shares, unless another worker is drained. */
const RESOURCES_MAX = 3;
const LOAD_EVERY_MS = 300;
const DELAY_MS_MAX = 1_500;
/** In this fraction of runs, the handlers or preparations of one worker or of all fail for a while. */
const BREAKS = 0.3;
const BROKEN_MS = 2_000;
/** How long the group may take to come to rest after the faults have ended. */
const REST_MS = 15_000;
/** The same after failing handlers, whose worker first waits and then proves itself with one resource. */
const REST_AFTER_FAILURES_MS = 50_000;
const POLL_MS = 500;
const OBSERVING = 20_000;
const NOT_ACQUIRED = ownershipErrors.notAcquired().message;

/** One process of the application, which joins and leaves the group. */
class Participant {
  readonly name: string;
  readonly acquired: OwnedResource[] = [];
  joined: OwnershipWorker | undefined;
  /** Handlers that start before this time fail. */
  brokenUntilMs = Number.NEGATIVE_INFINITY;
  /** The sessions that it has opened with a restart delay. After three ends, the coordinator may see a crash loop. */
  reservingSessions = 0;
  readonly #world: World;
  readonly #client: Client;
  readonly #loads: ReadonlyMap<string, number>;
  readonly #resourcesMax: number;
  #session: Session | undefined;

  /** `loads` has the load of each resource. It is empty in a run that measures none. */
  constructor(world: World, client: Client, index: number, loads: ReadonlyMap<string, number>) {
    this.name = `c${index}`;
    this.#world = world;
    this.#client = client;
    this.#loads = loads;
    this.#resourcesMax = index === WORKERS - 1 ? RESOURCES_MAX : RESOURCES.length;
  }

  reportLoads(): void {
    for (const [id, load] of this.#loads) this.joined?.get(id)?.reportLoad(load);
  }

  async join(): Promise<void> {
    const session = async (): Promise<Session> => {
      this.#session = await this.#client.lease.session(TTL_SECONDS);
      if (timing.restartDelayMs > 0) this.reservingSessions++;
      return this.#session;
    };
    const { random } = this.#world;
    const delay = (): number => random.below(2) * random.below(DELAY_MS_MAX);
    const timing = { restartDelayMs: delay(), joinDelayMs: delay(), loadEveryMs: LOAD_EVERY_MS };
    const [name, resourcesMax] = [this.name, this.#resourcesMax];
    const prepare = (resource: UpcomingResource) => this.#prepare(resource);
    const preparing = random.float() < PREPARES && { prepare, prepareTimeoutMs: PREPARE_TIMEOUT_MS };
    const options = { name, address: `${name}:80`, resourcesMax, ...timing, ...preparing, session, onError: () => {} };
    this.joined ??= await this.#client.ownership.group(GROUP).join(options, (resource) => this.#handle(resource));
  }

  async leave(): Promise<void> {
    // If the revocation fails, the lease expires.
    await this.joined?.leave().catch(() => {});
    this.joined = undefined;
  }

  async #prepare({ id, signal }: UpcomingResource): Promise<void> {
    const [world, session] = [this.#world, this.#session as Session];
    const waste = (why: string): void => observed(world, OBSERVING, 'waste', { resource: id, why });
    if (signal.aborted) waste('began after it was called off');
    signal.addEventListener('abort', () => {
      if (signal.reason.message === NOT_ACQUIRED && session.alive) waste('was discarded after a failed claim');
    });
    if (world.nowMs() < this.brokenUntilMs && world.random.below(2) === 0) throw new Error(`${id} cannot be loaded`);
    await world.machineSleep(this.name, world.random.below(PREPARE_MS_MAX));
  }

  async #handle(resource: OwnedResource): Promise<void> {
    const [world, { signal }] = [this.#world, this.#session as Session];
    const acquisition = { resource: resource.id, token: resource.token, address: `${this.name}:80` };
    const record = (f: string): void => observed(world, OBSERVING, f, acquisition);
    const onLost = (): void => record('lost');
    record('acquire');
    if (this.acquired.push(resource) > GUARDS_KEPT) this.acquired.shift();
    observed(world, OBSERVING, 'count', { owned: this.joined?.owned.length ?? 0, resourcesMax: this.#resourcesMax });
    if (world.nowMs() < this.brokenUntilMs) {
      record('release');
      throw new Error('the handler is broken');
    }
    const load = this.#loads.get(resource.id);
    if (load !== undefined) resource.reportLoad(load);
    if (signal.aborted) onLost();
    signal.addEventListener('abort', onLost);
    if (!resource.signal.aborted) await new Promise((resolve) => resource.signal.addEventListener('abort', resolve));
    await world.machineSleep(this.name, world.random.below(HANDOVER_MS_MAX));
    signal.removeEventListener('abort', onLost);
    record('release');
  }
}

export const ownership = workload(
  'ownership',
  'workers join, prepare, leave, fail and drain while resources and loads change: each has one fenced owner, and the shares become equal',
  WORKERS,
  (world, clients) => {
    const { random } = world;
    const loads = new Map(random.below(2) === 0 ? [] : RESOURCES.map((id) => [id, 1]));
    const all = clients.map((client, i) => new Participant(world, client, i, loads));
    const group = clients[0].ownership.group(GROUP);
    const anyResource = (): string => RESOURCES[random.below(RESOURCES.length)] as string;
    const anyParticipant = (): Participant => all[random.below(WORKERS)] as Participant;
    let mayBreak = random.float() < BREAKS;
    const restMs = mayBreak ? REST_AFTER_FAILURES_MS : REST_MS;
    let router: OwnerRouter;

    const write = (worker: Worker, client: Client, resource: OwnedResource) => {
      const { id, token } = resource;
      return operate(world, worker, 'write', { resource: id, token }, 'write', async () => {
        const put = op.put(`${GROUP}/${id}/data`, String(token));
        const { succeeded, header } = await client.kv.txn().if(resource.guard()).do(put).commit();
        if (!succeeded) throw new NoEffect('stale token');
        return { revision: header?.revision ?? 0 };
      });
    };

    /** Its outcome is not recorded, because the final state lists the resources. */
    const change = (client: Client): Promise<void> => {
      const ids = [anyResource()];
      return client.ownership.group(GROUP)[random.float() < 0.3 ? 'remove' : 'add'](ids);
    };

    /** Drains a worker or reverses that, leaves an owner key without a lease, or breaks a worker's handlers. */
    const interfere = async ({ ownership, kv }: Client): Promise<unknown> => {
      const [kind, participant, key] = [random.below(5), anyParticipant(), `${GROUP}/${anyResource()}/owner`];
      if (kind === 0) return kv.txn().if(when.missing(key)).do(op.put(key, 'nobody')).commit();
      if (!mayBreak) return ownership.group(GROUP)[kind === 1 ? 'drain' : 'undrain'](participant.name);
      mayBreak = false;
      const broken = kind === 1 ? all : [participant];
      for (const one of broken) one.brokenUntilMs = world.nowMs() + BROKEN_MS;
      await Promise.all(broken.map((one) => one.leave()));
      return undefined;
    };

    const setLoad = (id: string, load: number): void => {
      if (loads.has(id)) loads.set(id, load);
      for (const participant of all) participant.reportLoads();
    };

    const lookUp = (resource: string): void => {
      const owner = router.directory.lookup(resource);
      if (owner !== undefined) observed(world, OBSERVING, 'lookup', { resource, ...owner });
    };

    /** Resolves to the acquisition at which a routed request arrives. */
    const ownerFor = (resource: string, losses: number): Promise<OwnedResource> => {
      const deliver = async (owner: Owner): Promise<OwnedResource> => {
        observed(world, OBSERVING, 'lookup', { resource, ...owner });
        await (random.float() < losses ? new Promise(() => {}) : world.sleep(1));
        const owned = all.find(({ name }) => owner.address === `${name}:80`)?.joined?.get(resource);
        if (owned === undefined) throw new Error(`${owner.name} does not own ${resource}`);
        return owned;
      };
      return router.send(resource, deliver, { timeoutMs: ROUTE_TIMEOUT_MS });
    };

    const read = async (): Promise<GroupState> => {
      // Only the worker with the cap may stay drained. This is repeated, because a drain that timed out may come late.
      for (const { name } of all.slice(0, -1)) await group.undrain(name);
      const { resources, drained } = await group.status();
      const keys = await Promise.all(resources.map(({ id }) => group.ownerOf(id)));
      const tokens = resources.map(({ id, owner }, i) => [
        id,
        {
          key: keys[i]?.token ?? null,
          status: owner?.token ?? null,
          directory: router.directory.lookup(id)?.token ?? null,
        },
      ]);
      return {
        owners: Object.fromEntries(resources.map(({ id }, i) => [id, keys[i]?.name ?? null])),
        running: Object.fromEntries(all.map(({ name, joined }) => [name, joined?.owned ?? []])),
        tokens: Object.fromEntries(tokens),
        drained,
      };
    };

    return {
      async prepare() {
        await settled(world, () => group.add(RESOURCES));
        router = await settled(world, () => group.router({ onError: () => {} }));
      },
      async step(worker, client) {
        const participant = all[worker.number] as Participant;
        if (participant.joined === undefined) return participant.join().catch(() => {});
        const draw = random.float();
        if (draw < LEAVES) return participant.leave();
        if (draw < LEAVES + CHANGES) return change(client).catch(() => {});
        if (draw < LEAVES + CHANGES + OPERATES) return interfere(client).catch(() => {});
        if (draw < LEAVES + CHANGES + OPERATES + LOADS) return setLoad(anyResource(), random.below(4) ** 3);
        lookUp(anyResource());
        const routed = random.float() < ROUTES ? ownerFor(anyResource(), LOSSES).catch(() => undefined) : undefined;
        const resource = (await routed) ?? participant.acquired[random.below(GUARDS_KEPT)];
        return resource && write(worker, client, resource);
      },
      async finish() {
        for (const participant of all) await settled(world, () => participant.join());
        for (const id of RESOURCES) setLoad(id, 1);
        const mayLoop = all.some(({ reservingSessions }) => reservingSessions >= 3);
        const deadlineMs = world.nowMs() + restMs + (mayLoop ? STEADY_MS : 0);
        let state = await settled(world, read);
        while (problemsOf(state).length > 0 && world.nowMs() < deadlineMs) {
          await world.sleep(POLL_MS);
          state = await settled(world, read);
        }
        observed(world, OBSERVING, 'final', state);
        for (const id of Object.keys(state.owners)) if (problemsOf(state).length === 0) await ownerFor(id, 0);
        router.close();
        await Promise.all(all.map((participant) => participant.leave()));
      },
      check: (history) => [checkOwnership({ exclusion: learnsOfLossesInTime(world) })(history)],
    };
  },
);
