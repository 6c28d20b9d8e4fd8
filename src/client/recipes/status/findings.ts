// The doctor's checks of recipes, for kvctl and the dashboard. They have the conditions of the alerts in
// deploy/prometheus/recipes.rules.yml. An alert also waits for its condition to last, which one reading cannot, so states
// that normally pass by themselves are only notes.

import { errors } from '../../../errors.js';
import { type OutboxStatus, readOutbox } from '../outbox/status.js';
import { isLane } from '../ownership/lanes.js';
import { Layout } from '../ownership/layout.js';
import { type QueueStatus, readQueue } from '../queue/status.js';
import { readSagas, type SagaSummary } from '../saga/status.js';
import { faultsOf } from '../service/status/report.js';
import {
  type CellStatus,
  cellsWithDeadLetters,
  type InspectedGroup,
  inspectGroup,
  type ServiceStatus,
  unhealthyCells,
} from '../service/status/status.js';
import type { Reader } from '../shared/reader.js';
import { imbalanceOf } from './balance.js';
import type { Found, Recipe } from './search.js';

export const AGE_MS_WARNING = 300_000;
export const LAG_MS_WARNING = 60_000;
export const IMBALANCE_WARNING = 1.5;
/** The doctor often runs when the cluster is overloaded, so it reads less than `kvctl recipe list`. */
export const DOCTOR_READS_MAX = 100;
const RECIPES_MAX = 100;
const CELLS_NAMED = 3;

/** Named after their alerts. Scripts match on the names. */
export const RECIPE_CHECKS = [
  'resources-unowned',
  'owners-unbalanced',
  'cells-unhealthy',
  'cell-dead-letters',
  'queue-stalled',
  'dead-letters',
  'outbox-lagging',
  'sagas-stuck',
] as const;

/** Invariant: the texts contain no stored value or error message, because support bundles include them. */
export interface RecipeFinding {
  readonly check: (typeof RECIPE_CHECKS)[number] | 'recipes-unchecked';
  readonly severity: 'NOTE' | 'WARNING' | 'CRITICAL';
  readonly summary: string;
  readonly cause: string;
  readonly action: string;
  readonly recipe?: Recipe;
}

export interface RecipeDiagnosis {
  readonly findings: readonly RecipeFinding[];
  /** Empty if there are no recipes, or some could not be checked. */
  readonly checks: readonly string[];
}

const count = (amount: number, noun: string): string =>
  `${amount.toLocaleString('en-US')} ${noun}${amount === 1 ? '' : 's'}`;
const minutes = (ms: number): string => `over ${count(Math.floor(ms / 60_000), 'minute')}`;

function troubleOf(status: CellStatus): string {
  const { cell, worker, waiting, oldestMs = 0, ended, failures } = status;
  const age = oldestMs >= 1_000 ? `, the oldest for ${count(Math.floor(oldestMs / 1_000), 'second')}` : '';
  const kinds = Object.entries(failures).flatMap(([kind, n]) => (kind === 'method' || n === 0 ? [] : `${kind}: ${n}`));
  const parts = [
    waiting > 0 && `has ${count(waiting, 'waiting call')}${age}`,
    kinds.length > 0 &&
      `failed ${faultsOf(status)} of ${count(ended, 'call')} in the last minute (${kinds.join(', ')})`,
  ];
  const owner = worker === undefined ? 'without an owner' : `on ${JSON.stringify(worker)}`;
  return `The cell ${JSON.stringify(cell)} ${owner} ${parts.filter(Boolean).join(', and ')}.`;
}

/** Whether every waiting call belongs to a named cell whose health is known. */
const isComplete = ({ cells, total }: ServiceStatus): boolean =>
  cells.every(({ health }) => health !== 'unknown') &&
  cells.reduce((sum, { waiting }) => sum + waiting, 0) >= total.waiting;

function* checkService(name: string, service: ServiceStatus): Generator<RecipeFinding> {
  const unhealthy = unhealthyCells(service);
  if (unhealthy.length > 0)
    yield {
      check: 'cells-unhealthy',
      severity: 'WARNING',
      summary: `Calls wait too long or fail in ${isComplete(service) ? '' : 'at least '}${count(unhealthy.length, 'cell')} of the service ${name}.`,
      cause: unhealthy.slice(0, CELLS_NAMED).map(troubleOf).join(' '),
      action:
        "Run kvctl ownership status and kvctl service waiting. Start a missing worker, restart a blocked one, speed up the method, or divide the cell. After crashes, read the workers' logs. After failed retries, read the errors with kvctl service sends and kvctl service timers.",
    };
  if (service.total.deadLetters > 0)
    yield {
      check: 'cell-dead-letters',
      severity: 'WARNING',
      summary: `The service ${name} has ${count(service.total.deadLetters, 'dead letter')}.`,
      cause: [
        'These sends or timers have failed, and have no attempts left.',
        ...cellsWithDeadLetters(service)
          .slice(0, CELLS_NAMED)
          .map(({ cell, deadLetters }) => `The cell ${JSON.stringify(cell)} has ${count(deadLetters, 'dead letter')}.`),
      ].join(' '),
      action:
        'Read their errors with kvctl service dead. Fix the cause, and run kvctl service retry or kvctl service discard.',
    };
  if (service.error !== undefined)
    yield {
      check: 'recipes-unchecked',
      severity: 'NOTE',
      summary: `The waiting calls of the service ${name} were not checked.`,
      cause:
        service.migration === undefined
          ? 'Reading them took too long or failed.'
          : `They cannot be read, because ${service.migration}.`,
      action: 'Run kvctl ownership status.',
    };
}

/** No move helps if every worker has at most one resource. A service has its lanes even if they are idle, so those do not count. */
function mayMoveHelp({ resources, workers }: InspectedGroup): boolean {
  const idle = resources.filter(({ id, load }) => isLane(id) && load === 0);
  return workers.some(({ name, resources }) => resources - idle.filter(({ owner }) => owner?.name === name).length > 1);
}

function* checkGroup(name: string, group: InspectedGroup): Generator<RecipeFinding> {
  const { resources, workers, unowned } = group;
  const states = [...new Set(resources.map(({ state }) => state))].filter((state) => state !== 'owned');
  const noun = unowned.every(isLane) ? 'lane' : 'resource';
  if (unowned.length > 0)
    yield {
      check: 'resources-unowned',
      severity: states.every((state) => state === 'acquiring' || state === 'reserved') ? 'NOTE' : 'CRITICAL',
      summary: `The ownership group ${name} has ${count(unowned.length, noun)} without an owner.`,
      cause: `The group has ${count(workers.length, 'worker')}, and these ${noun}s are ${states.join(' or ')}.`,
      action:
        'Run kvctl ownership status. Start or undrain workers, fix failing handlers, or delete foreign owner keys.',
    };
  const imbalance = imbalanceOf(group) ?? 0;
  if (imbalance > IMBALANCE_WARNING)
    yield {
      check: 'owners-unbalanced',
      severity: mayMoveHelp(group) ? 'WARNING' : 'NOTE',
      summary: `A worker of the ownership group ${name} has ${imbalance.toFixed(1)} times its share of the load.`,
      cause:
        "One resource exceeds a worker's share, the other workers are at their caps, or resources are still moving.",
      action:
        group.service === undefined
          ? 'If it lasts, run kvctl ownership owners. Divide the largest resource, or raise the caps.'
          : 'If it lasts, count the calls of each cell in onCall. Divide the busiest cell, or raise the caps.',
    };
  if (group.service !== undefined) yield* checkService(name, group.service);
}

function* checkWait(subject: string, ageMs = 0): Generator<RecipeFinding> {
  if (ageMs > AGE_MS_WARNING)
    yield {
      check: 'queue-stalled',
      severity: 'WARNING',
      summary: `${subject} has waited for a worker for ${minutes(ageMs)}.`,
      cause: 'No worker is running, there are too few, or their handlers hang.',
      action: 'Run kvctl queue status twice. Start more workers, or restart those whose active jobs never change.',
    };
}

function* checkQueue(name: string, { ageMs, dead }: QueueStatus): Generator<RecipeFinding> {
  yield* checkWait(`A job of the queue ${name}`, ageMs);
  if (dead > 0)
    yield {
      check: 'dead-letters',
      severity: 'WARNING',
      summary: `The queue ${name} has ${count(dead, 'dead letter')}.`,
      cause: 'These jobs have failed, and have no attempts left.',
      action:
        'Read their errors with kvctl queue dead. Fix the cause, and run kvctl queue retry or kvctl queue discard.',
    };
}

function* checkOutbox(name: string, { messages, consumers, lagMs = 0 }: OutboxStatus): Generator<RecipeFinding> {
  const isLagging = lagMs > LAG_MS_WARNING;
  if (!isLagging && (messages === 0 || consumers > 0)) return;
  const age = isLagging ? `, and the oldest is ${minutes(lagMs)} old` : '';
  yield {
    check: 'outbox-lagging',
    severity: isLagging ? 'WARNING' : 'NOTE',
    summary: `The outbox ${name} has ${count(messages, 'undelivered message')}${age}.`,
    cause: consumers === 0 ? 'It has no consumer.' : 'Its consumer is too slow, or keeps failing with one message.',
    action:
      consumers === 0
        ? 'Start a consumer.'
        : "Read the consumer's log. Fix the receiver, or skip the message with kvctl outbox discard.",
  };
}

function* checkSagas(name: string, { ageMs, stuck }: SagaSummary): Generator<RecipeFinding> {
  yield* checkWait(`A saga of ${name}`, ageMs);
  if (stuck > 0)
    yield {
      check: 'sagas-stuck',
      severity: 'WARNING',
      summary: `${count(stuck, 'saga')} of ${name} could not be compensated.`,
      cause: "A compensation has failed, or a step's outcome is unknown, so some effects may remain.",
      action:
        'Read the errors with kvctl saga status. Undo a step that may have taken effect yourself, because a retry skips it. ' +
        'Fix any other cause, and run kvctl saga retry.',
    };
}

async function checkRecipe(reader: Reader, { kind, name }: Recipe): Promise<Iterable<RecipeFinding>> {
  const quoted = JSON.stringify(name);
  if (kind === 'ownership') return checkGroup(quoted, await inspectGroup(reader, new Layout(name)));
  if (kind === 'queue') return checkQueue(quoted, await readQueue(reader, name));
  if (kind === 'outbox') return checkOutbox(quoted, await readOutbox(reader, name));
  return checkSagas(quoted, await readSagas(reader, name));
}

/** `search` covers all keys. This never rejects, because a failed read must not hide the cluster's own findings. */
export async function diagnoseRecipes(reader: Reader, search: Promise<Found>): Promise<RecipeDiagnosis> {
  const findings: RecipeFinding[] = [];
  let cause = 'The store has more keys or recipes than the doctor searches.';
  try {
    const { recipes, skipped } = await search;
    for (const recipe of recipes.slice(0, RECIPES_MAX))
      for (const finding of await checkRecipe(reader, recipe)) findings.push({ ...finding, recipe });
    // Nearly every store has a large folder of plain keys that is skipped, so only a search that ended early is reported.
    if (recipes.length <= RECIPES_MAX && skipped.every((folder) => folder.length > 0))
      return { findings, checks: recipes.length === 0 ? [] : RECIPE_CHECKS };
  } catch (error) {
    // The workers use the other cluster of the pair.
    if (errors.switchedOver.is(error) || errors.standbyRestored.is(error)) return { findings: [], checks: [] };
    cause = `Reading them took too long or failed: ${(error as Error).message}.`;
  }
  findings.push({
    check: 'recipes-unchecked',
    severity: 'NOTE',
    summary: 'Some ownership groups, queues, outboxes or sagas may not have been checked.',
    cause,
    action: 'If you use any, run kvctl recipe list with their prefixes.',
  });
  return { findings, checks: [] };
}
