// The Diagnostics service (proto/diagnostics.proto). Samples are fetched in increments and kept here.

import type { Recipe } from '../../src/client/recipes/status/search.js';
import { num } from '../model/format.js';
import { cached, call } from './gateway.js';

export interface AbsentMember {
  readonly member_id: string;
  readonly name?: string;
  /** Omitted for DISCONNECTED. */
  readonly reason?: 'DISCONNECTED' | 'NO_RESPONSE' | 'NOT_STARTED' | 'FAILED';
  readonly error?: string;
}

/** Omitted for NOTE. */
export type Severity = 'NOTE' | 'WARNING' | 'CRITICAL';

export interface Finding {
  readonly check?: string;
  readonly severity?: Severity;
  readonly summary?: string;
  readonly cause?: string;
  readonly action?: string;
  readonly members?: readonly string[];
  /** Only in the findings that the page adds. */
  readonly recipe?: Recipe;
}

export const isProblem = ({ severity = 'NOTE' }: Finding): boolean => severity !== 'NOTE';

export interface DoctorResponse {
  readonly findings?: readonly Finding[];
  readonly checks?: readonly string[];
  readonly members?: number;
  readonly members_responding?: number;
  readonly failures_tolerated?: number;
  readonly time_ms?: string;
}

type SampleField =
  | 'time_ms'
  | 'duration_ms'
  | 'reads'
  | 'writes'
  | 'failures'
  | `${'read' | 'write' | 'sync'}_${'p50' | 'p99'}_micros`
  | 'loop_delay_p99_micros'
  | 'busy_percent'
  | 'memory_bytes'
  | 'size_bytes'
  | 'in_use_bytes'
  | 'keys'
  | 'watchers'
  | 'slow_watchers'
  | 'leases'
  | 'peer_round_trip_micros';

export type Sample = { readonly [field in SampleField]?: string | number };

export interface ClusterEvent {
  readonly time_ms?: string;
  /** Omitted for ELECTION. */
  readonly kind?: string;
  readonly severity?: Severity;
  readonly text?: string;
  readonly member_id?: string;
  readonly seen_by?: readonly string[];
}

export interface SlowRequest {
  readonly time_ms?: string;
  readonly member?: string;
  readonly method?: string;
  readonly user?: string;
  readonly address?: string;
  readonly key?: string;
  readonly range_end?: string;
  readonly request_bytes?: string;
  readonly response_bytes?: string;
  readonly duration_micros?: string;
  readonly stages?: readonly { readonly name?: string; readonly duration_micros?: string }[];
  readonly error?: string;
}

interface WithAbsent {
  readonly absent?: readonly AbsentMember[];
}

const HOUR_MS = 3_600_000;

export const fetchFindings = (): Promise<DoctorResponse> => call('hexkeep/diagnostics/doctor');

export const fetchSlowRequests = (): Promise<WithAbsent & { readonly requests?: readonly SlowRequest[] }> =>
  call('hexkeep/diagnostics/slowrequests');

export const fetchEvents = (): Promise<WithAbsent & { readonly events?: readonly ClusterEvent[] }> =>
  call('hexkeep/diagnostics/events');

export interface History {
  readonly intervalMs: number;
  /** By member ID, oldest first. A dead member's samples stay for as long as the page is open. */
  readonly samples: ReadonlyMap<string, readonly Sample[]>;
  /** The time of the newest sample; 0 if there is none. The browser's clock may differ from the members'. */
  readonly endMs: number;
}

interface SamplesResponse {
  readonly members?: readonly { readonly member_id: string; readonly samples?: readonly Sample[] }[];
  readonly interval_ms?: string;
}

const samples = new Map<string, readonly Sample[]>();
const newestOf = (id: string): number => num(samples.get(id)?.at(-1)?.time_ms);
let sinceMs = 0;
let responders = '';

export const fetchHistory: () => Promise<History> = cached(2_000, async () => {
  const request = (): Promise<SamplesResponse> => call('hexkeep/diagnostics/samples', { since_ms: String(sinceMs) });
  const idsIn = ({ members = [] }: SamplesResponse): string[] => members.map(({ member_id }) => member_id);
  let response = await request();
  // A member that was unreachable has samples from before `sinceMs` that the page lacks.
  if (sinceMs > 0 && idsIn(response).some((id) => !responders.includes(` ${id} `))) {
    sinceMs = 0;
    response = await request();
  }
  responders = ` ${idsIn(response).join(' ')} `;
  for (const { member_id: id, samples: added = [] } of response.members ?? []) {
    const known = (samples.get(id) ?? []).filter(
      ({ time_ms }) => added.length === 0 || num(time_ms) < num(added[0]?.time_ms),
    );
    samples.set(id, [...known, ...added]);
  }
  const endMs = Math.max(0, ...[...samples.keys()].map(newestOf));
  for (const [id, all] of samples)
    samples.set(
      id,
      all.filter(({ time_ms }) => num(time_ms) > endMs - HOUR_MS),
    );
  const newest = idsIn(response)
    .map(newestOf)
    .filter((timeMs) => timeMs > 0);
  sinceMs = newest.length === 0 ? 0 : Math.min(...newest);
  return { intervalMs: num(response.interval_ms) || 10_000, samples, endMs };
});
