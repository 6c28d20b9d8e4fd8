// The keys of an ownership group. records.ts describes their values.
//   NAME/.group/workers/LEASE             a worker's settings and state, under its lease
//   NAME/.group/workers/fence             no worker: it keeps those of 0.6.0 away from a service
//   NAME/.group/resources/RESOURCE        a resource's weight and preferred zone
//   NAME/.group/assigned/LEASE/RESOURCE   tells a worker to acquire a resource, under the worker's lease; the worker
//                                         writes its token, its handler's failure and whether it has prepared into the
//                                         value; during a prepared move, the old and the next owner each have one
//   NAME/.group/loads/LEASE               the measured load of a worker's resources, under its lease
//   NAME/.group/reports/LEASE             the failures and long waits of a service worker's calls, under its lease
//   NAME/.group/homes/RESOURCE            the worker that gets the resource back after a restart
//   NAME/.group/drained/WORKER            drains the workers with this name, which is percent-encoded
//   NAME/.group/plan                      rewritten with every change of the assignments
//   NAME/.group/format                    exists if the group has a service, whose lanes are then its resources
//   NAME/.group/definition                describes the definitions that were served last
//   NAME/.group/former/METHOD/VERSION     a caller has recently used this former name or input, under a lease
//   NAME/RESOURCE/owner                   the owner's name, under its lease; the create revision is the fencing token
// With the routing rule `NAME/ +1`, the group's keys share one partition, and each owner key shares one with the other
// keys of its resource.

import { utf8 } from '../shared/reader.js';

/** The segment that holds the group's own keys. No resource may have this ID. */
export const GROUP_SEGMENT = '.group';

/** The keys that say which worker has which resource. */
export type GroupKey =
  | { readonly kind: 'worker'; readonly worker: string }
  | { readonly kind: 'resource'; readonly resource: string }
  | { readonly kind: 'assignment'; readonly worker: string; readonly resource: string };

export type AnyGroupKey =
  | GroupKey
  | { readonly kind: 'loads'; readonly worker: string }
  | { readonly kind: 'home'; readonly resource: string }
  | { readonly kind: 'drained'; readonly name: string }
  | { readonly kind: 'plan' };

/** See service/migration/fence.ts. [compat:data] */
const FENCE = 'fence';

export const workerIdOf = (lease: bigint): string => BigInt.asUintN(64, lease).toString(16);

export class Layout {
  readonly group: string;
  readonly workers: string;
  readonly fence: string;
  readonly resources: string;
  readonly assignments: string;
  readonly plan: string;
  readonly callReports: string;
  readonly format: string;
  readonly definition: string;
  readonly formerUses: string;
  readonly name: string;
  readonly #groupBytes: number;

  constructor(name: string) {
    this.name = name;
    this.group = `${name}/${GROUP_SEGMENT}/`;
    this.workers = `${this.group}workers/`;
    this.fence = this.workers + FENCE;
    this.resources = `${this.group}resources/`;
    this.assignments = `${this.group}assigned/`;
    this.plan = `${this.group}plan`;
    this.callReports = `${this.group}reports/`;
    this.format = `${this.group}format`;
    this.definition = `${this.group}definition`;
    this.formerUses = `${this.group}former/`;
    this.#groupBytes = new TextEncoder().encode(this.group).length;
  }

  worker(worker: string): string {
    return this.workers + worker;
  }

  resource(resource: string): string {
    return this.resources + resource;
  }

  /** Without `resource`, this is the prefix of the worker's assignments. */
  assignment(worker: string, resource = ''): string {
    return `${this.assignments}${worker}/${resource}`;
  }

  /** The prefix of a resource's own keys. */
  prefix(resource: string): string {
    return `${this.name}/${resource}/`;
  }

  owner(resource: string): string {
    return `${this.prefix(resource)}owner`;
  }

  loads(worker: string): string {
    return `${this.group}loads/${worker}`;
  }

  callReport(worker: string): string {
    return this.callReports + worker;
  }

  home(resource: string): string {
    return `${this.group}homes/${resource}`;
  }

  drained(name: string): string {
    return `${this.group}drained/${encodeURIComponent(name)}`;
  }

  /** Parses the key of a worker, a resource or an assignment. Returns undefined for any other key under `group`. */
  parse(key: Uint8Array): GroupKey | undefined {
    const any = this.parseAny(key);
    return any?.kind === 'worker' || any?.kind === 'resource' || any?.kind === 'assignment' ? any : undefined;
  }

  /** Parses a key under `group`. Returns undefined for the keys of a service, and for keys that the recipe does not write. */
  parseAny(key: Uint8Array): AnyGroupKey | undefined {
    const [kind, first, second, ...rest] = utf8(key.subarray(this.#groupBytes)).split('/');
    if (kind === 'plan' && first === undefined) return { kind };
    if (!first || rest.length > 0) return undefined;
    if (second !== undefined)
      return kind === 'assigned' && second ? { kind: 'assignment', worker: first, resource: second } : undefined;
    if (kind === 'workers') return first === FENCE ? undefined : { kind: 'worker', worker: first };
    if (kind === 'loads') return { kind, worker: first };
    if (kind === 'resources') return { kind: 'resource', resource: first };
    if (kind === 'homes') return { kind: 'home', resource: first };
    try {
      return kind === 'drained' ? { kind, name: decodeURIComponent(first) } : undefined;
    } catch {
      return undefined;
    }
  }
}
