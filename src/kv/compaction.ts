// Cluster-wide compaction: the system group commits the compaction revision, and then every partition applies it.

import { CompactionRequest } from '../../proto/gen/rpc.js';
import { errors } from '../errors.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { withGroupsInUse } from '../placement/routing/router.js';
import type { Timer } from '../runtime/ports.js';
import type { NodeServices } from './node-services.js';

type Services = Pick<NodeServices, 'router' | 'revisions' | 'rerouting'>;

/**
 * `physical` resolves when the compacted history is removed from this member's disk. It is a function so that the
 * promise exists only if a caller awaits it: otherwise a corrupt record would cause an unhandled rejection and end the
 * process.
 */
interface Compacted {
  physical(): Promise<unknown>;
}

const DONE: Compacted = { physical: async () => {} };

/**
 * Resolves when no reader can see history below `revision`. Throws RpcError: compacted, futureRevision. `raw` is the
 * encoded request with its caller, if the request came from a client.
 */
export async function compact(services: Services, revision: number, raw?: Uint8Array): Promise<Compacted> {
  const { router, revisions } = services;
  const payload = raw ?? CompactionRequest.encode({ revision });
  if (revisions !== undefined && revision > revisions.known && revision > (await revisions.current())) {
    throw errors.futureRevision();
  }
  const decided = await propose(router.system, payload);
  if (revisions === undefined) return decided;
  const followed = await withGroupsInUse(services, (groups) =>
    Promise.all(groups.map((group) => follow(group, payload))),
  );
  return { physical: () => Promise.all([decided, ...followed].map((c) => c.physical())) };
}

async function propose(group: GroupHandle, payload: Uint8Array): Promise<Compacted> {
  const { error, response } = await group.propose(CommandKind.compact, payload);
  if (error !== undefined) throw error;
  return response.kind === 'compact' ? { physical: () => response.physical } : DONE;
}

/** Compacts a partition. It counts as success if the partition is already compacted that far. */
async function follow(group: GroupHandle, payload: Uint8Array): Promise<Compacted> {
  try {
    return await propose(group, payload);
  } catch (error) {
    if (errors.compacted.is(error)) return DONE;
    throw error;
  }
}

type WithRuntime = Services & Pick<NodeServices, 'config' | 'runtime'>;

/** Starts the background tasks: auto-compaction, and the completion of interrupted compactions. */
export function startCompaction(services: WithRuntime): { close(): void } {
  const timers = [startAutoCompaction(services), services.revisions && followCompactions(services)];
  return {
    close: () => {
      for (const timer of timers) timer?.cancel();
    },
  };
}

const FOLLOW_MS = 1_000;

/**
 * Completes a compaction whose coordinating node failed midway. Each partition leader periodically checks whether the
 * system group has a higher compaction revision than the partition.
 */
function followCompactions({ router, runtime }: WithRuntime): Timer {
  const following = new Set<GroupHandle>();
  return runtime.timers.every(FOLLOW_MS, () => {
    const revision = router.system.store.compactRevision;
    for (const group of router.groups) {
      if (!group.leadership.ready || group.store.compactRevision >= revision || following.has(group)) continue;
      following.add(group);
      follow(group, CompactionRequest.encode({ revision }))
        .catch((error: unknown) =>
          runtime.logger.warn({ error: String(error) }, 'partition compaction failed; retrying'),
        )
        .finally(() => following.delete(group));
    }
  });
}

const HOUR_MS = 3_600_000;
/** Interval between checks in revision mode, as in etcd. */
const REVISION_CHECK_MS = 5 * 60_000;
/**
 * Revision samples per interval in periodic mode, as in etcd. This sets how precisely the age of a revision is known.
 */
const SAMPLES_PER_INTERVAL = 10;

/** Auto-compaction by age or by number of revisions (etcd's two modes). Only the system group's leader compacts. */
function startAutoCompaction(services: WithRuntime): Timer | undefined {
  const { config, router, revisions, runtime } = services;
  const { clock, timers, logger } = runtime;
  const { system } = router;
  const newest = (): number => revisions?.known ?? system.store.revision;
  let isRunning = false;
  /** Resolves to false if the compaction was skipped or failed. */
  const compactAt = async (revision: number): Promise<boolean> => {
    if (isRunning || !system.leadership.ready || revision <= system.store.compactRevision) return false;
    // A standby is compacted when its source is.
    if (system.store.standby.isReadOnly) return false;
    isRunning = true;
    try {
      await compact(services, revision).catch((error: unknown) => {
        // Ignore the error if another request has already compacted this revision.
        if (!errors.compacted.is(error)) throw error;
      });
      logger.info({ revision }, 'auto-compaction: compacted');
      return true;
    } catch (error) {
      logger.warn({ error: String(error) }, 'auto-compaction failed; retrying');
      return false;
    } finally {
      isRunning = false;
    }
  };

  const mode = config.autoCompaction;
  if (mode.mode === 'off') return undefined;
  if (mode.mode === 'revision') {
    return timers.every(REVISION_CHECK_MS, () => {
      const revision = newest() - mode.retention;
      if (revision > 0) void compactAt(revision);
    });
  }
  const { retentionMs } = mode;
  const intervalMs = Math.min(retentionMs, HOUR_MS);
  let lastMs = clock.monotonicMs();
  // Every member takes samples, so that a new leader knows the age of the history.
  const samples = [{ atMs: lastMs, revision: newest() }];
  return timers.every(intervalMs / SAMPLES_PER_INTERVAL, async () => {
    const nowMs = clock.monotonicMs();
    samples.push({ atMs: nowMs, revision: newest() });
    // Drop samples until the first is the newest one that is older than the retention period.
    while (samples[1] !== undefined && nowMs - samples[1].atMs >= retentionMs) samples.shift();
    const [old] = samples;
    if (old === undefined || nowMs - old.atMs < retentionMs || nowMs - lastMs < intervalMs) return;
    if (await compactAt(old.revision)) lastMs = nowMs;
  });
}
