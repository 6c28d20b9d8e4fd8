// Samples the members' Prometheus metrics. etcd exports most of the same metrics.

import type { TlsOptions } from '../../../../../src/client/index.js';
import { fetchMetrics, PROBE_TIMEOUT_MS } from '../../../connection/reach.js';

export interface Polled {
  readonly name: string;
  /** The member's client URL; undefined if it has not published one yet. */
  readonly url: string | undefined;
}

/** One member's metrics by name, each summed over all labels. Undefined if the member did not respond. */
export type Counters = ReadonlyMap<string, number> | undefined;

export interface Sample {
  readonly atMs: number;
  readonly members: readonly { readonly name: string; readonly counters: Counters }[];
}

/** The TLS options for a member's URL. */
type TlsFor = (url: string) => TlsOptions | undefined;

/** Parses Prometheus' text format, and sums all series of each metric. */
export function parseMetrics(text: string): ReadonlyMap<string, number> {
  const sums = new Map<string, number>();
  for (const [, name = '', value] of text.matchAll(/^(\w+)(?:\{.*\})? (\S+)/gm)) {
    const number = Number(value);
    if (Number.isFinite(number)) sums.set(name, (sums.get(name) ?? 0) + number);
  }
  return sums;
}

async function fetchCounters(url: string | undefined, tlsFor: TlsFor): Promise<Counters> {
  if (url === undefined) return undefined;
  try {
    const { status, body } = await fetchMetrics(url, tlsFor(url), PROBE_TIMEOUT_MS);
    return status === 200 ? parseMetrics(body) : undefined;
  } catch {
    return undefined;
  }
}

export async function sample(members: readonly Polled[], tlsFor: TlsFor): Promise<Sample> {
  const counters = await Promise.all(members.map(({ url }) => fetchCounters(url, tlsFor)));
  return { atMs: performance.now(), members: members.map(({ name }, i) => ({ name, counters: counters[i] })) };
}
