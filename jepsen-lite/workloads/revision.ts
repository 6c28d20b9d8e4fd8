import { checkRevisions } from '../checkers/revisions.js';
import type { FaultKind } from '../nemesis/types.js';
import { operate, workload } from './operate.js';
import type { World } from './types.js';

const KEYS = 12;
/**
 * Faults under which every member can still reach the node that assigns revisions (the sequencer). Under other faults a
 * partition may keep serving without it, and then its read headers do not reflect other partitions (rule C1).
 */
const CALM: ReadonlySet<FaultKind> = new Set([
  'duplicate',
  'reorder',
  'lateOutcomes',
  'clientsCut',
  'clientsDelay',
  'drift',
  'clockJump',
  'freezeClient',
  'moveLeader',
  'compact',
  'moveReplica',
  'refactor',
  'reroute',
]);

export const reachesSequencer = ({ faults }: World): boolean => [...faults].every((kind) => CALM.has(kind));

export const revision = workload(
  'revision',
  'writes and reads of many keys: revisions are unique and follow real time, whatever the key',
  5,
  (world) => {
    const isCalm = reachesSequencer(world);
    return {
      step(worker, { kv }) {
        const key = `k${world.random.below(KEYS)}`;
        const path = `revision-${key}/x`;
        if (world.random.float() < 0.6) {
          return operate(world, worker, 'write', { key }, 'write', async () => {
            const response = await kv.put(path, '');
            return { key, revision: response.revision };
          });
        }
        return operate(world, worker, 'read', { key }, 'read', async () => {
          const { header, kvs } = await kv.range(path, `${path}\0`);
          return { key, revision: header?.revision ?? 0, modRevision: kvs[0]?.modRevision ?? 0 };
        });
      },
      check: (history) => [checkRevisions(history, world.partitions > 1 && !isCalm)],
    };
  },
);
