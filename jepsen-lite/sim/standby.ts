// Starts a simulated cluster as a standby, and compares it with its source.

import { KVService } from '../../proto/gen/rpc.js';
import { StandbyService } from '../../proto/gen/standby.js';
import { FIRST_PARTITION } from '../../proto/slots.js';
import type { Client } from '../../src/client/index.js';
import { Numbering } from '../../src/mvcc/tables/routing-record.js';
import { difference } from '../search/model/difference.js';
import { EVERYTHING } from '../search/model/history.js';
import type { SimCluster } from './cluster.js';
import { sourceAt } from './node-deps.js';
import { emptyVolume } from './restore-in-place.js';

/** Empties the members of `cluster`, and starts them with `--standby-of`. 0 partitions stand for `auto`. */
export function restartAsStandby(cluster: SimCluster, source: SimCluster, partitions = 0): void {
  const { startNode } = cluster;
  cluster.credentials = source.credentials;
  cluster.reconfigure({ partitions, grows: partitions === 0 });
  cluster.startNode = (config, runtime, deps) =>
    startNode(config, runtime, { ...deps, standbyOf: sourceAt(source, runtime) });
  for (const name of cluster.names) emptyVolume(cluster, name);
  for (const name of cluster.names) void cluster.start(name);
}

/** Describes how the standby's keys differ from the source's at the standby's revision. Rejects if a read fails. */
export async function differenceFromSource(standby: Client, source: Client): Promise<string | undefined> {
  const { state, revision } = await standby.call(StandbyService.status, {}, 'read');
  if (state !== 'following') throw new Error(`the standby has the state "${state}"`);
  // A cluster that has served before refuses linearizable reads.
  const copy = await standby.call(KVService.range, { ...EVERYTHING, revision, serializable: true }, 'read');
  const original = await source.call(KVService.range, { ...EVERYTHING, revision }, 'read');
  const found = difference(copy.kvs, original.kvs);
  return found && `at revision ${revision}, the standby's keys${found}`;
}

/** Whether both clusters have the same slots and rules, and no move is left that could finish. */
export function haveSameLayout(standby: SimCluster, source: SimCluster): boolean {
  const views = [standby, source].map((cluster) => cluster.node(cluster.leader ?? '')?.services.router.routes.view);
  // A source that has never been split has no gaps in its revisions, so a former primary's move waits for its promotion.
  if (views[0]?.table.moving && views[1]?.table.numbering === Numbering.first && !views[1].table.pending) return true;
  const [copy, original] = views.map((view) => {
    if (view === undefined || view.table.pending) return undefined;
    return { runs: view.slots.runs, rules: view.table.rules.map(({ prefix, segments }) => ({ prefix, segments })) };
  });
  if (copy === undefined || original === undefined) return false;
  // A standby keeps its slots once the source has merged all of them into the first partition.
  const isUndivided = original.runs.every(({ partition }) => partition === FIRST_PARTITION);
  return difference(copy, isUndivided ? { rules: original.rules } : original) === undefined;
}
