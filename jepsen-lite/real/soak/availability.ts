// Probes each member with writes and linearizable reads, and judges the waits that no fault explains.

import type { Client } from '../../../src/client/index.js';
import { duration, moment } from '../../report/format.js';
import type { FaultBand } from '../../report/types.js';
import { operate } from '../../workloads/operate.js';
import type { Workload } from '../../workloads/types.js';
import type { RealFaultKind } from '../faults.js';
import { AFTERMATH_MS } from './incidents.js';

/** As in the simulator's check of availability. */
const WAIT_MS_MAX = 3_000;
const FAILED_PERCENT_MAX = 1;
/** Enough to reach every partition. */
const KEYS = 64;
const LOGIN_MS = 10_000;
const RETRY_MS = 100;
const GIVE_UP_MS = 60_000;

/** Every member must keep serving during these faults. Cut and narrow links cause no election, but may delay requests. */
const HARMLESS: readonly RealFaultKind[] = ['repeatedResets', 'moveLeader', 'compact', 'moveSlots', 'reroute'];

/** A put and a get at one member, repeated until both succeed. Times count from the start of the round. */
export interface Probe {
  readonly member: string;
  readonly startMs: number;
  readonly endMs: number;
  /** Why the last failed attempt failed. */
  readonly error?: string | undefined;
}

/** Returns a workload that appends to `probes`. `endpoints` are those of `members`, in the same order. */
export const probing = (members: readonly string[], endpoints: readonly string[], probes: Probe[]): Workload => ({
  name: 'probes',
  what: 'a client of each member writes and reads',
  create(world) {
    const clients = endpoints.map((endpoint, i) => world.client(`c${i}`, { endpoints: [endpoint], retryWrites: true }));
    const loggedIn = new Set<string>();
    return {
      workers: members.length,
      prepare: async () => {},
      async step(worker) {
        const [member, { kv }] = [members[worker.number] as string, clients[worker.number] as Client];
        // The login is not timed: all clients of a round log in at once, and a small member checks one password at a time.
        if (!loggedIn.has(member)) await kv.get('probe', { timeoutMs: LOGIN_MS }).catch(() => {});
        loggedIn.add(member);
        const [key, startMs] = [`probe-${world.random.below(KEYS)}`, world.nowMs()];
        let error: string | undefined;
        const attempt = async (): Promise<string> => {
          try {
            await kv.put(key, member);
            await kv.get(key);
            return key;
          } catch (cause) {
            error = (cause as Error).message;
            throw cause;
          }
        };
        while ((await operate(world, worker, member, key, 'write', attempt)) === undefined) {
          if (world.nowMs() - startMs > GIVE_UP_MS) break;
          await world.sleep(RETRY_MS);
        }
        probes.push({ member, startMs, endMs: world.nowMs(), error });
      },
      finish: async () => {},
      check: () => [],
    };
  },
});

export interface Availability {
  readonly probes: number;
  /** The probes outside disruptive faults and their aftermath, and those of them that got an error. */
  readonly undisturbed: number;
  readonly failed: number;
  /** The longest wait outside faults, and the longest from the end of a fault. Neither includes starvation. */
  readonly waitMs: number;
  readonly recoveryMs: number;
  readonly violations: readonly string[];
}

/** The time within a period that the members or the clients have lost because they could not run. */
export type Starved = (fromMs: number, toMs: number) => number;

/** The parts of a probe during which no fault lasts, each with the fault that has ended last before it. */
function partsOf({ startMs, endMs }: Probe, faults: readonly FaultBand[]): [number, number, FaultBand | undefined][] {
  const parts: [number, number, FaultBand | undefined][] = [];
  let last: FaultBand | undefined;
  for (const next of [...faults.toSorted((a, b) => a.startMs - b.startMs), undefined]) {
    const [fromMs, toMs] = [Math.max(startMs, last?.endMs ?? 0), Math.min(endMs, next?.startMs ?? endMs)];
    if (fromMs < toMs) parts.push([fromMs, toMs, last]);
    if (next !== undefined && next.endMs > (last?.endMs ?? 0)) last = next;
  }
  return parts;
}

export function availability(probes: readonly Probe[], bands: readonly FaultBand[], starved: Starved): Availability {
  const faults = bands.filter(({ kind }) => !HARMLESS.includes(kind as RealFaultKind));
  const runnableMs = (fromMs: number, toMs: number): number => toMs - fromMs - starved(fromMs, toMs);
  const violations: string[] = [];
  const undisturbed: Probe[] = [];
  let [waitMs, recoveryMs] = [0, 0];
  for (const probe of probes) {
    for (const [fromMs, toMs, fault] of partsOf(probe, faults)) {
      const ms = runnableMs(fromMs, toMs);
      const judge = (figureMs: number, when: string, boundMs: number): void => {
        if (figureMs <= boundMs) return;
        violations.push(
          `${probe.member} did not serve for ${duration(figureMs)} ${when}; the bound is ${duration(boundMs)} ` +
            `(a probe from ${moment(probe.startMs)} to ${moment(probe.endMs)}; last error: ${probe.error ?? 'none'})`,
        );
      };
      if (fault === undefined || runnableMs(fault.endMs, fromMs) > AFTERMATH_MS) {
        waitMs = Math.max(waitMs, ms);
        judge(ms, 'without a disruptive fault', WAIT_MS_MAX);
        if (toMs === probe.endMs) undisturbed.push(probe);
      } else if (fromMs === fault.endMs || ms > WAIT_MS_MAX) {
        const sinceMs = runnableMs(fault.endMs, toMs);
        recoveryMs = Math.max(recoveryMs, sinceMs);
        judge(sinceMs, `after the end of ${fault.kind} ${fault.what}`, AFTERMATH_MS);
      }
    }
  }
  // Longer probes have been judged by their wait, because starvation causes timeouts too.
  const failed = undisturbed.filter(
    ({ error, startMs, endMs }) => error !== undefined && endMs - startMs <= WAIT_MS_MAX,
  );
  const failedMax = Math.ceil((undisturbed.length * FAILED_PERCENT_MAX) / 100);
  if (failed.length > failedMax) {
    violations.push(
      `${failed.length} of ${undisturbed.length} probes failed without a disruptive fault; the bound is ${failedMax} ` +
        `(the first at ${failed[0]?.member}: ${failed[0]?.error})`,
    );
  }
  return {
    probes: probes.length,
    undisturbed: undisturbed.length,
    failed: failed.length,
    waitMs,
    recoveryMs,
    violations,
  };
}
