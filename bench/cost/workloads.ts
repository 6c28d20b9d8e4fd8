// The workloads of the cost check. Each kind is a function of its dimensions, so that one kind can run at several sizes.
//
// Requests are sent in rounds, and a round begins only when all members are idle. Batches therefore have the same size
// in every run, however the members are scheduled.

import { KVService, LeaseService, type RequestOpInit } from '../../proto/gen/rpc.js';
import type { Connection } from '../load/connection.js';
import { type Keys, randomValue, VALUE_BYTES } from '../load/data.js';
import { keepAlive } from '../load/keep-alive.js';
import { CountingWatch, pagedList } from '../load/reads.js';
import { ROLES, type Role } from './counts.js';

/** The cluster, as a workload sees it. It has a connection to each of the two measured members. */
export interface Site extends Readonly<Record<Role, Connection>> {
  /** An empty range for this workload alone. */
  readonly keys: Keys;
  /** Runs `request` for 0 to `count - 1`, in rounds of `width` concurrent calls. */
  inRounds(count: number, width: number, request: (n: number) => Promise<unknown>): Promise<void>;
}

export interface Workload {
  /** What one operation is. */
  readonly unit: string;
  readonly operations: number;
  /** Creates what the workload needs, which is not counted. Resolves to the work that is counted. */
  prepare(site: Site): Promise<() => Promise<unknown>>;
}

/** The concurrent requests of a round. */
const WIDTH = 48;
const KEYS_PER_TXN = 50;

interface Data {
  /** A multiple of `KEYS_PER_TXN`. */
  readonly keys: number;
  readonly valueBytes: number;
}

function write(site: Site, { keys, valueBytes }: Data): Promise<void> {
  const put = (n: number): RequestOpInit => ({ requestPut: { key: site.keys.at(n), value: randomValue(valueBytes) } });
  return site.inRounds(keys / KEYS_PER_TXN, 1, (txn) => {
    const success = Array.from({ length: KEYS_PER_TXN }, (_, i) => put(txn * KEYS_PER_TXN + i));
    return site.leader.unary(KVService.txn, { success });
  });
}

/** Overwrites keys through the member `via`. */
const puts = ({ requests, via, ...data }: Data & { requests: number; via: Role }): Workload => ({
  unit: 'put',
  operations: requests,
  async prepare(site) {
    await write(site, data);
    return () =>
      site.inRounds(requests, WIDTH, (n) =>
        site[via].unary(KVService.put, { key: site.keys.at(n % data.keys), value: randomValue(data.valueBytes) }),
      );
  },
});

/** Each measured member gets `requests` linearizable gets. */
const gets = ({ requests, ...data }: Data & { requests: number }): Workload => ({
  unit: 'get',
  operations: requests,
  async prepare(site) {
    await write(site, data);
    const get = async (role: Role, n: number): Promise<void> => {
      const { kvs } = await site[role].unary(KVService.range, { key: site.keys.at(n % data.keys) });
      if (kvs[0]?.value.length !== data.valueBytes) throw new Error('a get did not return its value');
    };
    return async () => {
      for (const role of ROLES) await site.inRounds(requests, WIDTH, (n) => get(role, n));
    };
  },
});

const fills = (data: Data): Workload => ({
  unit: 'key',
  operations: data.keys,
  prepare: async (site) => () => write(site, data),
});

/** Each measured member serves a paged list. A put follows each page, so later pages are at an older revision. */
const lists = (data: Data): Workload => ({
  unit: 'key',
  operations: data.keys,
  async prepare(site) {
    await write(site, data);
    const { range } = site.keys;
    const putOutside = () => site.inRounds(1, 1, () => site.leader.unary(KVService.put, { key: range.rangeEnd }));
    return async () => {
      for (const role of ROLES) await pagedList(site[role], range, data.keys, putOutside);
    };
  },
});

/** One request deletes all keys. */
const deletions = (data: Data): Workload => ({
  unit: 'key',
  operations: data.keys,
  async prepare(site) {
    await write(site, data);
    return async () => {
      const { deleted } = await site.leader.unary(KVService.deleteRange, site.keys.range);
      if (deleted !== data.keys) throw new Error(`${deleted} keys were deleted, not ${data.keys}`);
    };
  },
});

/** Each measured member creates `watchers` watches of one range, sends them `events` events each, and ends them. */
const watches = ({ watchers, events }: { watchers: number; events: number }): Workload => ({
  unit: 'event',
  operations: watchers * events,
  prepare: async (site) => async () => {
    const all: CountingWatch[] = [];
    for (const role of ROLES)
      await site.inRounds(watchers, WIDTH, () => {
        const watch = new CountingWatch(site[role], site.keys.range);
        all.push(watch);
        return watch.created();
      });
    await site.inRounds(events, WIDTH / 4, (n) =>
      site.leader.unary(KVService.put, { key: site.keys.at(n), value: randomValue() }),
    );
    for (const watch of all) await watch.received(events);
    for (const watch of all) watch.cancel();
  },
});

/** Grants leases, attaches a key to each, and revokes them. */
const leases = ({ count }: { count: number }): Workload => ({
  unit: 'lease',
  operations: count,
  prepare:
    async ({ leader, keys, inRounds }) =>
    async () => {
      // A random ID would vary in its encoded length.
      const idOf = (n: number): bigint => BigInt(count + n);
      await inRounds(count, WIDTH, (n) => leader.unary(LeaseService.leaseGrant, { ID: idOf(n), TTL: 600 }));
      await inRounds(count, WIDTH, (n) => leader.unary(KVService.put, { key: keys.at(n), lease: idOf(n) }));
      await inRounds(count, WIDTH, (n) => leader.unary(LeaseService.leaseRevoke, { ID: idOf(n) }));
    },
});

/** Each measured member gets `requests` keep-alives. */
const renewals = ({ requests }: { requests: number }): Workload => ({
  unit: 'renewal',
  operations: requests,
  async prepare(site) {
    const streamsTo = (role: Role) => Promise.all(Array.from({ length: WIDTH }, () => keepAlive(site[role])));
    const streams = { leader: await streamsTo('leader'), follower: await streamsTo('follower') };
    return async () => {
      for (const role of ROLES) await site.inRounds(requests, WIDTH, async (n) => streams[role][n % WIDTH]?.());
    };
  },
});

const SMALL: Data = { keys: 500, valueBytes: VALUE_BYTES };
const LARGE: Data = { keys: 2_000, valueBytes: 2_000 };

/** Runs before all others and is not counted. It lets the members adapt to the stopped clock. */
export const WARM_UP: Workload = puts({ ...SMALL, requests: 480, via: 'follower' });

/** They run in this order on one cluster. */
export const WORKLOADS: Readonly<Record<string, Workload>> = {
  put: puts({ ...SMALL, requests: 1_440, via: 'leader' }),
  'forwarded-put': puts({ ...SMALL, requests: 960, via: 'follower' }),
  get: gets({ ...SMALL, requests: 1_440 }),
  watch: watches({ watchers: 20, events: 240 }),
  lease: leases({ count: 240 }),
  'keep-alive': renewals({ requests: 1_440 }),
  fill: fills(LARGE),
  list: lists(LARGE),
  delete: deletions(LARGE),
};
