// Turns the readings of one run into its figures, and decides whether they can be trusted.

import type { CpuUse } from '../measure/cpu.js';
import { percentiles } from '../measure/latencies.js';
import { OTHER_CORES_MAX } from '../measure/measure.js';
import { type Interval, requestsWithin } from './callers.js';
import type { Reading } from './member/agent.js';
import { type Cost, ROLES, type Role, type Sample } from './results.js';

/** The fraction of a run that an emulated member may lose by waiting for a real core. */
const LATE_MAX = 0.1;
/** Above this utilization, the real machine or the load generator's thread limits the throughput. */
const UTILIZATION_MAX = 0.9;
/** While V8 still compiles the workload, the event loops get less than this fraction of the members' CPU time. */
const LOOP_SHARE_MIN = 0.5;

export interface Observation {
  readonly slowdown: number;
  readonly cores: number;
  readonly interval: Interval;
  readonly requests: readonly Interval[];
  readonly cpu: Pick<CpuUse, 'seconds' | 'serversUs' | 'generatorUs' | 'otherCores'>;
  /** These lists have an element for each member. etcd's members have no roles. */
  readonly before: readonly Reading[];
  readonly after: readonly Reading[];
  readonly roles: readonly Role[];
}

/** How much a total of each member has grown per real millisecond. */
const ratesOf = ({ before, after }: Observation, name: keyof Reading): number[] =>
  after.map((last, i) => {
    const first = before[i] as Reading;
    return (last[name] - first[name]) / (last.atMs - first.atMs);
  });

function refusalOf(observation: Observation): string | undefined {
  const { seconds, serversUs, generatorUs, otherCores } = observation.cpu;
  const late = Math.max(...ratesOf(observation, 'lateMs'));
  const coresOf = (us: number): number => us / 1e6 / seconds;
  if (late > LATE_MAX) return `a member waited for a real core for ${Math.round(100 * late)} % of the run`;
  if (otherCores > OTHER_CORES_MAX) return `other processes used ${otherCores.toFixed(1)} cores`;
  if (coresOf(generatorUs) > UTILIZATION_MAX) return 'the load generator was saturated';
  if (coresOf(serversUs + generatorUs) > UTILIZATION_MAX * observation.cores) return 'the machine was saturated';
  const total = (name: keyof Reading): number => ratesOf(observation, name).reduce((sum, rate) => sum + rate, 0);
  if (observation.roles.length > 0 && total('loopMs') < LOOP_SHARE_MIN * total('cpuMs'))
    return 'background threads used most of the CPU quotas; raise --warm-up';
  return undefined;
}

export function sampleOf(observation: Observation): Sample {
  const { slowdown, interval, requests, roles } = observation;
  const [fromMs, toMs] = interval;
  const perMs = requestsWithin(requests, interval) / (toMs - fromMs);
  const costOf = (role: Role): Cost => {
    const mean = (name: keyof Reading): number =>
      ratesOf(observation, name)
        .filter((_, i) => roles[i] === role)
        .reduce((sum, rate, _, { length }) => sum + rate / length, 0);
    const cpu = mean('cpuMs');
    return {
      busy: cpu * slowdown,
      us: (1_000 * cpu) / perMs,
      frames: mean('frames') / perMs,
      bytes: mean('bytes') / perMs,
    };
  };
  const { p50, p99 } = percentiles(
    requests.filter(([sentMs, doneMs]) => doneMs > fromMs && sentMs < toMs).map(([sentMs, doneMs]) => doneMs - sentMs),
  );
  return {
    value: 1_000 * perMs * slowdown,
    p50Ms: p50 / slowdown,
    p99Ms: p99 / slowdown,
    costs: Object.fromEntries(ROLES.filter((role) => roles.includes(role)).map((role) => [role, costOf(role)])),
    refusal: refusalOf(observation),
  };
}
