// etcdserverpb.Maintenance.

import { AlarmOrigin } from '../../../proto/gen/limits.js';
import {
  AlarmAction,
  type AlarmMember,
  AlarmRequest,
  AlarmType,
  DowngradeAction,
  MaintenanceService,
  type StatusResponse,
} from '../../../proto/gen/rpc.js';
import { FIRST_PARTITION } from '../../../proto/slots.js';
import { SnapshotService } from '../../backup/snapshot-stream.js';
import { crc32 } from '../../checksum.js';
import { errors } from '../../errors.js';
import { NEWEST_CLUSTER_VERSION } from '../../features.js';
import { activeAlarms } from '../../kv/alarms.js';
import { completeCompaction } from '../../kv/compaction.js';
import type { NodeServices } from '../../kv/node-services.js';
import { limits } from '../../limits.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import { moveLeader } from '../../multiraft/leadership/move-leader.js';
import { withCaller } from '../../mvcc/apply/authorization.js';
import { hasCorruptAlarm, raisesFence } from '../../mvcc/apply/corrupt-alarm.js';
import { countedBytes } from '../../mvcc/eval/request-checks.js';
import { withOrigin } from '../../mvcc/format/alarm-origin.js';
import { CommandKind, type HashResult } from '../../mvcc/state-machine-types.js';
import { queryStanding } from '../../placement/replicas/partition-status.js';
import { withGroupsInUse } from '../../placement/routing/router.js';
import type { CallContext, RpcMethod } from '../../rpc/handlers.js';
import { clusterVersionOf, reportedBy, VERSION } from '../../version.js';
import type { Api } from '../api.js';
import { StreamSlots } from '../stream-slots.js';
import { untilCancelled } from '../streams.js';

type Services = Pick<NodeServices, 'rerouting' | 'revisions' | 'router'>;

/**
 * Hashes the keys at one revision, and with `withHistory` also the changes since the last compaction. With a single partition this uses only local state. With several, the member first
 * catches up with each partition, so that the hash covers a consistent cut, and then combines their hashes in partition
 * order.
 */
async function hashKv(services: Services, requestedRevision: number, withHistory: boolean): Promise<HashResult> {
  const { router, revisions } = services;
  router.system.store.abandoned.check(requestedRevision);
  if (revisions === undefined) return router.system.store.hashKv(requestedRevision, withHistory);
  for (let attempt = 0; attempt < limits.hashKvAttemptsMax; attempt++) {
    const now = await revisions.current();
    if (requestedRevision > now) throw errors.futureRevision();
    try {
      const result = await hashPartitions(services, requestedRevision > 0 ? requestedRevision : now, withHistory);
      if (result !== undefined) return result;
    } catch (error) {
      // A request for the current revision does not fail because a compaction has overtaken it.
      if (requestedRevision > 0 || !errors.compacted.is(error)) throw error;
    }
  }
  throw errors.timeout();
}

/**
 * A hash of the history depends on the compaction revision, and partitions apply a compaction at different times. Resolves
 * to undefined if only some had applied it, because the result would not be comparable; all have applied it by then.
 */
async function hashPartitions(
  services: Services,
  hashRevision: number,
  withHistory: boolean,
): Promise<HashResult | undefined> {
  const parts = await withGroupsInUse(services, async (groups) => {
    await Promise.all(groups.map((group) => group.reader.closedRevision()));
    return Promise.all(
      groups.map(async (group) => ({ group, id: group.id, ...(await group.reader.hashKv(hashRevision, withHistory)) })),
    );
  });
  const compactRevision = Math.max(...parts.map((part) => part.compactRevision));
  // A partition without data stays so in a compaction. A recovered partition may be ahead of the cluster's compaction.
  const behind = parts.filter((part) => part.hash !== 0 && part.compactRevision < compactRevision);
  if (behind.length > 0 && (await completeCompaction(services.router.system, behind))) return undefined;
  return { hash: hashOfAll(parts), compactRevision, hashRevision };
}

/**
 * Combines partition hashes. Members may differ in which empty partitions they include, so those (hash 0) do not affect
 * the result.
 */
export function hashOfAll(parts: readonly { readonly id: number; readonly hash: number }[]): number {
  const filled = parts.filter(({ hash }) => hash !== 0);
  const bytes = Buffer.alloc(4 * Math.max(1, ...filled.map(({ id }) => id)));
  for (const { id, hash } of filled) bytes.writeUInt32LE(hash, 4 * (id - FIRST_PARTITION));
  return crc32(bytes);
}

const RELEASE = /^\d+\.\d+(\.\d+)?$/;
const ALARM_NAMES = new Map<number, string>(Object.entries(AlarmType).map(([name, value]) => [value, name]));

/** Formats an alarm for Status exactly as etcd's protobuf library does, including the trailing space. */
function alarmText(alarm: AlarmMember): string {
  return `memberID:${alarm.memberID} alarm:${ALARM_NAMES.get(alarm.alarm) ?? alarm.alarm} `;
}

type RaftFields = Pick<StatusResponse, 'leader' | 'raftIndex' | 'raftAppliedIndex'>;

/**
 * All members must report the same group, or tools see two leaders. A member without a replica does not follow the
 * group's leader, so it asks for the status, and reports no leader if none responds.
 */
async function raftStatusOf(group: GroupHandle): Promise<RaftFields> {
  if (group.isHere) {
    const { leader, commit } = group.status();
    return { leader, raftIndex: commit, raftAppliedIndex: group.store.appliedIndex };
  }
  const standing = await queryStanding(group, limits.partitionStatusTimeoutMs, { unconfirmed: true }).catch(
    () => undefined,
  );
  const { leaderMemberId = 0n, appliedIndex = 0 } = standing ?? {};
  return { leader: leaderMemberId, raftIndex: appliedIndex, raftAppliedIndex: appliedIndex };
}

export function createMaintenanceMethods(api: Api): RpcMethod[] {
  const { interceptor, answers, services, serving } = api;
  const reportedVersion = reportedBy(services.config);
  const { router, memberId } = services;
  const { system } = router;
  const snapshots = new SnapshotService(services);
  const snapshotSlots = new StreamSlots(limits.snapshotsForClientsMax, services.runtime.timers);

  async function alarm(request: AlarmRequest, context: CallContext): Promise<readonly AlarmMember[]> {
    if (request.action === AlarmAction.GET) {
      await system.readIndex();
      return activeAlarms(services).filter((a) => request.alarm === AlarmType.NONE || a.alarm === request.alarm);
    }
    if (request.action !== AlarmAction.ACTIVATE && request.action !== AlarmAction.DEACTIVATE)
      throw errors.unknownAlarmAction();
    const alarms = (await repeatedFenceAlarm(request)) ?? (await logAlarm(request, context));
    // A repetition does this too, because the first request may have timed out before this step.
    if (raisesFence(system.store, request)) await services.auth.raiseFences();
    return alarms;
  }

  /** The active alarm that `request` repeats, if logging it again would raise the fence and so invalidate every JWT. */
  async function repeatedFenceAlarm(request: AlarmRequest): Promise<AlarmMember[] | undefined> {
    if (!raisesFence(system.store, request)) return undefined;
    await system.readIndex();
    const { memberID, alarm } = request;
    return hasCorruptAlarm(system.store.alarms, memberID) ? [{ memberID, alarm }] : undefined;
  }

  async function logAlarm(request: AlarmRequest, context: CallContext): Promise<readonly AlarmMember[]> {
    const command = withOrigin(AlarmRequest.encode(request), AlarmOrigin.BY_OPERATOR);
    const payload = withCaller(command, services.auth.callerOf(context));
    const result = await system.propose(CommandKind.alarm, payload);
    if (result.error !== undefined) throw result.error;
    return result.response.kind === 'alarm' ? result.response.alarms : [];
  }

  return [
    interceptor.unary(MaintenanceService.alarm, async (request, context) => {
      const alarms = await alarm(request, context);
      return { header: answers.headerNow(), alarms };
    }),
    interceptor.unary(MaintenanceService.status, async () => {
      const raft = await raftStatusOf(router.main);
      // etcd never reports 0, and etcdctl divides by this size from 3.6 on.
      const dbSize = Math.max(1, countedBytes(router.groups));
      const problems = activeAlarms(services).map(alarmText);
      return {
        header: answers.headerNow(),
        version: reportedVersion,
        dbSize,
        // The difference is what a defragmentation would free. `dbSize` is logical, and shrinks with a compaction.
        dbSizeInUse: dbSize,
        ...raft,
        raftTerm: answers.term,
        errors: raft.leader === 0n ? [errors.noLeader().message, ...problems] : problems,
        isLearner: serving.isLearner,
        storageVersion: clusterVersionOf(reportedVersion),
        // A negative value means no quota, as with --quota-backend-bytes.
        dbSizeQuota: system.store.quotaBytes || -1,
        // etcdctl 3.6 crashes if this field is missing.
        downgradeInfo: { enabled: false, targetVersion: '' },
        details: {
          release: VERSION,
          clusterVersion: system.store.clusterVersion,
          newestClusterVersion: NEWEST_CLUSTER_VERSION,
        },
      };
    }),
    interceptor.unary(MaintenanceService.defragment, async (_request, context) => {
      await untilCancelled(services.defragment(context.deadlineMs), context);
      // etcd sends this response without a header.
      return { header: undefined };
    }),
    interceptor.unary(MaintenanceService.hash, async () => {
      const { hash, hashRevision } = await hashKv(services, 0, true);
      // As in etcd, the header names the hashed revision: clients compare the hashes of members whose headers agree.
      return { header: answers.header(hashRevision), hash };
    }),
    interceptor.unary(MaintenanceService.hashKV, async (request) => {
      // etcd repeats a hash after a compaction at its revision, because every compaction reads all data. Here the hash
      // leaves out the history instead.
      const withHistory = request.withHistory === true;
      const { hash, compactRevision, hashRevision } = await hashKv(services, request.revision, withHistory);
      const header = request.revision > 0 ? answers.headerNow() : answers.header(hashRevision);
      return { header, hash, compactRevision, hashRevision };
    }),
    interceptor.serverStream(MaintenanceService.snapshot, ({ plaintext }, out, context) =>
      snapshotSlots.serve(out, context, (send, signal) =>
        snapshots.serve({ header: () => answers.headerNow(), send, cancelled: () => signal.aborted, plaintext }),
      ),
    ),
    interceptor.unary(MaintenanceService.downgrade, ({ action, version }) => {
      if (action === DowngradeAction.CANCEL) throw errors.noDowngrade();
      if (!RELEASE.test(version)) throw errors.downgradeVersionFormat();
      // No target version is accepted: members of different releases interoperate without a downgrade step.
      throw errors.downgradeVersion();
    }),
    interceptor.unary(MaintenanceService.moveLeader, async (request) => {
      if (!router.main.leadership.isLeader) throw errors.notLeader();
      if (request.targetID !== memberId) await moveLeader(router, request.targetID);
      return { header: answers.headerNow() };
    }),
  ];
}
