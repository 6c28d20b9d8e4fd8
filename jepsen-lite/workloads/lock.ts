import { type Client, op, type Session } from '../../src/client/index.js';
import { checkCapacity, checkLock, type LockCheck } from '../checkers/lock.js';
import { NoEffect, operate } from './operate.js';
import { byKind, byService } from './service-lock.js';
import { assertAllFree, type Holding, learnsOfLossesInTime, type OpenSession, Place, takeTurn } from './turns.js';
import type { Random, Worker, Workload, World } from './types.js';

export const lock = exclusive({
  name: 'lock',
  what: 'locks with fencing tokens guard resources: no write of a former holder is accepted',
});

export const lockService = exclusive({
  name: 'lock-service',
  what: "the same with the server's own lock service, as other clients use it",
  acquire: byService,
});

export const sessionLock = exclusive({
  name: 'lock-session',
  what: 'the same with short leases that expire soon after their connection closes',
  session: ({ lease }, random) => lease.session(0.3 + random.float(), { graceMs: 50 + random.below(300) }),
});

export const unfencedLock = exclusive({
  name: 'lock-unfenced',
  what: 'the same without tokens: a paused holder overwrites the writes of its successor (expected to fail)',
  fenced: false,
});

export const sharedLock = shared(
  'lock-shared',
  'read-write locks and semaphores: holders never exceed the capacity',
  ({ lock: locks, semaphore }, { name, takes }, onlyTry, session, timeoutMs) => {
    const how = onlyTry ? 'tryAcquire' : 'acquire';
    if (name === 'permits') return semaphore[how](name, PERMITS, session, { timeoutMs });
    return locks[how](name, session, { timeoutMs, shared: takes === 1 });
  },
);

export const sharedLockService = shared(
  'lock-kinds',
  "read-write locks and semaphores through the server's own lock service",
  (client, { name, takes }, onlyTry, session, timeoutMs) => {
    const kind = name === 'permits' ? 'SEMAPHORE' : takes === 1 ? 'SHARED' : 'EXCLUSIVE';
    return byKind(client, { name, kind, permits: PERMITS, onlyTry }, session, timeoutMs);
  },
);

const places = (world: World, workers: number, open?: OpenSession): Place[] =>
  Array.from({ length: workers }, (_, i) => new Place(world, `c${i}`, open));

/** Checks that each lock can be acquired after all holders have released it. */
async function finish(world: World, all: readonly Place[], names: readonly string[]): Promise<void> {
  await assertAllFree(world, names, async ({ lock: locks }, name, session, timeoutMs) => {
    const held = await locks.acquire(name, session, { timeoutMs });
    return () => held.release();
  });
  for (const place of all) place.abandon();
}

// ---- exclusive locks, whose holder writes to a guarded resource ----

interface Style extends Pick<Workload, 'name' | 'what'> {
  /** Whether resources check fencing tokens. Default true. */
  readonly fenced?: boolean;
  /** Default: the client library's lock. */
  acquire?(client: Client, name: string, session: Session, timeoutMs: number): Promise<Holding>;
  /** Default: an etcd-style session, which is not bound to its connection. */
  session?(client: Client, random: Random): Promise<Session>;
}

const WORKERS = 5;
const LOCKS = ['lock0', 'lock1'];
/** Work is usually short, but sometimes outlasts the lease, so that a holder has to notice a lost lock. */
const workMs = (random: Random): number => (random.float() < 0.05 ? 200 + random.below(3_000) : 5 + random.below(60));
/**
 * Maximum transit time of a write to an external resource. A longer one is more often in flight when its holder pauses.
 */
const TRANSIT_MS = { fenced: 10, unfenced: 60 };

function exclusive({ name, what, fenced = true, acquire, session }: Style): Workload {
  const take = acquire ?? ((client, lock, its, timeoutMs) => client.lock.acquire(lock, its, { timeoutMs }));
  const create: Workload['create'] = (world) => {
    const { random } = world;
    const all = places(world, WORKERS, session && ((client) => session(client, random)));
    /** The external resources: the highest token that each has seen, and its number of accepted writes. */
    const resources = new Map(LOCKS.map((lock) => [lock, { newest: 0, order: 0 }]));

    /** Writes to a resource that is a key in the store. The transaction checks the token. */
    const writeInStore = (worker: Worker, { client }: Place, lock: string, held: Holding) => {
      const input = { lock: `${lock} (key)`, token: held.token, fenced: true };
      return operate(world, worker, 'write', input, 'write', async () => {
        const put = op.put(`guarded/${lock}`, String(held.token));
        const { succeeded, header } = await client.kv.txn().if(held.guard()).do(put).commit();
        if (!succeeded) throw new NoEffect('stale token');
        return { ...input, order: header?.revision ?? 0 };
      });
    };

    /** Writes to an external resource after a delay, during which the holder may be paused. */
    const writeOutside = (worker: Worker, { machine }: Place, lock: string, { token }: Holding) => {
      const input = { lock, token, fenced };
      return operate(world, worker, 'write', input, 'write', async () => {
        await world.machineSleep(machine, 1 + random.below(fenced ? TRANSIT_MS.fenced : TRANSIT_MS.unfenced));
        const resource = resources.get(lock) as { newest: number; order: number };
        if (fenced && token < resource.newest) throw new NoEffect('stale token');
        resource.newest = Math.max(resource.newest, token);
        return { ...input, order: ++resource.order };
      });
    };

    return {
      workers: WORKERS,
      prepare: async () => {},
      async step(worker) {
        const place = all[worker.number] as Place;
        const its = await place.session();
        if (its === undefined) return;
        const of = { lock: LOCKS[random.below(LOCKS.length)] as string };
        await takeTurn(world, worker, {
          functions: ['acquire', 'release'],
          of,
          take: (timeoutMs) => take(place.client, of.lock, its, timeoutMs),
          async work(held) {
            for (let writes = 1 + random.below(4); writes > 0 && held.held; writes--) {
              await world.machineSleep(place.machine, workMs(random));
              if (!held.held) break;
              const write = fenced && random.float() < 0.5 ? writeInStore : writeOutside;
              await write(worker, place, of.lock, held);
            }
          },
          giveUp: (held) => held.release(),
        });
      },
      finish: () => finish(world, all, LOCKS),
      check(history) {
        const checks: LockCheck[] = ['tokens'];
        if (!fenced) checks.push('unfenced');
        if (learnsOfLossesInTime(world)) checks.push('exclusion');
        return checks.map((kind) => checkLock(kind)(history));
      },
    };
  };
  return { name, what, create };
}

// ---- shared locks and semaphores ----

const SHARING = 6;
const PERMITS = 2;
/** Capacity of the read-write lock; more than the number of readers. */
const CAPACITY = 1_000;
const WRITERS = 0.3;
const TRIES = 0.25;

/** What a worker requests: a semaphore permit, or an exclusive or shared lock. */
interface LockRequest {
  readonly name: string;
  readonly takes: number;
  readonly room: number;
}

function randomRequest(random: Random): LockRequest {
  if (random.float() < 0.5) return { name: 'permits', takes: 1, room: PERMITS };
  return { name: 'readers', takes: random.float() < WRITERS ? CAPACITY : 1, room: CAPACITY };
}

type Acquire = (
  client: Client,
  request: LockRequest,
  onlyTry: boolean,
  session: Session,
  timeoutMs: number,
) => Promise<Holding | undefined>;

function shared(name: string, what: string, acquire: Acquire): Workload {
  const create: Workload['create'] = (world) => {
    const { random } = world;
    const all = places(world, SHARING);
    return {
      workers: SHARING,
      prepare: async () => {},
      async step(worker) {
        const place = all[worker.number] as Place;
        const session = await place.session();
        if (session === undefined) return;
        const request = randomRequest(random);
        const { takes, room } = request;
        await takeTurn(world, worker, {
          functions: ['acquire', 'release'],
          of: { lock: request.name },
          asked: { takes, room },
          take: (timeoutMs) => acquire(place.client, request, random.float() < TRIES, session, timeoutMs),
          work: () => world.machineSleep(place.machine, 5 + random.below(100)),
          giveUp: (held) => held.release(),
        });
      },
      finish: () => finish(world, all, ['permits', 'readers']),
      check: (history) => (learnsOfLossesInTime(world) ? [checkCapacity(history)] : []),
    };
  };
  return { name, what, create };
}
