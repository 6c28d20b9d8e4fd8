// What an import must know about the keys of services, queues, outboxes and sagas. Keys are byte strings.

import { CONSUMER, MESSAGES } from '../../../../src/client/recipes/outbox/status.js';
import { GROUP_SEGMENT } from '../../../../src/client/recipes/ownership/layout.js';
import { CLAIM, DATA, HELD, IDS, NAMES, WAITING } from '../../../../src/client/recipes/queue/stored.js';
import { OVERDUE, RECORDS, type SagaState, STUCK, TOMBSTONES } from '../../../../src/client/recipes/saga/progress.js';
import { TOMBSTONES_MAX } from '../../../../src/client/recipes/saga/runs.js';
import { decodeFormat } from '../../../../src/client/recipes/service/migration/format.js';
import { decodeSend } from '../../../../src/client/recipes/service/stored/sends.js';
import { revisionOfSend, stampOf } from '../../../../src/client/recipes/service/stored/stamps.js';
import { parsed } from '../../../../src/client/recipes/shared/reader.js';
import { NUMBER_DIGITS } from '../../../../src/client/recipes/shared/sortable.js';
import { ID, JOBS, UNIQUE } from '../../../../src/client/recipes/status/search.js';
import { fromBytes } from '../../text.js';
import type { Entry } from './entry.js';

/** The first group of each pattern is the recipe's name. */
const shape = (rest: string): RegExp => new RegExp(`^(.+?)/(?:${rest})$`, 's');

const LANE_START = '.lane-';
const LANE = `\\${LANE_START}\\d\\d`;
const GROUP = `\\${GROUP_SEGMENT}`;

const OF_GROUP = shape(`(?:${GROUP}|${LANE})/.+`);
const OF_QUEUE = shape(`(?:${[...JOBS, NAMES].join('|')})/${ID}|${WAITING}/${UNIQUE}`);
const OF_OUTBOX = shape(`${MESSAGES}/${ID}`);
const WITH_REVISION = shape(`(?:${DATA}|${MESSAGES})/(${ID})`);
const STATE = shape(`${LANE}/owner/cells/[^/]+/state/[^/]+/(.+)`);
const SEND = shape(`${LANE}/owner/sends/[^/]+/(([^/]+)/([^/]+)(/.+)?)`);
const SCHEDULED = shape(`${LANE}/owner/cells/[^/]+/((timers|retries)/.+)`);
const RESULT = shape(`${LANE}/results/.+`);
const JOB_ID = shape(`${IDS}/.+`);
const CHOSEN_ID = shape(`(?:${IDS}|${HELD})/.+`);
const OWNER = /^(.+)\/[^/]+\/owner$/s;
const FORMAT = shape(`${GROUP}/format`);
const SAGA = shape(`${RECORDS}/.+`);
const COUNTER = shape(`${TOMBSTONES}/`);
const IS_ID = new RegExp(`^${ID}$`);
/** A service's keys before they have moved to lanes. [compat:data] */
const WITHOUT_LANE = /^(.+)\/(?!\.lane-)[^/]+\/owner\/(?:state|sends|timers)\/./s;
const ALWAYS_OF_PROCESS = shape(
  [
    `${GROUP}/(?:workers|assigned|loads|reports|former)/.+`,
    `${LANE}/(?:owner|owner/calls/.+|owner/cells/[^/]+/(?:attempts|state/)|replies/.+)`,
    `${CLAIM}/${ID}`,
  ].join('|'),
);
const WAITER = shape(`${WAITING}/(${UNIQUE})`);
const OF_GROUP_ITSELF = shape(`${GROUP}/.+`);

export interface Recipe {
  /** Such as `the queue`. */
  readonly kind: string;
  readonly name: string;
  /** The prefixes whose keys depend on each other. */
  readonly folders: readonly string[];
}

function recipe(kind: string, name: string | undefined, folders: readonly string[]): Recipe | undefined {
  return name === undefined ? undefined : { kind, name, folders: folders.map((folder) => `${name}/${folder}`) };
}

const GROUP_FOLDERS = [`${GROUP_SEGMENT}/`, LANE_START];
const QUEUE_FOLDERS = [...JOBS, WAITING, IDS, HELD, NAMES].map((folder) => `${folder}/`);
const SAGA_FOLDERS = [...QUEUE_FOLDERS, ...[RECORDS, STUCK, TOMBSTONES, OVERDUE].map((folder) => `${folder}/`)];

/** The name of the ownership group or service that has this key among its own. */
export const groupOf = (key: string): string | undefined => OF_GROUP.exec(key)?.[1];

/** The state of the saga whose record this is. */
function sagaStateOf({ key, value }: Entry): SagaState | undefined {
  const saga = SAGA.test(key) ? parsed<{ state: SagaState; job: unknown; steps: unknown } | null>(value) : undefined;
  return typeof saga?.job === 'string' && Array.isArray(saga.steps) ? saga.state : undefined;
}

/** Whether the version of this key counts the IDs that a saga has forgotten. */
export const isSagaCounter = (key: string, value: Uint8Array): boolean => value.length === 0 && COUNTER.test(key);

/** The recipe that the entry proves. Programs have folders of the same names, so some keys count only with a fitting value. */
export function recipeOf(entry: Entry): Recipe | undefined {
  const { key, value } = entry;
  const nameIf = (pattern: RegExp, fits: () => boolean): string | undefined =>
    pattern.test(key) && fits() ? pattern.exec(key)?.[1] : undefined;
  const queue = OF_QUEUE.exec(key)?.[1] ?? nameIf(CHOSEN_ID, () => IS_ID.test(fromBytes(value)));
  const saga = nameIf(SAGA, () => sagaStateOf(entry) !== undefined) ?? nameIf(COUNTER, () => value.length === 0);
  return (
    recipe('the service or group', groupOf(key), GROUP_FOLDERS) ??
    recipe('the saga', saga, SAGA_FOLDERS) ??
    recipe('the queue', queue, QUEUE_FOLDERS) ??
    recipe('the outbox', OF_OUTBOX.exec(key)?.[1], [`${MESSAGES}/`, `${CONSUMER}/`])
  );
}

/** The ID of a queue's waiting worker begins with the length of its count, which a name such as `2026-01` does not. */
function isWaiter({ key, value }: Entry): boolean {
  const id = WAITER.exec(key)?.[2];
  return id !== undefined && value.length === 0 && Number.parseInt(id.charAt(0), 36) === id.indexOf('-') - 1;
}

/**
 * What a key's lease stands for: the life of a `process`, or the time for which the key keeps an ID from being used twice.
 * Undefined if the key does not tell. An entry without a lease has a purpose if such a key always has one, so that an edit
 * must have removed it. `groups` has the names of the file's ownership groups.
 */
export function purposeOfLease(entry: Entry, groups: ReadonlySet<string>): 'process' | 'id' | undefined {
  const { key, value, lease } = entry;
  if (RESULT.test(key) || (JOB_ID.test(key) && IS_ID.test(fromBytes(value)))) return 'id';
  if (ALWAYS_OF_PROCESS.test(key) || isWaiter(entry) || groups.has(OWNER.exec(key)?.[1] ?? '')) return 'process';
  if (lease === undefined) return undefined;
  // The keys of locks, semaphores and elections end with their lease's ID.
  return key.endsWith(`/${lease.id.replace(/^0+/, '')}`) || OF_GROUP_ITSELF.test(key) ? 'process' : undefined;
}

/** The revision in the ID of a job or a message. New ones sort behind it only in a cluster that has passed that revision. */
export function revisionInId(key: string): number {
  const id = WITH_REVISION.exec(key)?.[2];
  return id === undefined ? 0 : Number.parseInt(id.slice(0, NUMBER_DIGITS), 16);
}

/** A key's place among keys whose readers sort them by their revisions. */
export interface Place {
  /** A name that only those keys share. */
  readonly sequence: string;
  readonly revision: number;
  /** It orders the keys of one revision. */
  readonly tie: string | number;
  readonly isSend: boolean;
}

export function placeOf({ key, value, createRevision, modRevision }: Entry): Place | undefined {
  const place = (name: string, revision: number, tie: string, isSend = false): Place => ({
    sequence: key.slice(0, -name.length),
    revision,
    tie,
    isSend,
  });
  const [, , send, stamp = ''] = SEND.exec(key) ?? [];
  if (send !== undefined) return place(send, revisionOfSend(stamp, modRevision), send, true);
  const [, , scheduled, folder] = SCHEDULED.exec(key) ?? [];
  if (scheduled !== undefined) {
    const { dueMs = 0, order = 0 } = decodeSend(folder === 'timers' ? 'timer' : 'send', value);
    return { sequence: `${key.slice(0, -scheduled.length)}${dueMs}`, revision: modRevision, tie: order, isSend: false };
  }
  const id = STATE.exec(key)?.[2];
  if (id !== undefined) return place(id, createRevision, id);
  const message = OF_OUTBOX.test(key) ? key.slice(key.lastIndexOf('/') + 1) : undefined;
  return message === undefined ? undefined : place(message, createRevision, message.slice(NUMBER_DIGITS));
}

/**
 * The key of a cell's `rank`th waiting send. Its stamp has a revision of the exported cluster, so new sends could pass it.
 * The new stamp sorts before all others. The old one stays the send's ID, unless it has a chosen one.
 */
export function restamped(key: string, rank: number): string {
  const [, , send = '', stamp = '', method, id = `/${stamp}`] = SEND.exec(key) ?? [];
  return `${key.slice(0, -send.length)}${stampOf(0, rank, 'imported')}/${method}${id}`;
}

const UNFINISHED: readonly SagaState[] = ['running', 'compensating', 'stuck'];

/** Why the key's recipe would not work after an import. `groups` has the names of the file's ownership groups. */
export function obstacleOf(entry: Entry, groups: ReadonlySet<string>): string | undefined {
  const { key, value, version } = entry;
  const isMoving = FORMAT.test(key) && decodeFormat(value).state === 'moving';
  if (isMoving || groups.has(WITHOUT_LANE.exec(key)?.[1] ?? ''))
    return 'belongs to a service with keys of 0.6.0 or earlier: let a worker of this release upgrade it, and export again';
  // An import gives the counter the version 1. That matters only if the saga has stopped to leave tombstones.
  if (isSagaCounter(key, value) && version === 0)
    return 'counts the IDs that a saga has forgotten, but lacks its "version": import the line as it was exported';
  if (isSagaCounter(key, value) && version >= TOMBSTONES_MAX)
    return 'belongs to a saga that has forgotten more IDs than it lists, so a new run could get the idempotency keys of an old one: restore a snapshot';
  if (UNFINISHED.some((state) => state === sagaStateOf(entry)))
    return 'is an unfinished saga, whose steps could run again with other idempotency keys: let it finish, or restore a snapshot';
  return undefined;
}
