// The plan of a simulated run, and the options that override parts of it.

import type { Fault, FaultKind } from '../nemesis/types.js';
import type { Age } from './ageing.js';
import type { TightLimits } from './tight-limits.js';

export interface Plan {
  readonly seed: number;
  readonly nodes: number;
  readonly partitions: number;
  /** The cluster starts with one partition that holds all keys; default: no. */
  readonly grows?: boolean;
  /** Names of workloads that run at the same time. */
  readonly workloads: readonly string[];
  /** How long faults are injected, in simulated ms. */
  readonly safetyMs: number;
  readonly faults: readonly Fault[];
  /** Applied entries between state snapshots, and log entries retained before a snapshot. */
  readonly snapshotCount: number;
  readonly catchUpEntries: number;
  /** Clients batch their requests on a pipeline; default: no. */
  readonly pipelining?: boolean;
  /** Clients send requests directly to partition leaders; default: no. */
  readonly routing?: boolean;
  /** Data on disk is encrypted; default: no. */
  readonly encrypted?: boolean;
  /** Authentication is enabled, with this kind of token; default: it is disabled. */
  readonly tokens?: 'simple' | 'jwt';
  /** What the wall clocks read at the start, in ms since 1970; default: 0. */
  readonly epochMs?: number;
  /** The cluster starts with the counters, the uptime and the former members of an old one; default: no. */
  readonly age?: Age;
  /** Server limits that are tighter than in production; default: none. */
  readonly limits?: TightLimits;
  /** The local limits of each member, which override `limits`; default: none. */
  readonly memberLimits?: readonly TightLimits[];
  /** The members get no settings beyond their addresses, and must tolerate the loss of any minority; default: no. */
  readonly defaults?: boolean;
  /** The cluster is bootstrapped with one member and grown to `nodes` before the workloads start; default: no. */
  readonly grownFromOne?: boolean;
  /** The cluster starts at the oldest supported version, and its upgrade is finished at this time of the faults. */
  readonly upgradeAtMs?: number;
  /** Mean pause of a client between two operations, in ms; long plans raise it to stay cheap. */
  readonly pauseMs?: number;
}

/** Alternative fault mixes. `operations` centres each plan on one operator action or accident (operations-plan.ts). */
export const PROFILES = ['operations', 'recipes'] as const;
export type Profile = (typeof PROFILES)[number];

/** What a run can combine, with descriptions (features.ts). The number of partitions has its own option. */
export const FEATURES = {
  authentication: 'clients log in, and most workloads run as a user without the root role',
  jwt: 'authentication with JSON Web Tokens instead of simple tokens',
  encryption: 'encryption at rest',
  placement: 'five members in three regions, with the regions workload',
  backup: 'a continuous backup, with the restore workload',
  join: 'automatic membership (--join), with lost volumes and scaling',
  clocks: 'the wall clocks of members step forward and back',
  recipes: 'the workloads of the client recipes instead of the usual ones',
  operations: 'the faults of the operations profile; not with placement, join or recipes',
  disks: 'disks hang and fill up; at the end, a lease must outlive a lasting fault of one member',
  volumes: 'members restart on older snapshots of their volumes, and other nodes on clones of them',
  upgrade: 'the cluster starts at the version of 0.2.0, and finishes its upgrade during the faults',
  partial: 'narrow, stalled and broken links, repeated resets, one-sided dialling, slow syncs and slow event loops',
  aged: 'Raft indexes, terms, revisions and uptimes start just below 2^31 or 2^32, with up to 2,000 former members',
} as const;
export type Feature = keyof typeof FEATURES;

export interface PlanOptions {
  /** With `random`, the seed picks among the features that the other options leave open. Default: none. */
  readonly features?: readonly Feature[] | 'random';
  /** Default: the general mix of faults. */
  readonly profile?: Profile;
  /** Overrides the workloads that the seed picks. */
  readonly workloads?: readonly string[];
  /** Fault kinds to pick from; default: all. */
  readonly faults?: readonly FaultKind[];
  readonly nodes?: number;
  readonly partitions?: number;
  readonly grows?: boolean;
  readonly safetyMs?: number;
  /** Use all of `faults`, instead of the few kinds that the seed picks. */
  readonly allFaults?: boolean;
  /** Compact the Raft log frequently; default: the seed decides. */
  readonly shortLog?: boolean;
  /** Draw from all declared test ranges, separately for each member. */
  readonly allLimits?: boolean;
  readonly encrypted?: boolean;
}
