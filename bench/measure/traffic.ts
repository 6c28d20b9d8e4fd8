// Measures peer traffic (from the members' metrics) and event-loop wake-ups (from /proc).

import { readFileSync } from 'node:fs';
import { metricsOf, sum } from './member-metrics.js';

export interface Traffic {
  /** Peer frames sent; NaN if the server does not count them. */
  readonly frames: number;
  readonly bytes: number;
  readonly wakeUps: number;
}

const FRAMES = /^hexkeep_peer_sent_frames_total\{.*\} (\S+)$/gm;
const BYTES = /^etcd_network_peer_sent_bytes_total\{.*\} (\S+)$/gm;

/** Voluntary context switches of the main thread: how often the event loop went idle and woke up again. */
function wakeUpsOf(pid: number): number {
  const status = readFileSync(`/proc/${pid}/status`, 'latin1');
  return Number(/^voluntary_ctxt_switches:\s+(\d+)/m.exec(status)?.[1] ?? 0);
}

async function total(endpoints: readonly string[], pids: readonly number[]): Promise<Traffic> {
  const all = await metricsOf(endpoints);
  return {
    frames: sum(all, FRAMES),
    bytes: sum(all, BYTES),
    wakeUps: pids.reduce((count, pid) => count + wakeUpsOf(pid), 0),
  };
}

/** Starts counting and returns a function that reports the traffic since then. */
export async function measureTraffic(
  endpoints: readonly string[],
  pids: readonly number[],
): Promise<() => Promise<Traffic>> {
  const before = await total(endpoints, pids);
  return async () => {
    const { frames, bytes, wakeUps } = await total(endpoints, pids);
    return { frames: frames - before.frames, bytes: bytes - before.bytes, wakeUps: wakeUps - before.wakeUps };
  };
}
