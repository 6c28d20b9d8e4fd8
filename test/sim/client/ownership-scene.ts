// A simulated cluster with one ownership group, for the tests of the recipe.

import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { type JoinOptions, type OwnedResource, op } from '../../../src/client/index.js';

export const WAIT_MS = 30_000;
export const ids = (count: number): string[] => Array.from({ length: count }, (_, i) => `c${i}`);
export const aborted = ({ signal }: OwnedResource): Promise<unknown> =>
  new Promise((resolve) => signal.addEventListener('abort', resolve));

let cluster: SimCluster;
/** Closes the clients of the last scene. */
export const stop = (): void => cluster.closeClients();

export async function start(count: number, partitions = 1) {
  cluster = new SimCluster(1, 1, { partitions });
  await cluster.startAll();
  const { world } = cluster;
  const wait = <T>(promise: Promise<T>): Promise<T> => world.wait(promise, WAIT_MS);
  const admin = cluster.client('admin');
  const keys = admin.namespace('app/');
  const group = keys.ownership.group('cells');
  await wait(group.add(ids(count)));
  const acquired: OwnedResource[] = [];
  const errors: string[] = [];
  const join = async (name: string, run?: (cell: OwnedResource) => unknown, options: Partial<JoinOptions> = {}) => {
    const client = cluster.client(name);
    const session = () => client.lease.session(2);
    const onError = (error: unknown): void => void errors.push((error as Error).message);
    const joining = client
      .namespace('app/')
      .ownership.group('cells')
      .join({ name, session, onError, ...options }, (cell) => {
        acquired.push(cell);
        return run?.(cell);
      });
    return Object.assign(await wait(joining), { client });
  };
  const owns = (workers: readonly { owned: string[] }[], counts: readonly number[], withinMs = WAIT_MS) =>
    world.until(`the workers own ${counts}`, withinMs, () =>
      workers.every(({ owned }, i) => owned.length === counts[i]),
    );
  /** Uses the guard outside its namespace. */
  const write = async (cell: OwnedResource): Promise<boolean> =>
    (await admin.kv.txn().if(cell.guard()).do(op.put('data', cell.id)).commit()).succeeded;
  return { world, wait, admin, keys, group, acquired, errors, join, owns, write };
}
