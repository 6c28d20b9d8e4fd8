// Many leases of less than a second, without keys, which are renewed at about the time of their expiry. None may expire
// early, and none may return once it was reported as gone.

import { SessionsService } from '../../../proto/gen/hexkeep.js';
import type { LeaseKeepAliveResponse } from '../../../proto/gen/rpc.js';
import { errors } from '../../../src/errors.js';
import { limits } from '../../../src/limits.js';
import { isTransient } from './cluster-target.js';
import type { Activity, Scene } from './scene.js';

/** Allows for the drift of a leader's clock. */
const TTL_SHARE = 0.95;
const STEPS = 4;

export function sessions(scene: Scene): Activity {
  const { cluster, dice, target } = scene;
  const { world } = cluster;
  const client = cluster.client('holders');
  const hold = async (ttlMs: number): Promise<void> => {
    let renewedMs = world.nowMs;
    const { lease: ID } = await client.call(SessionsService.grant, { ttlMs }, 'write');
    scene.expect(`the validity of the granted TTL of ${ttlMs} ms`, ttlMs >= limits.leaseTtlMsMin, true);
    for (let step = dice.below(STEPS), wasGone = false; step < STEPS; step++) {
      await scene.sleep(ttlMs + dice.pick([-1, -1, 1]) * dice.float() * dice.scale(0, ttlMs));
      const sentMs = world.nowMs;
      const isGone =
        ((await target.call({ method: 'leaseKeepAlive', request: { ID } }, {})) as LeaseKeepAliveResponse).TTL === 0;
      if (wasGone || world.nowMs < renewedMs + TTL_SHARE * ttlMs)
        scene.expect(`the absence of lease ${ID} at ${world.nowMs} ms`, isGone, wasGone);
      [renewedMs, wasGone] = [sentMs, isGone];
    }
  };
  const holders: Promise<void>[] = [];
  const start = (): void => {
    const ttlMs = dice.scale(limits.leaseTtlMsMin - 10, 1_000);
    const refusal = ttlMs < limits.leaseTtlMsMin ? errors.leaseTtlTooShort().message : undefined;
    const failed = (error: Error): void => {
      if (!isTransient(error)) scene.expect('the error of a session', error.message, refusal);
    };
    for (let left = dice.scale(1, 40); left > 0; left--) holders.push(hold(ttlMs).catch(failed));
  };
  return {
    async run() {
      await scene.repeat(2_000, start);
      await Promise.all(holders);
    },
  };
}
