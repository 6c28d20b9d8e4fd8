// The data and the requests of the benchmark. The data is that of an ownership group: cells with an owner and ten keys.

import {
  type CompareInit,
  CompareResult,
  CompareTarget,
  KVService,
  LeaseService,
  type RequestOpInit,
} from '../../proto/gen/rpc.js';
import { randomBelow, randomValue, scatter } from '../load/data.js';
import { inParallel } from '../load/fill.js';
import type { LoadClient, StockClient, Transaction } from './clients.js';

export const ROUTING_RULES = 'cells/ +1,drivers/ +1';
const OWNERS_PER_MEMBER = 4;
const CELLS_PER_OWNER = 25;
const KEYS_PER_CELL = 10;
const DRIVERS = 2_400;
const NAME_BYTES = 16;
const TTL_SECONDS = 86_400;

export interface Cell {
  readonly name: string;
  readonly keys: readonly Buffer[];
  readonly lease: bigint;
  /** Compares the owner's fencing token. */
  readonly guard: CompareInit;
}

const putOp = (key: Buffer, bytes?: number, lease?: bigint): RequestOpInit => ({
  requestPut: { key, value: randomValue(bytes), lease },
});

export async function writeCells({ unary, connections }: StockClient): Promise<Cell[]> {
  const cells: Cell[] = [];
  const owners = OWNERS_PER_MEMBER * connections.length;
  await inParallel(owners, owners, async (owner) => {
    const { ID: lease } = await unary(LeaseService.leaseGrant, { TTL: TTL_SECONDS });
    await inParallel(CELLS_PER_OWNER, 5, async (n) => {
      const name = `cells/${scatter(owner * CELLS_PER_OWNER + n).toString(36)}`;
      const key = Buffer.from(`${name}/owner`);
      const keys = Array.from({ length: KEYS_PER_CELL }, (_, i) => Buffer.from(`${name}/assigned/${i}`));
      const success = [putOp(key, NAME_BYTES, lease), ...keys.map((one) => putOp(one))];
      const { header } = await unary(KVService.txn, { success });
      cells.push({ name, keys, lease, guard: { key, target: CompareTarget.CREATE, createRevision: header?.revision } });
    });
  });
  return cells;
}

/** Sends one request about `key`, which belongs to `cell`. Rejects if the response is wrong. */
type Request = (client: LoadClient, key: Buffer, cell: Cell) => Promise<unknown>;

async function commit(client: LoadClient, transaction: Transaction): Promise<void> {
  if (!(await client.txn(transaction)).succeeded) throw new Error('a true comparison has failed');
}

const put: Request = (client, key) => client.put(key, randomValue());
const leased: Request = (client, key, { lease }) => client.put(key, randomValue(), lease);

const get: Request = async (client, key) => {
  const found = await client.get(key);
  if (found === undefined || !key.equals(found.key)) throw new Error(`a get did not return ${key}`);
};

const guarded: Request = (client, key, { name, guard }) =>
  commit(client, {
    compare: [guard],
    success: [{ requestDeleteRange: { key: Buffer.from(`${name}/requests/1`) } }, putOp(key)],
    failure: [],
  });

/** It reads the key like a check that the key is missing, but lets the load write the same keys again. */
const alwaysTrue = (key: Buffer): CompareInit => ({
  key,
  target: CompareTarget.VERSION,
  result: CompareResult.LESS,
  version: 2 ** 40,
});

const cross: Request = (client, key, { guard }) => {
  const driver = Buffer.from(`drivers/${scatter(randomBelow(DRIVERS)).toString(36)}`);
  return commit(client, {
    compare: [guard, alwaysTrue(key), alwaysTrue(driver)],
    success: [putOp(key), putOp(driver, NAME_BYTES)],
    failure: [{ requestRange: { key: guard.key } }, { requestRange: { key } }],
  });
};

const mixed: Request = (...args) => (randomBelow(20) === 0 ? cross : put)(...args);

export interface Workload {
  readonly title: string;
  readonly client: 'stock' | 'library';
  readonly request: Request;
  /** Each cell has a watcher at one member. */
  readonly isWatched?: boolean;
  /** The fraction of the usual callers and of the usual warm-up. Default: 1. */
  readonly load?: number;
  /** It shares little code with the workloads before it, so it needs a whole warm-up. */
  readonly hasOwnCode?: boolean;
}

export const callersOf = ({ load = 1 }: Workload, usual: number): number => Math.ceil(usual * load);

const workloads = {
  put: { title: 'put', client: 'stock', request: put },
  'put-library': { title: 'put', client: 'library', request: put },
  get: { title: 'linearizable get', client: 'stock', request: get, hasOwnCode: true },
  'get-library': { title: 'linearizable get', client: 'library', request: get },
  watched: { title: 'watched put', client: 'stock', request: put, isWatched: true },
  'guarded-library': { title: 'guarded transaction', client: 'library', request: guarded },
  cross: { title: 'transaction across partitions', client: 'stock', request: cross, load: 0.5 },
  'mixed-library': { title: 'puts with 5 % of such transactions', client: 'library', request: mixed },
  'cross-library': { title: 'transaction across partitions', client: 'library', request: cross, load: 0.5 },
  leased: { title: 'put with a lease', client: 'stock', request: leased },
} satisfies Record<string, Workload>;

export type RowName = keyof typeof workloads;
export const WORKLOADS: Readonly<Record<RowName, Workload>> = workloads;
export const ROW_NAMES = Object.keys(workloads) as readonly RowName[];
