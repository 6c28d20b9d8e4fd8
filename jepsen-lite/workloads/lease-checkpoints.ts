// Leases that are renewed rarely, so that most keep-alives find a checkpoint. Plans with this workload shorten the
// checkpoint interval to a fraction of a second.

import { checkLease } from '../checkers/lease.js';
import { lastWorker, operate, workload } from './operate.js';
import type { Worker } from './types.js';

const WORKERS = 5;
const TTL_SECONDS = 2;
const TTL_MS = TTL_SECONDS * 1_000;
/** Above the lease IDs of the `lease` workload, which may run at the same time. */
const FIRST_ID = 1n << 32n;
const RENEWALS_MAX = 3;
const STEP_MS_MAX = 200;
/** Maximum rate difference between two clocks that drift in opposite directions within the supported bound. */
const RATE_BOUND = 0.045;
/** Time allowed for expiry after healing: elections take time, and a lease without a checkpoint gets a full TTL. */
const SLACK_MS = 12_000;

interface Held {
  readonly id: bigint;
  renewalsLeft: number;
  renewAtMs: number;
}

const keyOf = (id: bigint): string => `checkpointed-${id}`;

export const leaseCheckpoints = workload(
  'lease-checkpoints',
  'rarely renewed leases get checkpoints, from which new leaders continue: they expire, but never early',
  WORKERS,
  (world, clients) => {
    const held: (Held | undefined)[] = [];
    const ids: bigint[] = [];
    const clientOf = (worker: Worker) => clients[worker.number] as (typeof clients)[0];
    const nextRenewalMs = (): number => world.nowMs() + TTL_MS / 4 + world.random.below((TTL_MS * 3) / 4);

    const grant = async (worker: Worker): Promise<Held | undefined> => {
      const { lease, kv } = clientOf(worker);
      const id = FIRST_ID + BigInt(ids.length);
      ids.push(id);
      const renewAtMs = nextRenewalMs();
      const granted = await operate(world, worker, 'grant', { lease: String(id), ttlMs: TTL_MS }, 'write', async () => {
        const { ttlSeconds } = await lease.grant(TTL_SECONDS, { id });
        return { lease: String(id), ttlMs: ttlSeconds * 1_000 };
      });
      if (granted === undefined) return undefined;
      const input = { lease: String(id), key: keyOf(id) };
      const attached = await operate(world, worker, 'attach', input, 'write', async () => {
        return { ...input, revision: (await kv.put(input.key, 'x', { lease: id })).revision };
      });
      return attached === undefined ? undefined : { id, renewalsLeft: world.random.below(RENEWALS_MAX + 1), renewAtMs };
    };

    const keepAlive = async (worker: Worker, lease: Held): Promise<void> => {
      const input = { lease: String(lease.id) };
      lease.renewalsLeft--;
      lease.renewAtMs = nextRenewalMs();
      await operate(world, worker, 'keepalive', input, 'write', async () => {
        return { ...input, ttlMs: (await clientOf(worker).lease.keepAliveOnce(lease.id, 1_500)) * 1_000 };
      });
    };

    const checkKey = async (worker: Worker, id: bigint, final: boolean): Promise<void> => {
      const input = { lease: String(id), key: keyOf(id), ...(final && { final }) };
      await operate(world, worker, 'check', input, 'read', async () => {
        const present = (await clientOf(worker).kv.get(input.key)) !== undefined;
        if (!present) held[worker.number] = undefined;
        return { ...input, present };
      });
    };

    return {
      async step(worker) {
        const lease = held[worker.number];
        if (lease === undefined) held[worker.number] = await grant(worker);
        else if (lease.renewalsLeft > 0 && world.nowMs() >= lease.renewAtMs) await keepAlive(worker, lease);
        else await checkKey(worker, lease.id, false);
        await world.sleep(world.random.below(STEP_MS_MAX));
      },
      async finish() {
        await world.sleep(SLACK_MS + TTL_MS);
        for (const [i, id] of ids.entries()) await checkKey(lastWorker(10_000 + i), id, true);
      },
      check(history) {
        const rateBound = world.faults.has('wildDrift') ? 1 : RATE_BOUND;
        return [checkLease({ slackMs: SLACK_MS, rateBound })(history)];
      },
    };
  },
);
