// A node's metrics. They have etcd's names where the meaning is the same, and `hexkeep_*` names otherwise. Values that
// are always available are read at scrape time, so they cost nothing on the request path.

import { Registry } from '@prometheus-io/client';
import { AlarmType } from '../../proto/gen/rpc.js';
import type { BackupStats } from '../backup/continuous/settings.js';
import type { KeysInUse } from '../disk/encryption/open-disk.js';
import type { CheckCounters } from '../divergence/checker.js';
import { acknowledgedWritesOf } from '../kv/acknowledged-writes.js';
import { activeAlarms } from '../kv/alarms.js';
import type { NodeServices } from '../kv/node-services.js';
import { operationCountsOf } from '../kv/operation-counts.js';
import { withoutSwitchover } from '../mvcc/apply/corrupt-alarm.js';
import { countedBytes } from '../mvcc/eval/request-checks.js';
import { isSettled } from '../placement/replicas/planner.js';
import type { CallObserver } from '../rpc/handlers.js';
import type { RecordFile } from '../runtime/ports.js';
import { Health } from '../server/health.js';
import { hidesTenantNames } from '../server/quotas/visibility.js';
import type { MessageObserver } from '../server/request-observer.js';
import { isCorrupt } from '../server/serving.js';
import { minorOf, reportedBy, VERSION } from '../version.js';
import { addBackupMetrics } from './backup-metrics.js';
import { CallMetrics } from './call-metrics.js';
import { addDivergenceMetrics } from './divergence-metrics.js';
import {
  addDiskLatency,
  addDiskSpace,
  addDiskState,
  type StateWrites,
  type SyncTimes,
} from './metrics/disk-metrics.js';
import type { Figures, Machine } from './metrics/figures.js';
import { LateHeartbeats } from './metrics/late-heartbeats.js';
import { addLeaderless } from './metrics/leaderless.js';
import { addLeaseMetrics } from './metrics/lease-metrics.js';
import { addLockMetrics } from './metrics/lock-queues.js';
import { addWatchMetrics } from './metrics/watch-metrics.js';
import { addGroupCounters, addPeerCounters, type GroupCounters, type TransportCounters } from './multiraft-metrics.js';
import { addPartitionMetrics } from './partition-metrics.js';
import { addProcessMetrics, addTickMetrics, type TickTimes } from './process-metrics.js';
import { addRequestMetrics, type RequestCounters } from './requests/request-metrics.js';
import { type Definition, Sources } from './sources.js';
import { addStandbyMetrics, type StandbyLag } from './standby-metrics.js';

type Services = Pick<
  NodeServices,
  | 'auth'
  | 'config'
  | 'diskBytes'
  | 'disks'
  | 'driver'
  | 'failuresTolerated'
  | 'historyBound'
  | 'holds'
  | 'jobs'
  | 'lessor'
  | 'links'
  | 'memberId'
  | 'peer'
  | 'revisions'
  | 'router'
  | 'runsSinceMs'
  | 'runtime'
  | 'watch'
>;

export interface Metrics {
  /** For RpcListenerOptions.observer. */
  readonly observer: CallObserver & MessageObserver;
  readonly figures: Figures;
  /** Every metric except `process_*` and `nodejs_*`. */
  readonly definitions: readonly Definition[];
  readonly contentType: string;
  /** Returns all metrics in the Prometheus text format. */
  text(): Promise<string>;
  healthChecked(healthy: boolean): void;
}

export interface MetricsOptions extends RequestCounters {
  /** Whether to include `process_*` and `nodejs_*`. Turn it off where many nodes share a process. Default true. */
  readonly process?: boolean;
  readonly health?: Health;
  readonly checks?: CheckCounters;
  readonly repairs?: { readonly completed: number; readonly completedMs: number };
  readonly standby?: StandbyLag | undefined;
  /** Undefined if the member has no backup target. */
  readonly backup?: BackupStats | undefined;
  readonly groups?: readonly GroupCounters[];
  readonly transport?: TransportCounters;
  /** The results of PeerProbes. */
  readonly probed?: Figures['peers'] | undefined;
  readonly machine?: Machine | undefined;
  readonly log?: SyncTimes;
  readonly state?: StateWrites;
  readonly ticks?: TickTimes;
  readonly auditFile?: Pick<RecordFile, 'written' | 'lost'> | undefined;
  /** Undefined if encryption at rest is off. */
  readonly encryption?: KeysInUse | undefined;
}

function addServer(sources: Sources, services: Services): void {
  const { system } = services.router;
  let leader = system.leadership.leader;
  let leaderChanges = leader === 0n ? 0 : 1;
  system.onLeadership((now) => {
    if (now.leader !== 0n && now.leader !== leader) leaderChanges++;
    leader = now.leader;
  });
  const reportedVersion = reportedBy(services.config);
  sources.info('etcd_server_version', 'Which version is running.', 'server_version', reportedVersion);
  sources.info(
    'etcd_cluster_version',
    'The etcd version that the cluster reports.',
    'cluster_version',
    minorOf(reportedVersion),
  );
  sources.info(
    'etcd_server_id',
    'Server or member ID in hexadecimal format.',
    'server_id',
    services.memberId.toString(16),
  );
  sources.info('hexkeep_version', 'Which version of hexkeep is running.', 'version', VERSION);
  sources.gauge(
    'hexkeep_cluster_version',
    'The cluster version, which rises when an upgrade is finished.',
    () => system.store.clusterVersion,
  );
  sources.gauge('etcd_server_is_leader', 'Whether or not this member is a leader.', () =>
    system.leadership.isLeader ? 1 : 0,
  );
  sources.gauge('etcd_server_is_learner', 'Whether or not this member is a learner.', () =>
    system.store.memberTable.members.get(services.memberId)?.isLearner === true ? 1 : 0,
  );
  sources.gauge(
    'hexkeep_members_leaving',
    'Members whose removal is in progress.',
    () => system.store.memberTable.leaving.size,
  );
  sources.gauge(
    'hexkeep_member_failures_tolerated',
    'How many more members may fail before the system group or a partition loses its quorum.',
    () => services.failuresTolerated(),
  );
  sources.gauge('hexkeep_replicas_moving', 'Partitions whose voters do not yet match the placement table.', () =>
    movingIn(services),
  );
  sources.gauge(
    'hexkeep_replicas_waiting_bytes',
    "The size of the missing replicas for which no member has space. Only the system group's leader reports it.",
    () => (services.driver?.waiting ?? []).reduce((total, { bytes }) => total + bytes, 0),
  );
  sources.counter('etcd_server_leader_changes_seen_total', 'The number of leader changes seen.', () => leaderChanges);
  sources.gauge('etcd_server_proposals_committed_total', 'The total number of consensus proposals committed.', () =>
    sum(services, (group) => group.status().commit),
  );
  sources.gauge('etcd_server_proposals_applied_total', 'The total number of consensus proposals applied.', () =>
    sum(services, (group) => group.store.appliedIndex),
  );
  sources.gauge(
    'etcd_server_quota_backend_bytes',
    'Current backend storage quota size in bytes.',
    () => system.store.quotaBytes,
  );
}

function addLeaders(sources: Sources, health: Health): void {
  sources.gauge(
    'etcd_server_has_leader',
    'Whether the system group and every partition in use have a leader.',
    async () => Number([...(await health.leaders()).values()].every(Boolean)),
  );
  sources.gauges('hexkeep_group_has_leader', 'Whether a group in use has a leader.', 'group', async () =>
    Array.from(await health.leaders(), ([id, hasLeader]) => [String(id), Number(hasLeader)] as const),
  );
}

function sum(services: Services, value: (group: NodeServices['router']['system']) => number): number {
  return services.router.groups.reduce((total, group) => total + value(group), 0);
}

function movingIn({ router }: Services): number {
  const { voters } = router.system.store.placement;
  return router.groups.filter(
    ({ id, isHere, store }) => isHere && !isSettled(store.confState, voters.get(id) ?? store.confState.voters),
  ).length;
}

function addMvcc(sources: Sources, services: Services): void {
  let puts = 0;
  let deletes = 0;
  for (const group of services.router.groups) {
    group.store.onEvents(({ events }) => {
      for (const event of events) {
        if (event.type === 'put') puts++;
        else deletes++;
      }
    });
  }
  sources.counter('etcd_mvcc_put_total', 'Total number of puts seen by this member.', () => puts);
  sources.counter('etcd_mvcc_delete_total', 'Total number of deletes seen by this member.', () => deletes);
  const counts = operationCountsOf(services.router);
  sources.counter(
    'etcd_mvcc_range_total',
    'Ranges, compares and lookups of previous values in the requests that this member has served.',
    () => counts.ranges,
  );
  sources.counter(
    'etcd_mvcc_txn_total',
    'Transactions and other requests with several operations on keys that this member has served.',
    () => counts.txns,
  );
  sources.counter(
    'hexkeep_reads_missing_own_writes_total',
    'Serializable reads that may lack a write which this member had acknowledged, because a partition was unavailable.',
    () => acknowledgedWritesOf(services).incompleteReads,
  );
  sources.counter(
    'hexkeep_history_scans_total',
    'Reads at a revision older than the log of created and deleted keys, which may scan their whole range.',
    () => sum(services, (group) => group.store.historyScans),
  );
  sources.counter(
    'hexkeep_watch_skipped_changes_total',
    'Changes of other keys that watches have read from history while catching up.',
    () => sum(services, (group) => group.store.skippedChanges),
  );
  sources.gauge('etcd_mvcc_db_total_size_in_bytes', 'Bytes that count against the space quota.', () =>
    countedBytes(services.router.groups),
  );
  sources.gauge('etcd_mvcc_db_total_size_in_use_in_bytes', 'Equal to the total size, which has no free pages.', () =>
    countedBytes(services.router.groups),
  );
  sources.gauge(
    'hexkeep_compactable_history_bytes',
    'The part of the total size that this member compacts before it fills the quota; 0 without --compact-before-quota.',
    () => services.historyBound?.historyBytes ?? 0,
  );
  sources.counter(
    'hexkeep_early_compactions_total',
    'Compactions that this member has made because history would have filled its quota.',
    () => services.historyBound?.compactions ?? 0,
  );
  const heldSeconds = (isStandby: boolean): number => {
    const holds = services.holds?.waitedFor.filter((hold) => hold.isStandby === isStandby) ?? [];
    return Math.max(0, ...holds.map(({ ageMs }) => ageMs / 1_000));
  };
  sources.gauges(
    'hexkeep_compaction_held_seconds',
    'Time since the last progress of a `backup` or a `standby` for which a timed compaction waits; 0 if it waits for none.',
    'kind',
    () => [
      ['backup', heldSeconds(false)],
      ['standby', heldSeconds(true)],
    ],
  );
  sources.gauge('etcd_debugging_mvcc_keys_total', 'Total number of keys.', () =>
    sum(services, (group) => group.store.keyCount),
  );
  sources.counters(
    'hexkeep_key_index_misses_total',
    'Disk reads that the key index could not avoid: of a missing key, or of a bucket or a whole range for a count.',
    'kind',
    () =>
      (['key', 'bucket', 'range'] as const).map((kind) => [
        kind,
        sum(services, ({ store }) => store.indexMisses[kind]),
      ]),
  );
  sources.gauge('etcd_debugging_mvcc_current_revision', 'The current revision of store.', () =>
    Math.max(...services.router.groups.map((group) => group.store.revision)),
  );
  sources.gauge('etcd_debugging_mvcc_compact_revision', 'The revision of the last compaction in store.', () =>
    Math.max(...services.router.groups.map((group) => group.store.compactRevision)),
  );
}

function addEvictions(sources: Sources, { auth, lessor }: Services): void {
  sources.counters(
    'hexkeep_cache_evictions_total',
    "Entries that a full cache has dropped, and whose next use needs a new check: valid tokens, a stream's permissions for leases, or leases that remote partitions have accepted.",
    'kind',
    () => [
      ['tokens', auth.evictedTokens],
      ['lease_permissions', auth.evictedLeaseChecks],
      ['lease_stubs', lessor.evictedStubs],
    ],
  );
}

function addAlarms(sources: Sources, services: Services): void {
  sources.gauges('hexkeep_alarm_active', 'Whether any member of the cluster has this alarm.', 'alarm', () =>
    (['NOSPACE', 'CORRUPT'] as const).map((name) => [
      name,
      Number(withoutSwitchover(activeAlarms(services)).some(({ alarm }) => alarm === AlarmType[name])),
    ]),
  );
}

function addJobs(sources: Sources, { jobs }: Services): void {
  sources.gauges(
    'hexkeep_job_last_success_timestamp_seconds',
    'When a run of a background job last succeeded on this member; 0 if never. A job runs only when it has work.',
    'task',
    () => Array.from(jobs.statuses, ([name, { lastSuccessMs }]) => [name, lastSuccessMs / 1_000]),
  );
  sources.counters('hexkeep_job_failures_total', 'Failed runs of a background job, which are retried.', 'task', () =>
    Array.from(jobs.statuses, ([name, { failures }]) => [name, failures]),
  );
}

function addCertificates(sources: Sources, machine: Machine): void {
  sources.gauges(
    'hexkeep_certificate_expiry_timestamp_seconds',
    'When a certificate in use expires, in seconds since the epoch.',
    'certificate',
    async () => (await machine.certificates()).map(({ use, expiresMs }) => [use, expiresMs / 1_000] as const),
  );
  sources.gauges(
    'hexkeep_certificate_file_refused',
    'Whether a changed TLS file is not in use, so that a restart would fail or load a certificate that others refuse.',
    'certificate',
    async () => (await machine.tlsFiles()).map(({ use, refusal }) => [use, refusal === undefined ? 0 : 1] as const),
  );
}

/** Creates a separate registry for each node. */
export function createMetrics(services: Services, options: MetricsOptions = {}): Metrics {
  const registry = new Registry();
  const sources = new Sources(registry);
  const { router, runtime } = services;
  const { machine, probed = new Map() } = options;
  let healthy = 0;
  let unhealthy = 0;
  addServer(sources, services);
  addRequestMetrics(sources, options);
  const { health = new Health(services) } = options;
  addLeaders(sources, health);
  addLeaderless(sources, new Set([router.system, ...router.groups]), runtime.clock);
  addAlarms(sources, services);
  addJobs(sources, services);
  sources.gauge('hexkeep_member_corrupt', 'Whether a CORRUPT alarm affects the clients of this member.', () =>
    Number(isCorrupt(services)),
  );
  sources.counter(
    'hexkeep_state_repairs_total',
    'Repairs of the state of this member from its peers. The count survives restarts.',
    () => options.repairs?.completed ?? 0,
  );
  sources.gauge(
    'hexkeep_state_repair_timestamp_seconds',
    'When the state of this member was last repaired, in seconds since the epoch, or 0.',
    () => (options.repairs?.completedMs ?? 0) / 1_000,
  );
  if (options.standby !== undefined) addStandbyMetrics(sources, services, options.standby);
  if (options.checks !== undefined) addDivergenceMetrics(sources, options.checks);
  if (options.backup !== undefined) addBackupMetrics(sources, options.backup, services.runtime.clock);
  addMvcc(sources, services);
  addEvictions(sources, services);
  addWatchMetrics(sources, services.watch, runtime.clock);
  addLeaseMetrics(sources, services);
  addLockMetrics(sources, router.groups, runtime.clock);
  addPartitionMetrics(sources, router, () => services.revisions?.known ?? 0);
  sources.counter('etcd_server_health_success', 'The total number of successful health checks', () => healthy);
  sources.counter('etcd_server_health_failures', 'The total number of failed health checks', () => unhealthy);
  addDiskState(sources, services);
  const disk = addDiskLatency(sources, options, runtime.clock);
  if (machine !== undefined) {
    addDiskSpace(sources, machine, services);
    addCertificates(sources, machine);
  }
  if (options.groups !== undefined) addGroupCounters(sources, options.groups);
  if (options.transport !== undefined) addPeerCounters(sources, services.memberId, options.transport, probed);
  const tickDelay = addTickMetrics(sources, options.ticks, new LateHeartbeats(services));
  const { auditFile } = options;
  if (auditFile !== undefined) {
    sources.counter('hexkeep_audit_records_total', 'Records written to the audit log.', () => auditFile.written);
    sources.counter(
      'hexkeep_audit_records_lost_total',
      'Audit records dropped because they could not be written to disk.',
      () => auditFile.lost,
    );
  }
  const { encryption } = options;
  if (encryption !== undefined) {
    sources.gauges(
      'hexkeep_encryption_data_key',
      'ID of the data key that encrypts new writes, labelled with the name of the key that wraps it.',
      'key',
      () => [[encryption.name, encryption.current.id]],
    );
  }
  if (options.process ?? true) addProcessMetrics(registry);
  sources.counter(
    'hexkeep_metric_series_dropped_total',
    'Series left out of scrapes because a label had more values than its bound.',
    () => sources.dropped,
  );
  const observer = new CallMetrics(sources, () => hidesTenantNames(services));

  return {
    observer,
    figures: { ...disk, tickDelay, calls: observer.figures, peers: probed, machine },
    definitions: sources.definitions,
    contentType: registry.contentType,
    text: () => registry.metrics(),
    healthChecked(ok) {
      if (ok) healthy++;
      else unhealthy++;
    },
  };
}
