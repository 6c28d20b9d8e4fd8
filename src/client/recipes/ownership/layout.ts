// The keys of an ownership group.
//   NAME/.group/workers/LEASE             a worker's name, weight and zone, under its lease
//   NAME/.group/resources/RESOURCE        a resource's weight and preferred zone
//   NAME/.group/assigned/LEASE/RESOURCE   tells a worker to acquire a resource, under the worker's lease
//   NAME/.group/plan                      rewritten with every change of the assignments
//   NAME/RESOURCE/owner                   the owner's name, under its lease; the create revision is the fencing token
// With the routing rule `NAME/ +1`, the group's keys share one partition, and each owner key shares one with the other
// keys of its resource.

/** The segment that holds the group's own keys. No resource may have this ID. */
export const GROUP_SEGMENT = '.group';

/** Weights are whole numbers, so that sums of them are exact. */
export const WEIGHT_MAX = 1_000_000;

export const isWeight = (value: unknown): value is number =>
  Number.isInteger(value) && (value as number) >= 1 && (value as number) <= WEIGHT_MAX;

/** What the balancer knows about a worker or a resource. An empty zone means none. */
export interface Traits {
  readonly weight: number;
  readonly zone: string;
}

export type GroupKey =
  | { readonly kind: 'worker'; readonly worker: string }
  | { readonly kind: 'resource'; readonly resource: string }
  | { readonly kind: 'assignment'; readonly worker: string; readonly resource: string };

export const workerIdOf = (lease: bigint): string => BigInt.asUintN(64, lease).toString(16);

export class Layout {
  readonly group: string;
  readonly workers: string;
  readonly resources: string;
  readonly plan: string;
  readonly #name: string;
  readonly #groupBytes: number;

  constructor(name: string) {
    this.#name = name;
    this.group = `${name}/${GROUP_SEGMENT}/`;
    this.workers = `${this.group}workers/`;
    this.resources = `${this.group}resources/`;
    this.plan = `${this.group}plan`;
    this.#groupBytes = Buffer.byteLength(this.group);
  }

  worker(worker: string): string {
    return this.workers + worker;
  }

  resource(resource: string): string {
    return this.resources + resource;
  }

  /** Without `resource`, this is the prefix of the worker's assignments. */
  assignment(worker: string, resource = ''): string {
    return `${this.group}assigned/${worker}/${resource}`;
  }

  owner(resource: string): string {
    return `${this.#name}/${resource}/owner`;
  }

  /** Parses a key under `group`. Returns undefined for the plan key and for keys that the recipe does not write. */
  parse(key: Uint8Array): GroupKey | undefined {
    const [kind, first, second, ...rest] = Buffer.from(key.subarray(this.#groupBytes)).toString().split('/');
    if (!first || rest.length > 0) return undefined;
    if (second !== undefined)
      return kind === 'assigned' && second ? { kind: 'assignment', worker: first, resource: second } : undefined;
    if (kind === 'workers') return { kind: 'worker', worker: first };
    return kind === 'resources' ? { kind: 'resource', resource: first } : undefined;
  }
}

/** Reads the value of a worker or resource. Invalid fields get their defaults, so that one bad key cannot stop the group. */
export function decode(value: Uint8Array): Traits & { readonly name: string } {
  let fields: { readonly name?: unknown; readonly weight?: unknown; readonly zone?: unknown } = {};
  try {
    fields = JSON.parse(Buffer.from(value).toString()) ?? {};
  } catch {}
  const { name, weight, zone } = fields;
  return {
    name: typeof name === 'string' ? name : '',
    weight: isWeight(weight) ? weight : 1,
    zone: typeof zone === 'string' ? zone : '',
  };
}
