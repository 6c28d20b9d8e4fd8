// Gives a new simulated cluster the Raft indexes, terms, revisions and former members of an old one.

import {
  checkReplica,
  hasData,
  openReplicas,
  replay,
  type StoppedReplica,
} from '../../src/backup/offline/stopped-replica.js';
import { openDataDirectory } from '../../src/data-directory/data-directory.js';
import { systemGroupOf, writeIdentity } from '../../src/data-directory/member-identity.js';
import { getConf, getCounters, putCounters } from '../../src/mvcc/format/state-records.js';
import { MemberTable } from '../../src/mvcc/tables/member-table.js';
import { NO_NODE, type NodeId } from '../../src/raft/raft-types.js';
import type { Runtime } from '../../src/runtime/ports.js';
import type { SimRandom } from '../runtime/random.js';
import type { SimCluster } from './cluster.js';

export interface Age {
  /** The position of every group that exists at the start. */
  readonly index: number;
  readonly term: number;
  readonly revision: number;
  readonly formerMembers: number;
  /** What the monotonic clocks read at the start of the simulation. */
  readonly uptimeMs: number;
}

const STEP_MS = 20_000;
const FORMER_MEMBERS_MAX = 2_000;

const formerIds = ({ formerMembers: length }: Age): NodeId[] => Array.from({ length }, (_, i) => 2n ** 63n + BigInt(i));

/** Each counter lies so close below 2^31 or 2^32 that most runs cross it. */
export function drawAge(random: SimRandom): Age {
  const below = (distanceMax: number): number => 2 ** (31 + random.below(2)) - 1 - random.below(distanceMax);
  const counters = { index: below(100), term: below(3), revision: below(100), uptimeMs: below(10_000) };
  return { ...counters, formerMembers: random.below(2) * random.below(FORMER_MEMBERS_MAX) };
}

/** Whether all replicas of each group have applied the same log. */
function isQuiet(cluster: SimCluster): boolean {
  const ends = new Map<number, number>();
  return cluster.names.every((name) => {
    const router = cluster.node(name)?.services.router;
    if (router === undefined) return false;
    return [router.system, ...router.groups].every((group) => {
      const { applied, lastIndex, conf } = group.status();
      if (conf.voters.length === 0) return true;
      ends.set(group.id, ends.get(group.id) ?? lastIndex);
      return applied === lastIndex && lastIndex > 0 && lastIndex === ends.get(group.id);
    });
  });
}

async function ageReplica(replica: StoppedReplica, age: Age, runtime: Runtime): Promise<void> {
  const { index, term, revision } = age;
  const { log, state } = replica;
  await checkReplica(replica);
  await (await replay(replica, runtime)).close();
  const batch = state.batch();
  putCounters(batch, { ...getCounters(state), revision, revisionBound: revision });
  if (replica.group === systemGroupOf(replica.identity)) {
    const members = new MemberTable();
    members.load(state);
    members.evict(batch, formerIds(age));
  }
  await state.commit(batch, { index, term });
  await state.sync();
  const snapshot = { index, term, confState: getConf(state), id: 0, generation: state.generation };
  const hardState = { term, vote: NO_NODE, commit: index };
  await new Promise<void>((done) => log.submit({ entries: [], hardState, snapshot }, true, done));
}

async function ageMember(cluster: SimCluster, name: string, age: Age): Promise<void> {
  const config = cluster.copyOfConfig(name);
  const data = await openDataDirectory(config, cluster.machine(name).runtime());
  for (const replica of await openReplicas(config.dataDir, data.identity, data.stores))
    if (hasData(replica)) await ageReplica(replica, age, data.runtime);
  const { lineage } = data.identity;
  if (lineage !== undefined) {
    const directories = new Map([...lineage.directories, ...formerIds(age).map((id) => [id, id] as const)]);
    await writeIdentity(config, data.runtime, { ...data.identity, lineage: { ...lineage, directories } });
  }
  await data.close((error) => cluster.failures.push(`ageing ${name}: ${error}`));
}

/** Kills the members of an idle cluster, rewrites their data, and starts them without waiting for a leader. */
export async function ageCluster(cluster: SimCluster, age: Age): Promise<void> {
  const { world, names } = cluster;
  await world.until('the cluster is idle', STEP_MS, () => cluster.isPlaced && isQuiet(cluster));
  for (const name of names) cluster.crash(name, false);
  await world.wait(Promise.all(names.map((name) => ageMember(cluster, name, age))), STEP_MS);
  for (const name of names) {
    cluster.crash(name, false);
    void cluster.start(name);
  }
}
