// What must hold inside the members, although no client would notice a violation at once.

import { KVService } from '../../../proto/gen/rpc.js';
import type { GroupHandle } from '../../../src/multiraft/group-handle.js';
import type { SimCluster } from '../../sim/cluster.js';
import type { Activity, Scene } from '../cluster/scene.js';
import { VALUE_PREFIX } from './profile.js';

/** Records only the first failure, because such a violation repeats at every member. */
export function report({ failures, world }: SimCluster, failure: string): void {
  if (failures.length === 0) failures.push(`${failure}, at ${world.nowMs.toFixed(3)} ms`);
}

/** E10: no user's value enters the system group's log. Call this before the members start. */
export function checkSystemLog(cluster: SimCluster): void {
  const { startNode } = cluster;
  cluster.startNode = async (config, runtime, deps) => {
    const node = await startNode(config, runtime, deps);
    const { system, groups } = node.services.router;
    if (groups.includes(system)) return node;
    system.store.onApplied(({ kind, payload }, { index }) => {
      if (Buffer.from(payload).includes(VALUE_PREFIX))
        report(cluster, `entry ${index} of the system group, a command ${kind}, contains a user's value`);
    });
    return node;
  };
}

/** In a healed cluster, a transaction succeeds at its first attempt through any member. */
async function commitAt(scene: Scene, name: string): Promise<void> {
  const client = scene.client(scene.cluster, name);
  const value = Buffer.from(VALUE_PREFIX + name);
  const keys = ['x', 'y', 'z'].map((folder) => Buffer.from(`${folder}${scene.dice.below(100)}/${name}`));
  const success = keys.map((key) => ({ requestPut: { key, value } }));
  const { header } = await client.call(KVService.txn, { success }, 'write');
  const { kvs } = await client.call(KVService.range, { key: scene.dice.pick(keys) }, 'read');
  scene.expect(`the last transaction at ${name}`, kvs, [{ value, modRevision: header?.revision }]);
}

export function finalState(scene: Scene): Activity {
  const replicas = (): GroupHandle[] =>
    scene.cluster.names
      .map((name) => scene.router(name))
      .flatMap(({ system, groups }) => [system, ...groups])
      .filter(({ isHere }) => isHere);
  const untilAll = (what: string, holds: (store: GroupHandle['store']) => boolean): Promise<void> =>
    scene.until(what, () => replicas().every(({ store }) => holds(store)));
  return {
    settle: () => scene.untilLateWritesEnd(),
    async check() {
      await scene.untilMovesEnd();
      const client = scene.client();
      await scene.expectHistory('at the end', client);
      await scene.expectRevocations('at the end', client);
      await Promise.all(scene.cluster.names.map((name) => commitAt(scene, name)));
      await untilAll(
        'no partition is prepared',
        ({ txns }) => txns.prepared === undefined && txns.staged === undefined,
      );
      await untilAll('no decision is left', ({ txns }) => [...txns.decisions()].length === 0);
    },
  };
}
