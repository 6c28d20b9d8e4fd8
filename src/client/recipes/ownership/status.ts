// Reads the state of a group, for the library, kvctl and the dashboard.

import { WRITES_PER_TXN_MAX } from '../../base/limits.js';
import { oneKey, type Reader, type Stored, utf8 } from '../shared/reader.js';
import { type AnyGroupKey, type Layout, workerIdOf } from './layout.js';
import {
  decodeHome,
  decodeLoads,
  decodePlan,
  decodeProgress,
  decodeTraits,
  decodeWorker,
  type LoadReport,
  type Progress,
  type Traits,
  type WorkerRecord,
} from './records.js';

const OWNER_KEYS_PER_READ = WRITES_PER_TXN_MAX;

export interface Owner {
  readonly name: string;
  /** Empty if the worker has published none. */
  readonly address: string;
  /** The fencing token. */
  readonly token: number;
}

/** `joining`: within its `joinDelayMs`. `failing`: most of its handlers have failed, and none has worked since. */
export type WorkerState = 'active' | 'joining' | 'draining' | 'failing';

export interface WorkerStatus {
  readonly name: string;
  readonly lease: bigint;
  readonly address: string;
  readonly zone: string;
  readonly weight: number;
  readonly resourcesMax: number | undefined;
  readonly state: WorkerState;
  readonly isCoordinator: boolean;
  /** The number of resources that are assigned to the worker or that it is still handing over. */
  readonly resources: number;
  /** The sum of the loads of the resources that it owns. Undefined if it reports none. */
  readonly load: number | undefined;
}

/**
 * - `owned`: a worker has it.
 * - `acquiring`: it is assigned, and its worker is about to claim it.
 * - `failing`: its handler fails repeatedly.
 * - `blocked`: its owner key does not belong to a worker.
 * - `reserved`: it waits for a restarting worker.
 * - `unassigned`: no worker can take it, or the group is starting.
 */
export type ResourceState = 'owned' | 'acquiring' | 'failing' | 'blocked' | 'reserved' | 'unassigned';

export interface ResourceStatus {
  readonly id: string;
  readonly weight: number;
  readonly zone: string;
  readonly state: ResourceState;
  /** Set exactly if the state is `owned`. */
  readonly owner: Owner | undefined;
  /** The name of the worker that the resource is assigned to or reserved for. */
  readonly worker: string | undefined;
  /** Undefined until its owner has reported it. */
  readonly load: number | undefined;
  /** The message of the handler's last error, if the state is `failing`. */
  readonly error: string | undefined;
}

export interface GroupStatus {
  /** Oldest first. */
  readonly workers: readonly WorkerStatus[];
  /** Ordered by ID. */
  readonly resources: readonly ResourceStatus[];
  /** The IDs of the resources whose state is not `owned`. */
  readonly unowned: readonly string[];
  /** The names that were passed to `drain`, including those that no worker has. */
  readonly drained: readonly string[];
}

interface Member extends WorkerRecord {
  readonly id: string;
  readonly lease: bigint;
  readonly token: number;
}

class Snapshot {
  readonly workers = new Map<string, Member>();
  readonly resources = new Map<string, Traits>();
  /** The assignments of each resource by worker, including workers that are leaving. */
  readonly assignments = new Map<string, Map<string, Progress>>();
  readonly reports = new Map<string, LoadReport>();
  readonly homes = new Map<string, string>();
  readonly drained = new Set<string>();
  awaited = new Map<string, number>();

  add(key: AnyGroupKey | undefined, { value, lease, createRevision: token }: Stored): void {
    if (key?.kind === 'worker' && lease !== 0n)
      this.workers.set(key.worker, { ...decodeWorker(value), id: key.worker, lease, token });
    else if (key?.kind === 'resource') this.resources.set(key.resource, decodeTraits(value));
    else if (key?.kind === 'loads') this.reports.set(key.worker, decodeLoads(value));
    else if (key?.kind === 'home') this.homes.set(key.resource, decodeHome(value).name);
    else if (key?.kind === 'drained') this.drained.add(key.name);
    else if (key?.kind === 'plan') this.awaited = decodePlan(value);
    else if (key?.kind === 'assignment') {
      const byWorker = this.assignments.get(key.resource) ?? new Map<string, Progress>();
      this.assignments.set(key.resource, byWorker.set(key.worker, decodeProgress(value)));
    }
  }

  assignmentOf(resource: string): (Progress & { readonly worker: Member }) | undefined {
    const all = [...(this.assignments.get(resource) ?? [])].flatMap(([id, progress]) => {
      const worker = this.workers.get(id);
      return worker === undefined ? [] : [{ ...progress, worker }];
    });
    // During a prepared move there are two.
    return all.find(({ token }) => token !== undefined) ?? all[0];
  }

  /** Returns the status, and the ID of the owner. `key` is the owner key, if no worker has published a token. */
  describe(id: string, traits: Traits, key: Stored | undefined): [ResourceStatus, string | undefined] {
    const assigned = this.assignmentOf(id);
    const status = {
      id,
      ...traits,
      owner: undefined,
      worker: assigned?.worker.name,
      load: undefined,
      error: assigned?.error,
    };
    if (assigned?.error !== undefined) return [{ ...status, state: 'failing' }, undefined];
    const token = assigned?.token ?? key?.createRevision;
    const holder = key === undefined ? assigned?.worker.id : workerIdOf(key.lease);
    if (token !== undefined && holder !== undefined) {
      const worker = this.workers.get(holder);
      if (worker === undefined && !this.assignments.get(id)?.has(holder))
        return [{ ...status, state: 'blocked' }, undefined];
      const name = worker?.name ?? (key === undefined ? '' : utf8(key.value));
      const report = this.reports.get(holder);
      const load = report?.loads.get(id) ?? report?.rest;
      return [{ ...status, state: 'owned', owner: { name, address: worker?.address ?? '', token }, load }, holder];
    }
    if (assigned !== undefined) return [{ ...status, state: 'acquiring' }, undefined];
    const home = this.homes.get(id);
    const isReserved = home !== undefined && (this.awaited.get(home) ?? 0) > 0;
    return [
      isReserved ? { ...status, state: 'reserved', worker: home } : { ...status, state: 'unassigned' },
      undefined,
    ];
  }
}

/** Scans the group's keys, and reads the owner keys of only those resources for which no token is published. */
export async function readStatus(reader: Reader, layout: Layout): Promise<GroupStatus> {
  const group = new Snapshot();
  for await (const one of reader.scan(layout.group)) group.add(layout.parseAny(one.key), one);
  const unknown = [...group.resources.keys()].filter((id) => group.assignmentOf(id)?.token === undefined);
  const ownerKeys = new Map<string, Stored | undefined>();
  for (let at = 0; at < unknown.length; at += OWNER_KEYS_PER_READ) {
    const ids = unknown.slice(at, at + OWNER_KEYS_PER_READ);
    const pages = await reader.read(ids.map((id) => oneKey(layout.owner(id))));
    for (const [i, id] of ids.entries()) ownerKeys.set(id, pages[i]?.kvs[0]);
  }
  const [counts, loads] = [new Map<string, number>(), new Map<string, number>()];
  const resources = [...group.resources].map(([id, traits]) => {
    const [status, holder] = group.describe(id, traits, ownerKeys.get(id));
    for (const worker of new Set([holder, group.assignmentOf(id)?.worker.id]))
      if (worker !== undefined) counts.set(worker, (counts.get(worker) ?? 0) + 1);
    if (holder !== undefined) loads.set(holder, (loads.get(holder) ?? 0) + (status.load ?? 0));
    return status;
  });
  const members = [...group.workers.values()].sort((a, b) => a.token - b.token);
  const workers = members.map(
    ({ id, name, lease, address, zone, weight, resourcesMax, phase }, i): WorkerStatus => ({
      name,
      lease,
      address,
      zone,
      weight,
      resourcesMax,
      state: group.drained.has(name) ? 'draining' : phase === 'recovering' ? 'failing' : phase,
      isCoordinator: i === 0,
      resources: counts.get(id) ?? 0,
      load: group.reports.has(id) ? (loads.get(id) ?? 0) : undefined,
    }),
  );
  const unowned = resources.filter(({ state }) => state !== 'owned').map(({ id }) => id);
  return { workers, resources, unowned, drained: [...group.drained] };
}
