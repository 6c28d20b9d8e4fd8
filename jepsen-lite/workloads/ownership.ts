import { type Client, type OwnedResource, type OwnershipWorker, op, type Session } from '../../src/client/index.js';
import { checkOwnership, type GroupState, problemsOf } from '../checkers/ownership.js';
import { NoEffect, observed, operate, settled, workload } from './operate.js';
import { learnsOfLossesInTime } from './turns.js';
import type { Worker, World } from './types.js';

const WORKERS = 3;
const GROUP = 'owned';
const RESOURCES = ['r0', 'r1', 'r2', 'r3', 'r4', 'r5', 'r6'];
const TTL_SECONDS = 2;
const HANDOVER_MS_MAX = 300;
/** A worker writes with the guards of this many of its latest acquisitions, including those that have ended. */
const GUARDS_KEPT = 4;
/** The fractions of steps that leave the group, and that change the set of resources. */
const [LEAVES, CHANGES] = [0.02, 0.06];
/** How long the group may take to come to rest after the faults have ended. */
const REST_MS = 15_000;
const POLL_MS = 500;
const OBSERVING = 20_000;

/** One process of the application, which joins and leaves the group. */
class Participant {
  readonly name: string;
  readonly acquired: OwnedResource[] = [];
  joined: OwnershipWorker | undefined;
  readonly #world: World;
  readonly #client: Client;
  #session: Session | undefined;

  constructor(world: World, client: Client, machine: string) {
    this.name = machine;
    this.#world = world;
    this.#client = client;
  }

  async join(): Promise<void> {
    const session = async (): Promise<Session> => {
      this.#session = await this.#client.lease.session(TTL_SECONDS);
      return this.#session;
    };
    const options = { name: this.name, session, onError: () => {} };
    this.joined ??= await this.#client.ownership.group(GROUP).join(options, (resource) => this.#handle(resource));
  }

  async leave(): Promise<void> {
    // If the revocation fails, the lease expires.
    await this.joined?.leave().catch(() => {});
    this.joined = undefined;
  }

  async #handle(resource: OwnedResource): Promise<void> {
    const [world, { signal }] = [this.#world, this.#session as Session];
    const record = (f: string): void => observed(world, OBSERVING, f, { resource: resource.id, token: resource.token });
    const onLost = (): void => record('lost');
    record('acquire');
    if (this.acquired.push(resource) > GUARDS_KEPT) this.acquired.shift();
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
  'workers join and leave a group with changing resources: each has one fenced owner, and the shares become equal',
  WORKERS,
  (world, clients) => {
    const { random } = world;
    const all = clients.map((client, i) => new Participant(world, client, `c${i}`));
    const group = clients[0].ownership.group(GROUP);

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
      const ids = [RESOURCES[random.below(RESOURCES.length)] as string];
      return client.ownership.group(GROUP)[random.float() < 0.3 ? 'remove' : 'add'](ids);
    };

    const read = async (): Promise<GroupState> => {
      const ids = (await group.resources()).map(({ id }) => id);
      const owners = await Promise.all(ids.map(async (id) => [id, (await group.ownerOf(id))?.name ?? null]));
      const running = all.map(({ name, joined }) => [name, joined?.owned ?? []]);
      return { owners: Object.fromEntries(owners), running: Object.fromEntries(running) };
    };

    return {
      prepare: () => settled(world, () => group.add(RESOURCES)),
      async step(worker, client) {
        const participant = all[worker.number] as Participant;
        if (participant.joined === undefined) return participant.join().catch(() => {});
        const draw = random.float();
        if (draw < LEAVES) return participant.leave();
        if (draw < LEAVES + CHANGES) return change(client).catch(() => {});
        const resource = participant.acquired[random.below(GUARDS_KEPT)];
        return resource && write(worker, client, resource);
      },
      async finish() {
        for (const participant of all) await settled(world, () => participant.join());
        const deadlineMs = world.nowMs() + REST_MS;
        let state = await settled(world, read);
        while (problemsOf(state).length > 0 && world.nowMs() < deadlineMs) {
          await world.sleep(POLL_MS);
          state = await settled(world, read);
        }
        observed(world, OBSERVING, 'final', state);
        await Promise.all(all.map((participant) => participant.leave()));
      },
      check: (history) => [checkOwnership({ exclusion: learnsOfLossesInTime(world) })(history)],
    };
  },
);
