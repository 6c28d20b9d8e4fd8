// The ways in which space runs out, and how much may be written beyond each.

import assert from 'node:assert/strict';
import { LimitsService } from '../../../../proto/gen/hexkeep.js';
import { KVService, SpaceReserve } from '../../../../proto/gen/rpc.js';
import { op } from '../../../../src/client/index.js';
import { isOutOfSpace } from '../../../../src/client/recipes/shared/full-store.js';
import { limits } from '../../../../src/limits.js';
import type { Scene } from '../scene.js';
import { TENANT } from './recipes.js';

export const QUOTAS = ['keys', 'bytes', 'historyBytes', 'leasesMax', 'store'] as const;
export type Quota = (typeof QUOTAS)[number];

/** The `--quota-backend-bytes` of a seed that fills the store. */
export const STORE_BYTES = 1_000_000;
/** The size of a value that fills a quota of bytes. */
const BALLAST_BYTES = 50_000;
/** The keys that one request adds against a quota of keys. */
const BALLAST_KEYS = 32;
/** Members learn within this time of a new limit, and of the usage in the partitions that they lack. */
const REFRESH_MS = 1_500;

/** The size of one request of `addBallast`, and of the whole reserve, in the unit of the quota. */
function amountsOf(quota: Quota): { readonly request: number; readonly reserve: number } {
  if (quota === 'keys') return { request: BALLAST_KEYS, reserve: limits.quotaReserveKeysMin };
  if (quota === 'leasesMax') return { request: 1, reserve: limits.quotaReserveLeasesMin };
  return { request: BALLAST_BYTES, reserve: limits.quotaReserveBytesMin };
}

/** Writes keys that stay. Resolves to false if that is refused for lack of space. */
async function addBallast(scene: Scene, quota: Quota, reserve: SpaceReserve): Promise<boolean> {
  const { observer } = scene;
  const options = quota === 'leasesMax' ? { lease: (await observer.lease.grant(100_000)).id } : {};
  const value = Buffer.alloc(amountsOf(quota).request === BALLAST_BYTES ? BALLAST_BYTES : 0);
  const put = () => op.put(`${scene.namespace}${TENANT}ballast/${scene.nextId()}`, value, options);
  const success = Array.from({ length: quota === 'keys' ? BALLAST_KEYS : 1 }, put);
  try {
    await observer.call(KVService.txn, { success, reserve }, 'write');
    return true;
  } catch (error) {
    if (!isOutOfSpace(error)) throw error;
    return false;
  }
}

/** Leaves no space for ordinary writes, whatever the workers free. */
export async function exhaust(scene: Scene, quota: Quota): Promise<void> {
  // Each start of a service's worker leaves the history of 64 lanes, and no reserve helps against a limit so far below the usage.
  if (quota === 'historyBytes') await scene.observer.kv.compact((await scene.observer.kv.put('mark', '')).revision);
  await addBallast(scene, quota, SpaceReserve.NO_RESERVE);
  if (quota !== 'store') {
    const limit = { name: 'tenant', prefix: Buffer.from(scene.namespace + TENANT), [quota]: 1 };
    await scene.observer.call(LimitsService.set, { limit }, 'write');
    await scene.sleep(REFRESH_MS);
  }
  for (let requests = 0; await addBallast(scene, quota, SpaceReserve.NO_RESERVE); requests++)
    assert(requests * BALLAST_BYTES < STORE_BYTES, 'ordinary writes exceed the quota');
}

/** A client that asks for the reserve without freeing anything must be stopped at its end. */
export async function expectBoundedReserve(scene: Scene, quota: Quota): Promise<void> {
  const { request, reserve } = amountsOf(quota);
  let added = 0;
  for (const [level, share] of [
    [SpaceReserve.NO_RESERVE, 0],
    [SpaceReserve.HALF_RESERVE, 0.5],
    [SpaceReserve.FULL_RESERVE, 1],
  ] as const) {
    while (await addBallast(scene, quota, level)) {
      added += request;
      assert(share > 0 && added <= share * reserve + request, `${added} ${quota} were written with reserve ${level}`);
      scene.enter('the end of the reserve');
      // A member sees its peers' usage with a delay.
      if (scene.cluster.names.length > 1) await scene.sleep(REFRESH_MS);
    }
  }
}
