// What an import must know about the keys of services, queues, outboxes and sagas. Keys are byte strings.

import { CONSUMER, MESSAGES } from '../../../../src/client/recipes/outbox/status.js';
import { GROUP_SEGMENT } from '../../../../src/client/recipes/ownership/layout.js';
import { CLAIM, DATA, IDS, WAITING } from '../../../../src/client/recipes/queue/stored.js';
import { RECORDS, type SagaState } from '../../../../src/client/recipes/saga/progress.js';
import { decodeFormat } from '../../../../src/client/recipes/service/migration/format.js';
import { revisionOfSend, stampOf } from '../../../../src/client/recipes/service/stored/stamps.js';
import { parsed } from '../../../../src/client/recipes/shared/reader.js';
import { NUMBER_DIGITS } from '../../../../src/client/recipes/shared/sortable.js';
import { ID, JOBS, UNIQUE } from '../../../../src/client/recipes/status/search.js';
import { fromBytes } from '../../text.js';
import type { Entry } from './format.js';

/** The first group of each pattern is the recipe's name. */
const shape = (rest: string): RegExp => new RegExp(`^(.+?)/(?:${rest})$`, 's');

const LANE_START = '.lane-';
const LANE = `\\${LANE_START}\\d\\d`;
const GROUP = `\\${GROUP_SEGMENT}`;

const OF_GROUP = shape(`(?:${GROUP}|${LANE})/.+`);
const OF_QUEUE = shape(`(?:${JOBS.join('|')})/${ID}|${WAITING}/${UNIQUE}`);
const OF_OUTBOX = shape(`${MESSAGES}/${ID}`);
const WITH_REVISION = shape(`(?:${DATA}|${MESSAGES})/(${ID})`);
const STATE = shape(`${LANE}/owner/cells/[^/]+/state/[^/]+/(.+)`);
const SEND = shape(`${LANE}/owner/sends/[^/]+/(([^/]+)/([^/]+)(/.+)?)`);
const RESULT = shape(`${LANE}/results/.+`);
const JOB_ID = shape(`${IDS}/.+`);
const OWNER = /^(.+)\/[^/]+\/owner$/s;
const FORMAT = shape(`${GROUP}/format`);
const SAGA = shape(`${RECORDS}/.+`);
const IS_ID = new RegExp(`^${ID}$`);
/** A service's keys before they have moved to lanes. [compat:data] */
const WITHOUT_LANE = /^(.+)\/(?!\.lane-)[^/]+\/owner\/(?:state|sends|timers)\/./s;
const OF_PROCESS = shape(
  [
    `${GROUP}/.+`,
    `${LANE}/(?:owner|owner/calls/.+|owner/cells/[^/]+/(?:attempts|state/)|replies/.+)`,
    `${CLAIM}/${ID}`,
    `${WAITING}/${UNIQUE}`,
  ].join('|'),
);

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
const QUEUE_FOLDERS = [...JOBS, WAITING].map((folder) => `${folder}/`);

/** The name of the ownership group or service that has this key among its own. */
export const groupOf = (key: string): string | undefined => OF_GROUP.exec(key)?.[1];

export const recipeOf = (key: string): Recipe | undefined =>
  recipe('the service or group', groupOf(key), GROUP_FOLDERS) ??
  recipe('the queue', OF_QUEUE.exec(key)?.[1], QUEUE_FOLDERS) ??
  recipe('the outbox', OF_OUTBOX.exec(key)?.[1], [`${MESSAGES}/`, `${CONSUMER}/`]);

/**
 * What a key's lease stands for: the life of a `process`, or the time for which the key keeps an ID from being used twice.
 * Undefined if the key does not tell. `groups` has the names of the file's ownership groups.
 */
export function purposeOfLease(
  { key, value, lease }: Entry,
  groups: ReadonlySet<string>,
): 'process' | 'id' | undefined {
  if (RESULT.test(key) || (JOB_ID.test(key) && IS_ID.test(fromBytes(value)))) return 'id';
  // The keys of locks, semaphores and elections end with their lease's ID.
  const isCandidate = key.endsWith(`/${lease?.id.replace(/^0+/, '')}`);
  return isCandidate || OF_PROCESS.test(key) || groups.has(OWNER.exec(key)?.[1] ?? '') ? 'process' : undefined;
}

/** The revision in the ID of a job or a message. New ones sort behind it only in a cluster that has passed that revision. */
export function revisionInId(key: string): number {
  const id = WITH_REVISION.exec(key)?.[2];
  return id === undefined ? 0 : Number.parseInt(id.slice(0, NUMBER_DIGITS), 16);
}

/** A key's place among keys whose readers sort them by their revisions. */
export interface Place {
  /** The prefix that those keys share. */
  readonly sequence: string;
  readonly revision: number;
  /** It orders the keys of one revision. */
  readonly tie: string;
  readonly isSend: boolean;
}

export function placeOf({ key, createRevision, modRevision }: Entry): Place | undefined {
  const place = (name: string, revision: number, tie: string, isSend = false): Place => ({
    sequence: key.slice(0, -name.length),
    revision,
    tie,
    isSend,
  });
  const [, , send, stamp = ''] = SEND.exec(key) ?? [];
  if (send !== undefined) return place(send, revisionOfSend(stamp, modRevision), send, true);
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
export function obstacleOf({ key, value }: Entry, groups: ReadonlySet<string>): string | undefined {
  const isMoving = FORMAT.test(key) && decodeFormat(value).state === 'moving';
  if (isMoving || groups.has(WITHOUT_LANE.exec(key)?.[1] ?? ''))
    return 'belongs to a service with keys of 0.6.0 or earlier: let a worker of this release upgrade it, and export again';
  const saga = SAGA.test(key) ? parsed<{ state: SagaState; job: unknown; steps: unknown } | null>(value) : undefined;
  if (typeof saga?.job === 'string' && Array.isArray(saga.steps) && UNFINISHED.includes(saga.state))
    return 'is an unfinished saga, whose steps could run again with other idempotency keys: let it finish, or restore a snapshot';
  return undefined;
}
