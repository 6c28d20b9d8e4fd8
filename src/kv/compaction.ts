// Cluster-wide compaction: the system group commits the compaction revision, and then every partition applies it.

import { CompactionRequest } from '../../proto/gen/rpc.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { isUnavailable } from '../runtime/retry.js';
import type { NodeServices } from './node-services.js';

type Services = Pick<NodeServices, 'router' | 'revisions'>;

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
 * Resolves when no available partition serves history below `revision`. The others follow when they have a leader again.
 * Throws RpcError: compacted, futureRevision. `raw` is the encoded request with its caller, if the request came from a
 * client.
 */
export async function compact(services: Services, revision: number, raw?: Uint8Array): Promise<Compacted> {
  const { router, revisions } = services;
  const payload = raw ?? CompactionRequest.encode({ revision });
  if (revisions !== undefined && revision > revisions.known && revision > (await revisions.current())) {
    throw errors.futureRevision();
  }
  const decided = await propose(router.system, payload);
  if (revisions === undefined) return decided;
  // This member has applied the system group's log up to the compaction, so it knows every partition with older history.
  const followed = await Promise.all(
    router.inUse.map((group) =>
      follow(group, payload, limits.allPartitionsTimeoutMs).catch((error: unknown) =>
        isUnavailable(error) ? DONE : Promise.reject(error),
      ),
    ),
  );
  return { physical: () => Promise.all([decided, ...followed].map((c) => c.physical())) };
}

/** Like `compact`, but resolves to false if another request has already compacted this revision. */
export async function compactUnlessDone(services: Services, revision: number): Promise<boolean> {
  try {
    await compact(services, revision);
    return true;
  } catch (error) {
    if (errors.compacted.is(error)) return false;
    throw error;
  }
}

async function propose(group: GroupHandle, payload: Uint8Array, timeoutMs?: number): Promise<Compacted> {
  const { error, response } = await group.propose(CommandKind.compact, payload, timeoutMs);
  if (error !== undefined) throw error;
  return response.kind === 'compact' ? { physical: () => response.physical } : DONE;
}

/** Compacts a partition. It counts as success if the partition is already compacted that far. */
async function follow(group: GroupHandle, payload: Uint8Array, timeoutMs?: number): Promise<Compacted> {
  try {
    return await propose(group, payload, timeoutMs);
  } catch (error) {
    if (errors.compacted.is(error)) return DONE;
    throw error;
  }
}

/** Applies the newest compaction to the partitions that report an older one. Resolves to whether there were any. */
export async function completeCompaction(
  system: GroupHandle,
  reports: readonly { readonly group: GroupHandle; readonly compactRevision: number }[],
): Promise<boolean> {
  await system.readIndex();
  const revision = system.store.compactRevision;
  const behind = reports.filter(({ compactRevision }) => compactRevision < revision);
  await Promise.all(behind.map(({ group }) => follow(group, CompactionRequest.encode({ revision }))));
  return behind.length > 0;
}

type WithRuntime = Services & Pick<NodeServices, 'config' | 'runtime' | 'jobs' | 'historyBound' | 'holds'>;

const FOLLOW_MS = 1_000;

/** Starts auto-compaction, and the job that completes a compaction in the partitions that missed it. */
export function startCompaction(services: WithRuntime): void {
  const { router, revisions, jobs } = services;
  const { store } = router.system;
  startAutoCompaction(services);
  services.historyBound?.start();
  if (revisions === undefined) return;
  jobs.periodic({
    name: 'partition-compaction',
    groups: router.groups,
    intervalMs: FOLLOW_MS,
    due: (group) => group.store.compactRevision < store.compactRevision && store.compactRevision,
    run: (_, revision, group) => follow(group, CompactionRequest.encode({ revision })),
  });
}

const HOUR_MS = 3_600_000;
/** Interval between checks in revision mode, as in etcd. */
const REVISION_CHECK_MS = 5 * 60_000;
/**
 * Revision samples per interval in periodic mode, as in etcd. This sets how precisely the age of a revision is known.
 */
const SAMPLES_PER_INTERVAL = 10;

/** Compacts up to `due`, but not past what a backup or a standby has copied. */
async function compactCopied(services: WithRuntime, due: number): Promise<void> {
  const { holds, router, runtime } = services;
  const revision = (await holds?.allowedRevision(due)) ?? due;
  for (const { holder, revision: copiedRevision, ageMs } of holds?.waitedFor ?? []) {
    const fields = { holder, copiedRevision, secondsSinceProgress: Math.round(ageMs / 1_000), dueRevision: due };
    runtime.logger.info(fields, 'auto-compaction: waiting for a backup or a standby');
  }
  if (revision <= Math.max(0, router.system.store.compactRevision)) return;
  await compactUnlessDone(services, revision);
  runtime.logger.info({ revision }, 'auto-compaction: compacted');
}

/** Auto-compaction by age or by number of revisions (etcd's two modes). Only the system group's leader compacts. */
function startAutoCompaction(services: WithRuntime): void {
  const { config, router, revisions, runtime, jobs } = services;
  const { clock } = runtime;
  const { store } = router.system;
  const mode = config.autoCompaction;
  if (mode.mode === 'off') return;
  const newest = (): number => revisions?.known ?? store.revision;
  let lastMs = clock.monotonicMs();
  const start = (intervalMs: number, target: () => number): void =>
    jobs.periodic({
      name: 'auto-compaction',
      intervalMs,
      due() {
        const revision = target();
        return revision > Math.max(0, store.compactRevision) && revision;
      },
      async run(_, revision) {
        const beganMs = clock.monotonicMs();
        await compactCopied(services, revision);
        lastMs = beganMs;
      },
    });
  if (mode.mode === 'revision') return start(REVISION_CHECK_MS, () => store.abandoned.before(newest(), mode.retention));
  const { retentionMs } = mode;
  const intervalMs = Math.min(retentionMs, HOUR_MS);
  // Every member takes samples, so that a new leader knows the age of the history.
  const samples = [{ atMs: lastMs, revision: newest() }];
  start(intervalMs / SAMPLES_PER_INTERVAL, () => {
    const nowMs = clock.monotonicMs();
    samples.push({ atMs: nowMs, revision: newest() });
    // Drop samples until the first is the newest one that is older than the retention period.
    while (samples[1] !== undefined && nowMs - samples[1].atMs >= retentionMs) samples.shift();
    const [old] = samples;
    return old === undefined || nowMs - old.atMs < retentionMs || nowMs - lastMs < intervalMs ? 0 : old.revision;
  });
}
