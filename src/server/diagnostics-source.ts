// What the Diagnostics service needs from src/observability/diagnostics, which is a layer above it.

import type {
  DoctorResponse,
  EventsResponse,
  PeerReport,
  ReportResponse,
  SamplesResponse,
  SlowRequestsResponse,
} from '../../proto/gen/diagnostics.js';

/** Responses are shared between callers and must not be modified. */
export interface DiagnosticsSource {
  doctor(): Promise<DoctorResponse>;
  report(): Promise<ReportResponse>;
  samples(): Promise<SamplesResponse>;
  events(): Promise<EventsResponse>;
  slowRequests(): Promise<SlowRequestsResponse>;
  peers(): PeerReport[];
  /** Resolves to an encoded LogsResponse. */
  logs(member: bigint): Promise<Uint8Array>;
  profile(durationMs: number, onCancel: (stop: () => void) => void): Promise<Uint8Array>;
}
