// etcdserverpb.Maintenance.

import { crc32 } from 'node:zlib';
import {
  AlarmAction,
  type AlarmMember,
  AlarmRequest,
  AlarmType,
  DowngradeAction,
  MaintenanceService,
} from '../../../proto/gen/rpc.js';
import { FIRST_PARTITION } from '../../../proto/slots.js';
import { SnapshotService } from '../../backup/snapshot-stream.js';
import { errors } from '../../errors.js';
import type { NodeServices } from '../../kv/node-services.js';
import type { GroupHandle } from '../../multiraft/types.js';
import { withCaller } from '../../mvcc/apply/authorization.js';
import { CommandKind, type HashResult } from '../../mvcc/types.js';
import { withGroupsInUse } from '../../placement/routing/router.js';
import type { CallContext, RpcMethod } from '../../rpc/handlers.js';
import { coalesced } from '../../runtime/serial.js';
import { clusterVersionOf, reportedBy } from '../../version.js';
import type { Api } from '../api.js';
import { callSignal, pacedSend, whileWanted } from '../streams.js';

/**
 * Of the keys at one revision, on this member alone. Over several partitions it is a cut of the cluster as well: the
 * member asks what it may have missed before it looks, and the hashes of the partitions are hashed in their order.
 */
async function hashKv(services: NodeServices, asked: number): Promise<HashResult> {
  const { router, revisions } = services;
  if (revisions === undefined) return router.system.store.hashKv(asked);
  const now = await revisions.current();
  if (asked > now) throw errors.futureRevision();
  const hashRevision = asked > 0 ? asked : now;
  const parts = await withGroupsInUse(services, async (groups) => {
    await Promise.all(groups.map((group) => group.reader.closedRevision()));
    return Promise.all(groups.map(async ({ id, reader }) => ({ id, ...(await reader.hashKv(hashRevision)) })));
  });
  return { hash: hashOfAll(parts), compactRevision: Math.max(...parts.map((p) => p.compactRevision)), hashRevision };
}

/** Members may differ in which of the partitions that hold nothing they ask: their hash is 0, and changes nothing. */
export function hashOfAll(parts: readonly { readonly id: number; readonly hash: number }[]): number {
  const filled = parts.filter(({ hash }) => hash !== 0);
  const bytes = Buffer.alloc(4 * Math.max(1, ...filled.map(({ id }) => id)));
  for (const { id, hash } of filled) bytes.writeUInt32LE(hash, 4 * (id - FIRST_PARTITION));
  return crc32(bytes);
}

const RELEASE = /^\d+\.\d+(\.\d+)?$/;
const ALARM_NAMES = new Map<number, string>(Object.entries(AlarmType).map(([name, value]) => [value, name]));

/** An alarm as Status reports it: the text that etcd's protobuf library makes of it, last space included. */
function alarmText(alarm: AlarmMember): string {
  return `memberID:${alarm.memberID} alarm:${ALARM_NAMES.get(alarm.alarm) ?? alarm.alarm} `;
}

export function createMaintenanceMethods(api: Api): RpcMethod[] {
  const { interceptor, answers, services } = api;
  const reportedVersion = reportedBy(services.config);
  const { router, memberId } = services;
  const { system } = router;
  const snapshots = new SnapshotService(services);

  async function alarm(request: AlarmRequest, context: CallContext): Promise<readonly AlarmMember[]> {
    if (request.action === AlarmAction.GET) {
      await system.readIndex();
      return system.store.alarms.filter((a) => request.alarm === AlarmType.NONE || a.alarm === request.alarm);
    }
    const payload = withCaller(AlarmRequest.encode(request), services.auth.callerOf(context));
    const result = await system.propose(CommandKind.alarm, payload);
    if (result.error !== undefined) throw result.error;
    return result.response.kind === 'alarm' ? result.response.alarms : [];
  }

  // A request that times out leaves its work running, so retries share one run and do not pile up.
  const defragment = coalesced(async (): Promise<void> => {
    // All groups at once: an encrypted store is compacted as a whole, and then only once.
    const groups = [...new Set([system, ...router.inUse])];
    const outcomes = await Promise.allSettled(groups.map((group) => group.store.defragment()));
    for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
  });

  return [
    interceptor.unary(MaintenanceService.alarm, async (request, context) => {
      // etcd 3.4 answers this one without a header (seen).
      return { header: undefined, alarms: await alarm(request, context) };
    }),
    interceptor.unary(MaintenanceService.status, () => {
      const { main } = router;
      const raft = main.status();
      const problems = system.store.alarms.map(alarmText);
      return {
        header: answers.headerNow(),
        version: reportedVersion,
        dbSize: sum(router.groups.map((g) => g.store.sizeBytes)),
        dbSizeInUse: sum(router.groups.map((g) => g.store.sizeInUseBytes)),
        leader: raft.leader,
        raftIndex: raft.commit,
        raftAppliedIndex: main.store.appliedIndex,
        raftTerm: raft.term,
        errors: raft.leader === 0n ? [errors.noLeader().message, ...problems] : problems,
        isLearner: interceptor.isLearner,
        storageVersion: clusterVersionOf(reportedVersion),
        // Below 0 there is none, as in the flag.
        dbSizeQuota: system.store.quotaBytes || -1,
        // etcdctl 3.6 ends when it is missing.
        downgradeInfo: { enabled: false, targetVersion: '' },
      };
    }),
    interceptor.unary(MaintenanceService.defragment, async (_request, context) => {
      await whileWanted(defragment(), context);
      // Nor this one.
      return { header: undefined };
    }),
    interceptor.unary(MaintenanceService.hash, async () => {
      const { hash } = await hashKv(services, 0);
      return { header: answers.headerNow(), hash };
    }),
    interceptor.unary(MaintenanceService.hashKV, async (request) => {
      const { hash, compactRevision, hashRevision } = await hashKv(services, request.revision);
      return { header: answers.headerNow(), hash, compactRevision, hashRevision };
    }),
    interceptor.serverStream(MaintenanceService.snapshot, (_request, out, context) => {
      const caller = callSignal(context);
      snapshots
        .serve({ header: () => answers.headerNow(), send: pacedSend(out, context), cancelled: () => caller.aborted })
        .then(
          () => out.end(),
          (error: unknown) => out.fail(error),
        );
    }),
    interceptor.unary(MaintenanceService.downgrade, ({ action, version }) => {
      if (action === DowngradeAction.CANCEL) throw errors.noDowngrade();
      if (!RELEASE.test(version)) throw errors.downgradeVersionFormat();
      // Members of any releases work together without being told before.
      throw errors.downgradeVersion();
    }),
    interceptor.unary(MaintenanceService.moveLeader, async (request) => {
      const { main } = router;
      if (!main.leadership.isLeader) throw errors.notLeader();
      const { voters } = main.store.confState;
      if (request.targetID === memberId || !voters.includes(request.targetID)) throw errors.badLeaderTransferee();
      await main.transferLeadership(request.targetID);
      // Whoever asks for that wants this member to lead nothing. Leaders are spread again by and by, so that one that can
      // not be moved is no failure.
      const follow = (group: GroupHandle): boolean =>
        group.leadership.isLeader && group.store.confState.voters.includes(request.targetID);
      const others = [system, ...router.groups].filter((group) => group !== main && follow(group));
      await Promise.allSettled(others.map((group) => group.transferLeadership(request.targetID)));
      return { header: answers.headerNow() };
    }),
  ];
}

const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);
