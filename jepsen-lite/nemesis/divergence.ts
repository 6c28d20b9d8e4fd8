// One replica gets a wrong value with a valid checksum. It may then give wrong responses, so no workload can run meanwhile.

import { CompareResult, CompareTarget, KVService } from '../../proto/gen/rpc.js';
import { declaredLimits } from '../../src/limits.js';
import { currentKey, decodeCurrent, encodeCurrent, Tag } from '../../src/mvcc/format/state-records.js';
import type { MvccStore } from '../../src/mvcc/state-machine.js';
import { sleep } from '../../src/runtime/sleep.js';
import type { GroupState } from '../../src/storage/storage-types.js';
import { isLimitEverywhere } from '../runtime/member-limits.js';
import type { Dice } from '../search/model/profile.js';
import type { SimCluster } from '../sim/cluster.js';
import { isDispensable } from '../sim/outlive.js';
import { settled } from '../workloads/operate.js';
import { repeatEvery } from './partial.js';
import { shuffled } from './partitions.js';
import { supervise } from './transient.js';

const KEY = Buffer.from('diverged/guard');
const GUARDED_KEY = Buffer.from('diverged/written');
const RECORD = currentKey(Tag.current, KEY);
/** Short enough to be stored in the key's record, whatever the limits are. */
const [RIGHT, WRONG] = [Buffer.from(''), Buffer.from('x')];
const POLL_MS = 200;
const FLUSH_MS = 15_000;
/** Longer than the comparisons that precede the alarm for a tie. */
const TIE_MS = 45_000;
/** More than are written during a tie. */
const TIE_ENTRIES = 5_000;
/** Time to find the replica and to repair it, once all members run. */
const REPAIR_MS = 45_000;
/** A small slice costs as many disk reads as a large one, and is followed by a pause of nine times as long. */
const SMALL_SLICES_MS_PER_REVISION = 100;
const SMALL_SLICES_MS_MAX = 120_000;

function repairLimitMs(cluster: SimCluster, name: string): number {
  if (isLimitEverywhere('hashSliceRecords', declaredLimits.hashSliceRecords.value)) return REPAIR_MS;
  const revision = cluster.node(name)?.services.router.forKey(KEY).store.revision ?? 0;
  return REPAIR_MS + Math.min(SMALL_SLICES_MS_MAX, SMALL_SLICES_MS_PER_REVISION * revision);
}

/** Without two other replicas, the runbook needs an operator to say which one is right. */
export const mayDiverge = (cluster: SimCluster): boolean =>
  cluster.sick.size === 0 && cluster.isPlaced && cluster.names.every((name) => isDispensable(cluster, name));

/** If a member or its replacement needs a snapshot during a tie, the runbook needs an operator to choose the source. */
function mayBeAbsent(cluster: SimCluster, name: string, replicas: number): boolean {
  const { snapshotCount, replaceAfterMs = Infinity } = cluster.copyOfConfig(name);
  const keepsLog = snapshotCount >= TIE_ENTRIES && isLimitEverywhere('logBytesMax', declaredLimits.logBytesMax.value);
  return keepsLog && (replicas === cluster.names.length || replaceAfterMs > 2 * TIE_MS);
}

function stateOf(cluster: SimCluster, name: string): GroupState | undefined {
  const group = cluster.node(name)?.services.router.forKey(KEY);
  // The brackets give access to a protected field.
  return group?.isHere ? (group.store as MvccStore)['state'] : undefined;
}

async function waitFor({ world }: SimCluster, limitMs: number, holds: () => boolean): Promise<boolean> {
  for (const endMs = world.nowMs + limitMs; !holds(); await sleep(world, POLL_MS))
    if (world.nowMs > endMs) return false;
  return true;
}

async function changeValue(state: GroupState): Promise<void> {
  const current = decodeCurrent(KEY, state.getSync(RECORD) as Uint8Array);
  const batch = state.batch();
  batch.put(RECORD, encodeCurrent({ ...current, kv: { ...current.kv, value: WRONG } }));
  await state.write(batch);
  await state.sync();
}

/** Resolves when the replica has been repaired. Often another one is down at first, so that hashes tie. */
export async function diverge(cluster: SimCluster, dice: Dice, trace?: (line: string) => void): Promise<void> {
  const { world, names } = cluster;
  const client = cluster.client('nemesis');
  await settled({ sleep: (ms) => sleep(world, ms) }, () => client.kv.put(KEY, RIGHT));
  const holders = (): string[] => names.filter((name) => stateOf(cluster, name)?.getSync(RECORD) !== undefined);
  if (!(await waitFor(cluster, FLUSH_MS, () => holders().length >= 3 && cluster.isPlaced))) return;
  const [victim, other] = shuffled(holders(), dice) as [string, string];
  const isTie = dice.chance(0.6) && mayBeAbsent(cluster, other, holders().length);
  // A transaction that compares the value puts the replica's revision ahead of the others', or behind them.
  const guard = dice.pick([WRONG, WRONG, RIGHT, undefined]);
  trace?.(`${victim} diverges${isTie ? ` while ${other} is down` : ''}; the guard is "${guard}"`);
  const limitMs = repairLimitMs(cluster, victim);
  cluster.sick.add(victim);
  await changeValue(stateOf(cluster, victim) as GroupState);
  // The restart empties the cache, and starts a comparison.
  cluster.crash(victim, false);
  const stopSupervisor = supervise(cluster, [victim]);
  if (isTie) cluster.crash(other);
  const stop = repeatEvery(cluster, dice.scale(300, 2_000), () => {
    if (guard === undefined) return;
    const compare = [{ key: KEY, target: CompareTarget.VALUE, result: CompareResult.EQUAL, value: guard }];
    client.call(KVService.txn, { compare, success: [{ requestPut: { key: GUARDED_KEY } }] }, 'write').catch(() => {});
  });
  if (isTie) {
    await waitFor(cluster, dice.pick([3_000, TIE_MS, TIE_MS]), () => cluster.corruptMember !== undefined);
    await sleep(world, dice.scale(100, 10_000));
    void cluster.start(other);
  }
  // A snapshot from the leader or a move of the replica removes the wrong value too.
  const isRight = (name: string): boolean => {
    if (!cluster.serves(name)) return false;
    try {
      const record = stateOf(cluster, name)?.getSync(RECORD);
      return record === undefined || RIGHT.equals(decodeCurrent(KEY, record).kv.value);
    } catch {
      // The state is being replaced.
      return false;
    }
  };
  if (await waitFor(cluster, limitMs, () => names.every(isRight) && cluster.corruptMember === undefined))
    cluster.sick.delete(victim);
  else cluster.failures.push(`unavailable: the diverged replica of ${victim} is not repaired within ${limitMs} ms`);
  stop();
  stopSupervisor();
  client.close();
}
