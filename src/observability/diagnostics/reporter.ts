// What one member knows about its own condition.

import type {
  BackupReport,
  GroupReport,
  GrowthReport,
  MemberReport,
  RepairReport,
  SlowRequest,
} from '../../../proto/gen/diagnostics.js';
import { type BackupSchedule, type BackupStats, backupLimits } from '../../backup/continuous/settings.js';
import type { Repository } from '../../backup/repository/repository.js';
import { CODE_NAMES } from '../../errors.js';
import { NEWEST_CLUSTER_VERSION } from '../../features.js';
import type { NodeServices } from '../../kv/node-services.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import { countedBytes, movedBytesOf } from '../../mvcc/eval/request-checks.js';
import { spaceNeedsOf } from '../../placement/space/shortfalls.js';
import type { ProcessInspector } from '../../runtime/ports.js';
import { within } from '../../runtime/within.js';
import { VERSION } from '../../version.js';
import type { Figures } from '../metrics/figures.js';
import { type SlowRequests, STAGES } from '../requests/slow-request.js';
import { PeerHistory } from './peer-history.js';
import { RangeReaders } from './range-readers.js';
import { type Levels, Sampler } from './sampler.js';
import { settingsOf } from './settings.js';
import { SlowWatchers } from './slow-watchers.js';
import { alarmName, Timeline } from './timeline.js';

export type ReporterServices = Pick<
  NodeServices,
  | 'config'
  | 'historyBound'
  | 'holds'
  | 'crossPartitionWrites'
  | 'disks'
  | 'driver'
  | 'growth'
  | 'memberId'
  | 'peer'
  | 'router'
  | 'runtime'
  | 'watch'
>;

const SLOW_REQUESTS_WINDOW_MS = 60_000;
const CROSS_PARTITION_WINDOW_SECONDS = 15;
/** A stalled disk must not hold up the report that names it. */
const FILE_SYSTEM_TIMEOUT_MS = 500;

export interface ReporterSources {
  readonly figures: Figures;
  readonly slowRequests: Pick<SlowRequests, 'recent'>;
  readonly log: { readonly writePendingMs: number };
  readonly backup?:
    | {
        readonly stats: BackupStats;
        readonly schedule: BackupSchedule | undefined;
        readonly keys: Pick<Repository, 'keyName' | 'canRead'>;
      }
    | undefined;
  readonly repairs?: (Omit<RepairReport, 'cause'> & { readonly cause?: string }) | undefined;
  readonly standby?: { readonly health: MemberReport['standby'] } | undefined;
  readonly inspector?: ProcessInspector | undefined;
}

export class Reporter {
  readonly sampler: Sampler;
  readonly timeline: Timeline;
  readonly peers: PeerHistory;
  readonly readers: RangeReaders;
  readonly #watchers: SlowWatchers;
  readonly #services: ReporterServices;
  readonly #sources: ReporterSources;
  readonly #startedMs: number;
  /** The member's count of cross-partition writes at each of the last polls, oldest first. */
  readonly #crossPartitionWrites: number[] = [];

  constructor(services: ReporterServices, sources: ReporterSources) {
    const { clock } = services.runtime;
    this.#services = services;
    this.#sources = sources;
    this.#startedMs = clock.monotonicMs();
    this.sampler = new Sampler(sources.figures, () => this.#levels(), clock);
    this.timeline = new Timeline(services);
    this.peers = new PeerHistory(services, sources.figures.peers);
    this.readers = new RangeReaders(clock);
    this.#watchers = new SlowWatchers(services.watch, clock);
  }

  /** Call it once a second. */
  poll(): void {
    const counts = this.#crossPartitionWrites;
    if (counts.push(this.#services.crossPartitionWrites()) > CROSS_PARTITION_WINDOW_SECONDS) counts.shift();
    this.peers.poll();
    this.#watchers.poll();
    this.timeline.poll();
    this.sampler.poll(this.#services.runtime.workload.busy);
  }

  async report(): Promise<MemberReport> {
    const { memberId, config, router, runtime, historyBound, holds } = this.#services;
    const { machine } = this.#sources.figures;
    const read = async <T>(list: Promise<readonly T[]> | undefined): Promise<readonly T[]> =>
      list === undefined ? [] : within(list, FILE_SYSTEM_TIMEOUT_MS, runtime.timers).catch(() => []);
    const [certificates, tlsFiles, disks] = await Promise.all([
      read(machine?.certificates()),
      read(machine?.tlsFiles()),
      read(machine?.disks()),
    ]);
    const timeMs = Math.round(runtime.clock.wallMs());
    const recent = this.sampler.recent();
    const { sizeBytes, inUseBytes, quotaBytes, keys, revision } = recent;
    const { memberTable, alarms } = router.system.store;
    const compactRevision = Math.max(0, ...router.groups.map(({ store }) => store.compactRevision));
    const hasAutoCompaction = config.autoCompaction.mode !== 'off' || config.compactsBeforeQuota === true;
    return {
      memberId,
      name: config.name,
      version: VERSION,
      clusterVersion: router.system.store.clusterVersion,
      newestClusterVersion: NEWEST_CLUSTER_VERSION,
      timeMs,
      uptimeMs: Math.round(runtime.clock.monotonicMs() - this.#startedMs),
      isLearner: memberTable.members.get(memberId)?.isLearner === true,
      settings: settingsOf(config),
      recent,
      peers: this.peers.reports(),
      groups: [...new Set([router.system, ...router.inUse])].map((group) => this.#groupReport(group)),
      store: {
        sizeBytes,
        inUseBytes,
        quotaBytes,
        keys,
        revision,
        compactRevision,
        hasAutoCompaction,
        movedBytes: movedBytesOf(router.groups),
        earlyCompactions: historyBound?.compactions ?? 0,
        earlyCompactionAgeMs: Math.round(runtime.clock.monotonicMs() - (historyBound?.lastMs ?? this.#startedMs)),
        holds: holds?.lagging.map(({ holder, revision, ageMs }) => ({ holder, revision, ageMs })) ?? [],
        ...this.sampler.growth(),
      },
      alarms: alarms.map(({ memberID, alarm }) => ({ memberId: memberID, alarm: alarmName(alarm) })),
      slowWatchers: this.#watchers.reports(),
      standby: this.#sources.standby?.health,
      backup: this.#backupReport(),
      certificates: [...certificates],
      refusedFiles: tlsFiles.flatMap(({ use, file, refusal }) => (refusal ? [{ use, file, ...refusal }] : [])),
      slowRequests: this.slowRequests().filter((request) => request.timeMs > timeMs - SLOW_REQUESTS_WINDOW_MS),
      readers: this.readers.recent(),
      elections: this.timeline.elections,
      disks: disks.map(({ directory, availableBytes, sizeBytes }) => ({ directory, availableBytes, sizeBytes })),
      syncPendingMs: Math.round(this.#sources.log.writePendingMs),
      typicalSyncMs: this.#services.disks.typicalSyncMs,
      diskStall: this.#services.disks.stall ?? '',
      isDiskFull: this.#services.disks.isFull,
      conversionProblem: '',
      repair: this.#repairReport(),
      growth: this.#growthReport(),
    };
  }

  #growthReport(): GrowthReport {
    const { router, growth, driver } = this.#services;
    const counts = this.#crossPartitionWrites;
    const crossing = ((counts.at(-1) ?? 0) - (counts[0] ?? 0)) / Math.max(1, counts.length - 1);
    const indivisible = growth?.indivisible ?? [];
    return {
      replicationFactor: router.groups.length > 1 ? router.system.store.placement.replicationFactor : 0,
      splitsAutomatically: growth !== undefined,
      indivisible: indivisible.map(({ partition, goal, reason }) => ({ partition, isLarge: goal === 'space', reason })),
      crossPartitionWritesPerSecond: Math.round(crossing),
      spaceNeeds: driver !== undefined && router.system.leadership.ready ? spaceNeedsOf(driver.view()) : [],
    };
  }

  #repairReport(): RepairReport | undefined {
    const { repairs } = this.#sources;
    if (repairs === undefined || repairs.completed === 0) return undefined;
    const { completed, completedMs, cause = '', oldStatePath } = repairs;
    return { completed, completedMs: Math.round(completedMs), cause, oldStatePath };
  }

  slowRequests(): SlowRequest[] {
    return this.#sources.slowRequests.recent().map((request) => ({
      timeMs: Math.round(request.atMs),
      member: this.#services.config.name,
      method: request.method.slice(request.method.lastIndexOf('.') + 1),
      user: request.user,
      address: request.remote,
      key: request.key,
      rangeEnd: request.rangeEnd,
      requestBytes: request.requestBytes,
      responseBytes: request.responseBytes,
      durationMicros: Math.round(1_000 * request.durationMs),
      stages: STAGES.flatMap((name) => {
        const ms = request.stages[name];
        return ms === undefined ? [] : { name, durationMicros: Math.max(0, Math.round(1_000 * ms)) };
      }),
      error: request.code === 0 ? '' : (CODE_NAMES[request.code] ?? String(request.code)),
    }));
  }

  #groupReport(group: GroupHandle): GroupReport {
    const { id, isHere, store, leadership } = group;
    if (!isHere) {
      const voters = [...(this.#services.router.system.store.placement.voters.get(id) ?? [])];
      return {
        group: id,
        isHere,
        voters,
        votersOutgoing: [],
        leaderMemberId: 0n,
        term: 0,
        commitIndex: 0,
        appliedIndex: 0,
      };
    }
    return {
      group: id,
      isHere,
      voters: [...store.confState.voters],
      votersOutgoing: [...store.confState.votersOutgoing],
      leaderMemberId: leadership.leader,
      term: leadership.term,
      commitIndex: group.status().commit,
      appliedIndex: store.appliedIndex,
    };
  }

  #backupReport(): BackupReport | undefined {
    if (this.#sources.backup === undefined) return undefined;
    const { stats, schedule, keys } = this.#sources.backup;
    const { isActive, lastFullMs } = stats;
    return {
      isActive,
      lagMs: Math.round(stats.lagMs(this.#services.runtime.clock)),
      lastFullMs: Math.round(lastFullMs),
      failures: Object.values(stats.failures).reduce((sum, count) => sum + count, 0),
      fullIntervalMs: Math.round(schedule?.fullIntervalMs ?? backupLimits.fullIntervalMsDefault),
      lastDivergenceMs: Math.round(stats.lastDivergenceMs),
      lastGapMs: Math.round(stats.lastGap?.timeMs ?? 0),
      lastGapAfter: stats.lastGap?.after ?? 0,
      interruptedAfter: stats.isInterrupted ? stats.revision : 0,
      key: keys.keyName,
      neededKeys: [...stats.neededKeys],
      lackedKeys: stats.neededKeys.filter((name) => !keys.canRead(name)),
    };
  }

  #levels(): Levels {
    const { router, watch } = this.#services;
    const sum = (value: (store: GroupHandle['store']) => number): number =>
      router.groups.reduce((total, { store }) => total + value(store), 0);
    return {
      memoryBytes: this.#sources.inspector?.residentBytes() ?? 0,
      sizeBytes: countedBytes(router.groups),
      inUseBytes: sum((store) => store.sizeInUseBytes),
      quotaBytes: router.system.store.quotaBytes,
      keys: sum((store) => store.keyCount),
      revision: Math.max(...router.groups.map(({ store }) => store.revision)),
      watchers: watch.watchers,
      slowWatchers: watch.slowWatchers,
      leases: sum((store) => store.leaseCount),
      peerRoundTripMicros: Math.max(0, ...this.peers.reports().map((peer) => peer.roundTripMicros)),
    };
  }
}
