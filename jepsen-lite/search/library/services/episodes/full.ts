// Space runs out. Each call gets its result or the real reason, repeated IDs keep their results, and calls can free space.

import assert from 'node:assert/strict';
import { LimitsService } from '../../../../../proto/gen/hexkeep.js';
import { KVService, SpaceReserve } from '../../../../../proto/gen/rpc.js';
import { Code, op, RpcError } from '../../../../../src/client/index.js';
import { isOutOfSpace } from '../../../../../src/client/recipes/shared/full-store.js';
import { GROUP } from '../keys.js';
import type { Call } from '../records.js';
import { expectDeliveries } from './deliveries.js';
import { expectResult, type Stage } from './stage.js';

/** The `--quota-backend-bytes` of a seed that fills the store. */
export const STORE_BYTES = 1_000_000;
/** The smallest values leave no space for a call, or for its error. */
const BALLAST_BYTES = [50_000, 5_000, 500, 1];
const QUOTA_NAME = 'cells';
/** Members learn within this time of a new limit, and of the usage in the partitions that they lack. */
const REFRESH_MS = 1_500;
const CALL_MS_MAX = 2_000;

/** Writes values of one size until the store refuses them, although they ask for `reserve`. */
async function fill({ scene, timeline }: Stage, reserve: SpaceReserve, bytes: number): Promise<void> {
  for (;;) {
    const success = [op.put(`${scene.namespace}${GROUP}/ballast/${scene.nextId()}`, Buffer.alloc(bytes, '.'))];
    try {
      await timeline.client.call(KVService.txn, { success, reserve }, 'write');
    } catch (error) {
      if (isOutOfSpace(error)) return;
      throw error;
    }
    // A member sees its peers' usage with a delay, and must not overshoot the reserve meanwhile.
    if (scene.cluster.names.length > 1 && bytes === BALLAST_BYTES[0]) await scene.sleep(REFRESH_MS / 5);
  }
}

/** Runs `action` while the keys of the group exceed a quota of their prefix. */
export async function overQuota(stage: Stage, action: () => Promise<void>): Promise<void> {
  const { scene, records, timeline } = stage;
  records.mayBeFull = true;
  const limit = { name: QUOTA_NAME, prefix: Buffer.from(`${scene.namespace}${GROUP}/`), bytes: 1 };
  await timeline.client.call(LimitsService.set, { limit }, 'write');
  await action();
  await timeline.client.call(LimitsService.delete, { name: QUOTA_NAME }, 'write');
}

function expectResultOrRefusal(call: Call): void {
  const { start, outcome, error } = call;
  if (outcome === 'returned') return;
  const isRefusal = error instanceof RpcError && error.code === Code.resourceExhausted && outcome === 'no effect';
  assert(isRefusal, `call ${start} to a full store was told: ${error}`);
}

async function callWithoutSpace(stage: Stage): Promise<void> {
  const { scene, records, fleet } = stage;
  const callSome = (): Promise<Call[]> =>
    scene.overlapping(8, () => {
      const cell = scene.pick(records.cells);
      const owner = scene.chance(0.3) ? fleet.ownerOf(cell) : undefined;
      return (owner ?? fleet.caller).call(cell, { isDirect: owner !== undefined });
    });
  const earlier = await callSome();
  // It is due when the store is full.
  const timer = { name: 'full', delayMs: 2 * REFRESH_MS + 500, task: { kind: 'random' } } as const;
  await fleet.caller.call(scene.pick(records.cells), { task: { kind: 'forward', outgoing: [timer] } });
  await scene.sleep(REFRESH_MS);
  // Calls are stored in the first half of the reserve.
  for (const reserve of [SpaceReserve.NO_RESERVE, SpaceReserve.HALF_RESERVE]) {
    for (const bytes of BALLAST_BYTES) await fill(stage, reserve, bytes);
    await scene.sleep(REFRESH_MS);
    for (const call of await callSome()) expectResultOrRefusal(call);
    expectResultOrRefusal(await fleet.caller.call(scene.pick(records.cells), { isSend: true }));
    await fleet.caller.reader.query(scene.pick(records.cells), 'must succeed');
    for (const { cell, id } of earlier.filter(({ outcome }) => outcome === 'returned'))
      expectResult(await fleet.caller.call(cell, { id }), CALL_MS_MAX, 'a repetition in a full store');
    if (reserve === SpaceReserve.HALF_RESERVE) return;
    const freeing = await fleet.caller.call(scene.pick(records.cells), { task: { kind: 'free' } });
    expectResult(freeing, CALL_MS_MAX, 'which frees space');
  }
}

/** The cluster must have the quota STORE_BYTES. It stays full. */
export function fullStore(stage: Stage): Promise<void> {
  stage.records.mayBeFull = true;
  return callWithoutSpace(stage);
}

export async function fullQuota(stage: Stage): Promise<void> {
  await overQuota(stage, () => callWithoutSpace(stage));
  await stage.fleet.expectRecovery();
  await expectDeliveries(stage);
}
