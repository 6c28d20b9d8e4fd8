import { expect, it } from 'vitest';
import { ServerService } from '../../../../proto/gen/hexkeep.js';
import { LeaseService } from '../../../../proto/gen/rpc.js';
import { Code, RpcError } from '../../../errors.js';
import type { Connection } from '../../connection/connection.js';
import { LeasePool } from './lease-pool.js';

const LIFETIME = { seconds: 300, sharedSeconds: 20 };

/** A server that knows only leases, on a clock that the test moves. */
class Store {
  nowMs = 0;
  /** The lease with the ID `i` is at the index `i`. */
  readonly leases: { readonly ttl: number; readonly endMs: number }[] = [];
  /** The errors of the next requests for the server's description. */
  readonly describeErrors: Code[] = [];
  describes = 0;
  readonly pool: LeasePool;

  constructor(startMs = 0) {
    this.nowMs = startMs;
    const connection = { environment: { nowMs: () => this.nowMs }, unary: this.#respond.bind(this) };
    this.pool = new LeasePool(connection as unknown as Connection, Buffer.from('home'), LIFETIME);
  }

  secondsLeft(id: bigint): number {
    return ((this.leases[Number(id)]?.endMs ?? 0) - this.nowMs) / 1_000;
  }

  async #respond(method: unknown, { TTL, ID }: { TTL: number; ID: bigint }): Promise<object> {
    if (method === LeaseService.leaseTimeToLive) return { TTL: Math.floor(this.secondsLeft(ID)) };
    if (method === LeaseService.leaseGrant)
      return { ID: BigInt(this.leases.push({ ttl: TTL, endMs: this.nowMs + TTL * 1_000 }) - 1) };
    expect(method).toBe(ServerService.describe);
    const code = this.describeErrors[this.describes++];
    if (code !== undefined) throw new RpcError(code, 'no description');
    return {};
  }
}

const TAKES = {
  lease: (pool: LeasePool) => pool.lease(),
  checkedLease: (pool: LeasePool) => pool.checkedLease(1, {}),
};

it.each(['lease', 'checkedLease'] as const)('%s keeps its lifetime, and spreads the TTLs evenly', async (method) => {
  const store = new Store();
  while (store.leases.length < 160) {
    const left = store.secondsLeft(await TAKES[method](store.pool));
    expect(left).toBeGreaterThanOrEqual(LIFETIME.seconds);
    expect(left).toBeLessThanOrEqual(LIFETIME.seconds + LIFETIME.sharedSeconds);
    store.nowMs += 700;
  }
  const ttls = store.leases.map(({ ttl }) => ttl).sort();
  expect(ttls).toEqual(Array.from({ length: 160 }, (_, i) => 305 + Math.floor(i / 10)));
});

it('gives different TTLs to the first leases of processes', async () => {
  const stores = Array.from({ length: 16 }, (_, i) => new Store(i));
  await Promise.all(stores.map(({ pool }) => pool.lease()));
  expect(new Set(stores.map(({ leases }) => leases[0]?.ttl)).size).toBe(16);
});

it.each([
  { server: 'Hexkeep', errors: [], keysMax: 1_000, describes: 1 },
  { server: 'Hexkeep after an outage', errors: [Code.unavailable], keysMax: 1_000, describes: 2 },
  { server: 'etcd', errors: [Code.unimplemented], keysMax: 64, describes: 1 },
])('puts $keysMax keys on a lease of $server', async ({ errors, keysMax, describes }) => {
  const store = new Store();
  store.describeErrors.push(...errors);
  const keys = new Map<bigint, number>();
  for (let key = 0; key < 3_000; key++) {
    const id = await store.pool.lease();
    keys.set(id, (keys.get(id) ?? 0) + 1);
  }
  expect([Math.max(...keys.values()), store.describes]).toEqual([keysMax, describes]);
});
