// Serves this member's reports to the others, and collects theirs (docs/design/observability.md).

import {
  type DoctorResponse,
  EventsResponse,
  LogsResponse,
  MemberReport,
  MemberSamples,
  type PeerReport,
  type ReportResponse,
  type SamplesResponse,
  SlowRequestsResponse,
} from '../../../proto/gen/diagnostics.js';
import { EMPTY } from '../../../proto/wire.js';
import { errors } from '../../errors.js';
import type { NodeServices } from '../../kv/node-services.js';
import { PeerMethod } from '../../multiraft/group-handle.js';
import type { Clock } from '../../runtime/ports.js';
import { within } from '../../runtime/within.js';
import type { DiagnosticsSource } from '../../server/diagnostics-source.js';
import type { RequestObserver } from '../../server/request-observer.js';
import type { UsageReports } from '../../server/usage-reports.js';
import { diagnose } from '../doctor/doctor.js';
import { needsStoredUsage } from '../doctor/storage-checks.js';
import { MemberCall } from './member-calls.js';
import { Profiler } from './profiler.js';
import { redactLogLine } from './redaction.js';
import { Reporter, type ReporterServices, type ReporterSources } from './reporter.js';
import { SAMPLE_INTERVAL_MS } from './sampler.js';
import { storedUsage } from './stored-usage.js';
import { mergeEvents } from './timeline.js';

type Services = ReporterServices & Pick<NodeServices, 'jobs'>;

const POLL_MS = 1_000;
const SHARED_MS = 1_000;
const USAGE_TIMEOUT_MS = 1_500;
const METRICS_TIMEOUT_MS = 2_000;
const LOGS_TIMEOUT_MS = 4_000;

export interface DiagnosticsSources extends ReporterSources {
  readonly metricsText: () => Promise<string>;
  readonly usage: Pick<UsageReports, 'stored'>;
}

/** Callers share a running `work` and its result for `sharedMs`, so the cost does not grow with their number. */
function shared<T>(clock: Clock, work: () => Promise<T>, sharedMs = SHARED_MS): () => Promise<T> {
  let result: Promise<T> | undefined;
  let untilMs = 0;
  return () => {
    if (result !== undefined && clock.monotonicMs() < untilMs) return result;
    untilMs = Number.POSITIVE_INFINITY;
    result = work().finally(() => {
      untilMs = clock.monotonicMs() + sharedMs;
    });
    return result;
  };
}

export class Diagnostics implements DiagnosticsSource {
  readonly report: () => Promise<ReportResponse>;
  readonly doctor: () => Promise<DoctorResponse>;
  readonly samples: () => Promise<SamplesResponse>;
  readonly events: () => Promise<EventsResponse>;
  readonly slowRequests: () => Promise<SlowRequestsResponse>;
  readonly #services: Services;
  readonly #sources: DiagnosticsSources;
  readonly #reporter: Reporter;
  readonly #profiler: Profiler;
  readonly #logsCall: MemberCall;
  readonly #logs = new Map<bigint, () => Promise<Uint8Array>>();

  constructor(services: Services, sources: DiagnosticsSources) {
    const { clock, timers } = services.runtime;
    const reporter = new Reporter(services, sources);
    this.#services = services;
    this.#sources = sources;
    this.#reporter = reporter;
    this.#profiler = new Profiler(sources.inspector, services.runtime);
    // A timer would change the schedules of simulated members, which have no inspector.
    if (sources.inspector) services.jobs.onEveryMember('diagnostics-sample', POLL_MS, () => reporter.poll());

    const reports = new MemberCall(services, PeerMethod.memberReport, async () =>
      MemberReport.encode(await reporter.report()),
    );
    const collect = async (): Promise<ReportResponse> => {
      const { responses, absent } = await reports.all(EMPTY);
      return { reports: responses.map(({ body }) => MemberReport.decode(body)), absent };
    };
    // An operator who checks again has just changed something, and must not get the earlier result.
    this.report = shared(clock, collect, 0);
    this.doctor = shared(clock, () => this.#diagnose(collect), 0);

    const samples = new MemberCall(services, PeerMethod.memberSamples, () =>
      MemberSamples.encode({ samples: reporter.sampler.samples }),
    );
    this.samples = shared(clock, async () => {
      const { responses, absent } = await samples.all(EMPTY);
      const members = responses.map(({ body, ...member }) => ({ ...MemberSamples.decode(body), ...member }));
      return { members, absent, intervalMs: SAMPLE_INTERVAL_MS };
    });

    const events = new MemberCall(services, PeerMethod.memberEvents, () =>
      EventsResponse.encode({ events: reporter.timeline.events }),
    );
    this.events = shared(clock, async () => {
      const { responses, absent } = await events.all(EMPTY);
      return { events: mergeEvents(responses.flatMap(({ body }) => EventsResponse.decode(body).events)), absent };
    });

    const slow = new MemberCall(services, PeerMethod.memberSlowRequests, () =>
      SlowRequestsResponse.encode({ requests: reporter.slowRequests() }),
    );
    this.slowRequests = shared(clock, async () => {
      const { responses, absent } = await slow.all(EMPTY);
      const requests = responses.flatMap(({ body }) => SlowRequestsResponse.decode(body).requests);
      return { requests: requests.sort((a, b) => b.timeMs - a.timeMs), absent };
    });

    this.#logsCall = new MemberCall(services, PeerMethod.memberLogs, async () => {
      const metrics = await within(sources.metricsText(), METRICS_TIMEOUT_MS, timers).catch(() => '');
      return LogsResponse.encode({ lines: services.runtime.logger.recentLines?.().map(redactLogLine) ?? [], metrics });
    });
  }

  /** Must be notified of every unary request. */
  get observer(): RequestObserver {
    return this.#reporter.readers;
  }

  /** Call it once the member has joined its cluster. */
  joined(): void {
    this.#reporter.timeline.start();
    this.#reporter.sampler.forgetStartup();
  }

  peers(): PeerReport[] {
    return this.#reporter.peers.reports();
  }

  logs(member: bigint): Promise<Uint8Array> {
    const { memberId, router, runtime } = this.#services;
    if (member !== memberId && !router.system.store.memberTable.members.has(member)) throw errors.memberNotFound();
    const fetchLogs =
      this.#logs.get(member) ?? shared(runtime.clock, () => this.#logsCall.one(member, EMPTY, LOGS_TIMEOUT_MS));
    // Only the last member's response is retained.
    this.#logs.clear();
    this.#logs.set(member, fetchLogs);
    return fetchLogs();
  }

  profile(durationMs: number, onCancel: (stop: () => void) => void): Promise<Uint8Array> {
    return this.#profiler.profile(durationMs, onCancel);
  }

  close(): void {
    this.#profiler.close();
  }

  async #diagnose(collect: () => Promise<ReportResponse>): Promise<DoctorResponse> {
    const { config, runtime } = this.#services;
    const startMs = Math.round(runtime.clock.wallMs());
    const { reports, absent } = await collect();
    const endMs = Math.round(runtime.clock.wallMs());
    if (reports.length === 0) throw errors.timeout();
    // Without the usage, a finding only lacks the prefix.
    const stored = needsStoredUsage(reports)
      ? await within(storedUsage(this.#sources.usage, USAGE_TIMEOUT_MS), USAGE_TIMEOUT_MS, runtime.timers).catch(
          () => undefined,
        )
      : undefined;
    return diagnose({ collector: config.name, startMs, endMs, reports, absent, stored });
  }
}
