// Compaction of the cluster: the system group decides, every partition follows.

import { CompactionRequest } from '../../proto/gen/rpc.js';
import { errors } from '../errors.js';
import type { GroupHandle } from '../multiraft/types.js';
import { CommandKind } from '../mvcc/types.js';
import { withGroupsInUse } from '../placement/routing/router.js';
import type { Timer } from '../runtime/ports.js';
import type { NodeServices } from './node-services.js';

type Services = Pick<NodeServices, 'router' | 'revisions' | 'rerouting'>;

/**
 * `physical` resolves when what was compacted is gone from this member's disk. Only who waits for it makes the promise: one
 * that nobody waits for would end the process when a damaged record is met.
 */
interface Compacted {
  physical(): Promise<unknown>;
}

const DONE: Compacted = { physical: async () => {} };

/**
 * Resolves when history below `revision` is gone for every reader. Throws RpcError: compacted, futureRevision.
 * `raw`: the encoded request with its caller, if a client made it.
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

/** A partition that was compacted as far by somebody else has done its part. */
async function follow(group: GroupHandle, payload: Uint8Array): Promise<Compacted> {
  try {
    return await propose(group, payload);
  } catch (error) {
    if (errors.compacted.is(error)) return DONE;
    throw error;
  }
}

type WithRuntime = Services & Pick<NodeServices, 'config' | 'runtime'>;

/** What compacts without being asked. */
export function startCompaction(services: WithRuntime): { close(): void } {
  const timers = [compactItself(services), services.revisions && followCompactions(services)];
  return {
    close: () => {
      for (const timer of timers) timer?.cancel();
    },
  };
}

const FOLLOW_MS = 1_000;

/**
 * Completes what a node that failed in the middle of a compaction left undone: leaders of partitions look whether
 * the system group has decided more than their partition knows.
 */
function followCompactions({ router, runtime }: WithRuntime): Timer {
  const following = new Set<GroupHandle>();
  return runtime.timers.every(FOLLOW_MS, () => {
    const revision = router.system.store.compactRevision;
    for (const group of router.groups) {
      if (!group.leadership.ready || group.store.compactRevision >= revision || following.has(group)) continue;
      following.add(group);
      follow(group, CompactionRequest.encode({ revision }))
        .catch((error: unknown) => runtime.logger.warn({ error: String(error) }, 'compaction is repeated'))
        .finally(() => following.delete(group));
    }
  });
}

const HOUR_MS = 3_600_000;
/** How often the revision mode looks (etcd's figure). */
const REVISION_CHECK_MS = 5 * 60_000;
/** Samples in one interval of the periodic mode: how finely age is known (etcd's figure). */
const SAMPLES_PER_INTERVAL = 10;

/** By age or by number of revisions (etcd's two modes), at the leader of the group that decides. */
function compactItself(services: WithRuntime): Timer | undefined {
  const { config, router, revisions, runtime } = services;
  const { clock, timers, logger } = runtime;
  const { system } = router;
  const newest = (): number => revisions?.known ?? system.store.revision;
  let isRunning = false;
  /** Resolves to whether `revision` is compacted now. */
  const compactAt = async (revision: number): Promise<boolean> => {
    if (isRunning || !system.leadership.ready || revision <= system.store.compactRevision) return false;
    isRunning = true;
    try {
      await compact(services, revision).catch((error: unknown) => {
        // Somebody else did it.
        if (!errors.compacted.is(error)) throw error;
      });
      logger.info({ revision }, 'auto-compaction: compacted');
      return true;
    } catch (error) {
      logger.warn({ error: String(error) }, 'auto-compaction failed; it will be repeated');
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
  // Noted on every member, so that a new leader knows how old its history is.
  const samples = [{ atMs: lastMs, revision: newest() }];
  return timers.every(intervalMs / SAMPLES_PER_INTERVAL, async () => {
    const nowMs = clock.monotonicMs();
    samples.push({ atMs: nowMs, revision: newest() });
    // The first sample stays the newest one that is old enough.
    while (samples[1] !== undefined && nowMs - samples[1].atMs >= retentionMs) samples.shift();
    const [old] = samples;
    if (old === undefined || nowMs - old.atMs < retentionMs || nowMs - lastMs < intervalMs) return;
    if (await compactAt(old.revision)) lastMs = nowMs;
  });
}
