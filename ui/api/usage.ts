// The Usage service (proto/usage.proto).

import type { Bytes } from '../model/bytes.js';
import { call } from './gateway.js';

export interface StoredSize {
  readonly keys?: string;
  readonly live_bytes?: string;
  readonly history_bytes?: string;
  readonly total_bytes?: string;
}

export interface StoredPrefix {
  readonly prefix?: string;
  readonly size?: StoredSize;
  readonly error_bytes?: string;
  readonly is_key?: boolean;
  readonly children?: readonly StoredPrefix[];
  readonly other?: StoredSize;
}

export interface Stored {
  readonly root?: StoredPrefix;
  readonly groups?: readonly StoredPrefix[];
  readonly age_ms?: string;
  readonly missing_partitions?: readonly number[];
  readonly pending?: boolean;
  readonly progress_percent?: number;
}

const SCAN_WAIT_MS = 1_000;

/** One level below `prefix`. The server cancels its scan soon after `signal` aborts; the result is then undefined. */
export async function fetchStored(
  prefix: Bytes,
  options: { readonly order: string; readonly refresh: boolean; readonly signal: AbortSignal },
  onProgress: (percent: number) => void,
): Promise<Stored | undefined> {
  for (let { refresh } = options; !options.signal.aborted; refresh = false) {
    const request = { prefix: btoa(prefix), order: options.order, refresh, wait_ms: SCAN_WAIT_MS };
    const stored = await call<Stored>('hexkeep/usage/stored', request);
    if (stored.pending !== true) return stored;
    onProgress(stored.progress_percent ?? 0);
  }
  return undefined;
}

export type TrafficCounts = {
  readonly [field in 'reads' | 'writes' | 'sent_bytes' | 'written_bytes' | 'watches' | 'load' | 'load_error']?: string;
};

export interface CallerTraffic {
  readonly name?: string;
  readonly address?: string;
  readonly prefix?: string;
  readonly counts?: TrafficCounts;
}

export interface KeyTraffic {
  readonly key?: string;
  readonly is_prefix?: boolean;
  readonly caller?: string;
  readonly counts?: TrafficCounts;
}

export interface Traffic {
  readonly window_ms?: string;
  readonly total?: TrafficCounts;
  readonly callers?: readonly CallerTraffic[];
  readonly prefixes?: readonly KeyTraffic[];
  readonly hot_keys?: readonly KeyTraffic[];
  readonly missing_members?: readonly string[];
}

export const fetchTraffic = (prefix: Bytes, order: string): Promise<Traffic> =>
  call('hexkeep/usage/traffic', { prefix: btoa(prefix), order });
