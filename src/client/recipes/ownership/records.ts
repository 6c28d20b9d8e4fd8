// The values of a group's keys, which are JSON objects. Invalid fields get their defaults, so that one bad key cannot stop
// the group. Workers of protocol 1 read only `name`, `weight` and `zone`, and ignore the other fields and keys.

import { utf8 } from '../shared/reader.js';

/** Workers of protocol 2 publish their tokens, and as coordinators apply loads, caps, draining and delays. */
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
  /** The worker prepares for a resource before it claims it. Workers of release 0.2.0 neither set nor read this. [compat:peer] */
  readonly prepares?: boolean;
  /** Undefined for the default, and for workers of release 0.3.0. [compat:peer] */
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
  /** The worker uses protocol 1. */
  readonly isLegacy: boolean;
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
  });

export function decodeWorker(value: Uint8Array): WorkerRecord {
  const fields = fieldsOf(value);
  const { name, address, resourcesMax, restartDelayMs, prepares, prepareTimeoutMs, phase, protocol, service } = fields;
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
    isLegacy: !isCount(protocol) || protocol < PROTOCOL,
  };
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
