// The values of a group's keys, which are JSON objects. Invalid fields get their defaults, so that one bad key cannot stop
// the group.

import { ownershipErrors } from '../../../errors/ownership.js';
import type { RpcError } from '../../../errors/rpc-error.js';
import { utf8 } from '../shared/reader.js';
import { LANE_COUNT } from './lanes.js';

/** Every worker publishes it. Without it, a process of 0.6.0 or later would take the worker for one of 0.1.0. */
const PROTOCOL = 2;

/** Weights are whole numbers, so that sums of them are exact. */
export const WEIGHT_MAX = 1_000_000;
export const LOAD_MAX = 1e15;
export const DELAY_MS_MAX = 3_600_000;

const isBetween = (value: unknown, least: number, most: number): value is number =>
  typeof value === 'number' && value >= least && value <= most;
const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) >= 1;
export const isWeight = (value: unknown): value is number => isCount(value) && value <= WEIGHT_MAX;
export const isLoad = (value: unknown): value is number => isBetween(value, 0, LOAD_MAX);
export const isDelay = (value: unknown): value is number => isBetween(value, 0, DELAY_MS_MAX);

type Fields = Readonly<Record<string, unknown>>;

const asFields = (value: unknown): Fields => (typeof value === 'object' && value !== null ? (value as Fields) : {});
const asText = (value: unknown): string => (typeof value === 'string' ? value : '');

function fieldsOf(value: Uint8Array): Fields {
  if (value.length === 0) return {};
  try {
    return asFields(JSON.parse(utf8(value)));
  } catch {
    return {};
  }
}

const numbersOf = (value: unknown): Map<string, number> =>
  new Map(Object.entries(asFields(value)).filter((entry): entry is [string, number] => isLoad(entry[1])));

/** What the balancer knows about a worker or a resource. An empty zone means none. */
export interface Traits {
  readonly weight: number;
  readonly zone: string;
}

const traitsOf = ({ weight, zone }: Fields): Traits => ({ weight: isWeight(weight) ? weight : 1, zone: asText(zone) });

export const decodeTraits = (value: Uint8Array): Traits => traitsOf(fieldsOf(value));

/** The settings that a worker publishes. */
export interface Offer extends Traits {
  readonly name: string;
  readonly address: string;
  readonly resourcesMax: number | undefined;
  readonly restartDelayMs: number;
  /** The worker prepares for a resource before it claims it. */
  readonly prepares?: boolean;
  /** Undefined for the default. */
  readonly prepareTimeoutMs?: number | undefined;
  /** The methods and collections of the worker's service, if it has one. */
  readonly service?: readonly string[] | undefined;
}

const PHASES = ['active', 'joining', 'draining', 'failing', 'recovering'] as const;
/** The state that a worker publishes. `recovering` follows `failing`, and asks for one resource as a trial. */
export type Phase = (typeof PHASES)[number];

export interface WorkerRecord extends Offer {
  readonly phase: Phase;
  readonly prepares: boolean;
}

export const encodeWorker = (
  { name, weight, zone, address, resourcesMax, restartDelayMs, prepares, prepareTimeoutMs, service }: Offer,
  phase: Phase,
): string =>
  JSON.stringify({
    name,
    weight,
    zone,
    protocol: PROTOCOL,
    phase,
    address,
    resourcesMax,
    restartDelayMs,
    prepares,
    prepareTimeoutMs,
    service,
    lanes: service && LANE_COUNT,
  });

/** Whether a worker's key is that of a service with lanes. Such a worker shares its resources only with others of its kind. */
export const servesLanes = (value: Uint8Array): boolean => fieldsOf(value)['lanes'] === LANE_COUNT;

export function decodeWorker(value: Uint8Array): WorkerRecord {
  const fields = fieldsOf(value);
  const { name, address, resourcesMax, restartDelayMs, prepares, prepareTimeoutMs, phase, service } = fields;
  return {
    ...traitsOf(fields),
    name: asText(name),
    address: asText(address),
    resourcesMax: isCount(resourcesMax) ? resourcesMax : undefined,
    restartDelayMs: isDelay(restartDelayMs) ? restartDelayMs : 0,
    prepares: prepares === true,
    prepareTimeoutMs: isDelay(prepareTimeoutMs) ? prepareTimeoutMs : undefined,
    service: Array.isArray(service) ? service.map(asText) : undefined,
    phase: PHASES.find((known) => known === phase) ?? 'active',
  };
}

/** A part of `KeyValue`. The dashboard imports this file, and that type needs Node.js. */
interface WorkerKey {
  readonly lease: bigint;
  readonly value: Uint8Array;
}

/**
 * The error for a live worker that publishes no protocol. Such a worker publishes no tokens, so its resources would seem to
 * have no owner. As the coordinator, it would ignore caps and draining.
 */
export function refusalOfWorker({ lease, value }: WorkerKey): RpcError | undefined {
  const { name, protocol } = fieldsOf(value);
  const isOutdated = lease !== 0n && typeof name === 'string' && protocol === undefined;
  return isOutdated ? ownershipErrors.outdatedWorker(name) : undefined;
}

/** Throws the first refusal of one of these workers. */
export function checkWorkers(workers: Iterable<WorkerKey>): void {
  for (const worker of workers) {
    const refusal = refusalOfWorker(worker);
    if (refusal !== undefined) throw refusal;
  }
}

/** The value of an assignment. The coordinator writes it empty. */
export interface Progress {
  /** Set while the handler runs. */
  readonly token: number | undefined;
  /** Set while the handler fails repeatedly, which asks the coordinator to move the resource. */
  readonly error: string | undefined;
  /** The worker has prepared, and waits for the previous owner to release the resource. */
  readonly isPrepared?: boolean;
}

export const encodeProgress = ({ token, error, isPrepared }: Progress): string =>
  token === undefined && error === undefined && !isPrepared
    ? ''
    : JSON.stringify({ token, error, prepared: isPrepared || undefined });

export function decodeProgress(value: Uint8Array): Progress {
  const { token, error, prepared } = fieldsOf(value);
  return {
    token: isCount(token) ? token : undefined,
    error: typeof error === 'string' ? error : undefined,
    isPrepared: prepared === true,
  };
}

export interface LoadReport {
  readonly loads: ReadonlyMap<string, number>;
  /** Set if the list had to be shortened: the mean load of the worker's other resources. */
  readonly rest: number | undefined;
  /** The standard error of the worker's total load. */
  readonly noise: number;
}

export const encodeLoads = ({ loads, rest, noise }: LoadReport): string =>
  JSON.stringify({ loads: Object.fromEntries(loads), rest, noise });

export function decodeLoads(value: Uint8Array): LoadReport {
  const { loads, rest, noise } = fieldsOf(value);
  return { loads: numbersOf(loads), rest: isLoad(rest) ? rest : undefined, noise: isLoad(noise) ? noise : 0 };
}

/** The worker that a resource waits for when it has none. */
export type Home = Pick<Offer, 'name' | 'restartDelayMs'>;

export const encodeHome = ({ name, restartDelayMs }: Home): string => JSON.stringify({ name, restartDelayMs });
export const decodeHome: (value: Uint8Array) => Home = decodeWorker;

/** The value of the plan key: for each absent worker's name, the time of day at which its resources stop waiting, or 0 after it. */
export const encodePlan = (awaited: ReadonlyMap<string, number>): string =>
  awaited.size === 0 ? '' : JSON.stringify({ awaited: Object.fromEntries(awaited) });

export function decodePlan(value: Uint8Array): Map<string, number> {
  const { awaited } = fieldsOf(value);
  return numbersOf(awaited);
}
