import type { Client, Instance, InstanceList, Registration } from '../../src/client/index.js';
import { checkRegistry } from '../checkers/registry.js';
import { lastWorker, NoEffect, operate, settled, workload } from './operate.js';
import type { Worker } from './types.js';

const SERVICE = 'registry';
const TTL_SECONDS = 2;
/** How long the lists may take to become correct after the faults have ended. */
const SETTLE_MS = 20_000;
const POLL_MS = 500;

interface Member {
  readonly id: string;
  readonly registration: Registration<number>;
  version: number;
}

const shown = (instances: readonly Instance<number>[]) => ({
  instances: instances.map(({ id, info }) => ({ id, version: info })),
});

export const registry = workload(
  'registry',
  'instances register, update, lose their sessions and close: in the end, exactly the open ones are listed',
  3,
  (world, clients) => {
    const members = new Map<number, Member>();
    let live: InstanceList<number> | undefined;
    let next = 0;
    const list = async (client: Client) => shown(await client.registry.list<number>(SERVICE));

    // The checker treats all failures alike, so they are recorded as for reads.
    const register = (worker: Worker, client: Client) => {
      const input = { id: `i${next++}`, version: 0 };
      return operate(world, worker, 'register', input, 'read', async () => {
        const registration = await client.registry.register(SERVICE, input.id, 0, { ttlSeconds: TTL_SECONDS });
        members.set(worker.number, { ...input, registration });
        return input;
      });
    };
    const update = (worker: Worker, member: Member) =>
      operate(world, worker, 'update', { id: member.id, version: ++member.version }, 'read', async () => {
        if (!(await member.registration.update(member.version))) throw new NoEffect('it is not registered');
        return null;
      });
    const close = (worker: Worker, { id, registration }: Member) =>
      operate(world, worker, 'close', { id }, 'read', async () => {
        members.delete(worker.number);
        await registration.close();
        return null;
      });
    const loseSession = (worker: Worker, { id }: Member, client: Client) =>
      operate(world, worker, 'revoke', { id }, 'read', async () => {
        const found = await client.kv.get(`${SERVICE}/${id}`);
        if (found !== undefined) await client.lease.revoke(found.lease);
        return null;
      });

    return {
      async prepare() {
        live = await settled(world, () => clients[0].registry.watch<number>(SERVICE));
      },
      async step(worker, client) {
        await world.sleep(world.random.below(300));
        const member = members.get(worker.number);
        const choice = world.random.float();
        if (member === undefined) return register(worker, client);
        if (choice < 0.04) return close(worker, member);
        if (choice < 0.14) return loseSession(worker, member, client);
        if (choice < 0.5) return update(worker, member);
        return operate(world, worker, 'list', null, 'read', () => list(client));
      },
      async finish() {
        const open = [...members.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
        const expected = JSON.stringify({ instances: open.map(({ id, version }) => ({ id, version })) });
        // A session that was cut off may still expire just after the faults have ended.
        await world.sleep(2 * TTL_SECONDS * 1_000);
        const giveUpMs = world.nowMs() + SETTLE_MS;
        const reads = [() => settled(world, () => list(clients[0])), async () => shown(live?.instances ?? [])];
        for (const [i, read] of reads.entries()) {
          await operate(world, lastWorker(10_000 + i), 'final', null, 'read', async () => {
            for (;;) {
              const found = await read();
              if (JSON.stringify(found) === expected || world.nowMs() >= giveUpMs) return found;
              await world.sleep(POLL_MS);
            }
          });
        }
        live?.close();
        for (const { registration } of open) registration.abandon();
      },
      check: (history) => [checkRegistry(history)],
    };
  },
);
