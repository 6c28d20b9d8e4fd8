// The errors of cell services.

import { Code, RpcError } from './rpc-error.js';

const quoted = JSON.stringify;

export const serviceErrors = {
  /** An error that the owner has stored as the result of a call. */
  stored: (code: Code, text: string, retryable: boolean): RpcError => new RpcError(code, text, retryable),
  unknownMethod: (method: string, cell: string): RpcError =>
    new RpcError(Code.unimplemented, `the owner of ${quoted(cell)} has no method ${quoted(method)}`, true),
  queryCalledAsMethod: (query: string, cell: string): RpcError =>
    new RpcError(
      Code.unimplemented,
      `${quoted(query)} is a query, which the owner of ${quoted(cell)} does not run: call it in a program that has the service's definition, or read the values with "kvctl service state"`,
    ),
  malformedCall: (key: string): RpcError =>
    new RpcError(Code.invalidArgument, `the call ${quoted(key)} is not a JSON object such as {"input": 7}`),
  /** `name` is `METHOD/ID`. */
  idReused: (name: string, cell: string): RpcError =>
    new RpcError(
      Code.invalidArgument,
      `the ID in ${quoted(name)} is already used in ${quoted(cell)} with another input: repeat a call with the same input, or give a new call its own ID`,
    ),
  malformedResult: (): RpcError => new RpcError(Code.dataLoss, 'the stored result of the call is not a JSON object'),
  methodTimedOut: (method: string, timeoutMs: number): RpcError =>
    new RpcError(Code.aborted, `the method ${quoted(method)} did not return within ${timeoutMs} ms`, true),
  cellTooLarge: (cell: string, keysMax: number, mibMax: number): RpcError =>
    new RpcError(
      Code.resourceExhausted,
      `the state of ${quoted(cell)} would exceed ${keysMax} values or ${mibMax} MiB: delete some, or declare a collection as "stored"`,
    ),
  collectionMoved: (name: string, cell: string, place: string, other: string): RpcError =>
    new RpcError(
      Code.failedPrecondition,
      `the collection ${quoted(name)} is declared in "${place}", but ${quoted(cell)} has values of it in "${other}": declare it there again, or move the values with service.collections() of both definitions`,
    ),
  backlogFull: (cell: string, callsMax: number): RpcError =>
    new RpcError(Code.resourceExhausted, `${callsMax} calls are already waiting for ${quoted(cell)}`, true),
  tooManySends: (cell: string, sendsMax: number): RpcError =>
    new RpcError(
      Code.resourceExhausted,
      `${sendsMax} sends are already waiting for ${quoted(cell)}: check that a process serves it, and that they do not fail`,
      true,
    ),
  sendTooLarge: (mibMax: number): RpcError =>
    new RpcError(Code.resourceExhausted, `the input of a send or a timer may have at most ${mibMax} MiB`),
  tooManyTimers: (cell: string, timersMax: number): RpcError =>
    new RpcError(
      Code.resourceExhausted,
      `${quoted(cell)} already has ${timersMax} timers: cancel some, or use more cells`,
    ),
  notOwner: (cell: string): RpcError =>
    new RpcError(Code.unavailable, `this worker does not own ${quoted(cell)}`, true),
  otherService: (worker: string, serviceNames: readonly string[]): RpcError =>
    new RpcError(
      Code.failedPrecondition,
      `the group already has another service, with ${serviceNames.join(', ')}, on the worker ${quoted(worker)}: use another group, or keep one of those names if this is its next version`,
    ),
  harmfulDeploy: (obstacles: string): RpcError =>
    new RpcError(Code.failedPrecondition, `this definition of the service is refused: ${obstacles}`),
  invalidRepeat: (rule: unknown): RpcError =>
    new RpcError(Code.failedPrecondition, `this worker finds no further tick for the timer's rule ${quoted(rule)}`),
  notConverted: (converted: number, failed: number, key: string, reason: string): RpcError =>
    new RpcError(
      Code.failedPrecondition,
      `${converted} keys were converted, and ${failed} were left as they are, such as ${quoted(key)}: ${reason}`,
    ),
  deployedMeanwhile: (): RpcError =>
    new RpcError(
      Code.aborted,
      'another definition of the service has been served since the conversion began: run it again',
    ),
  upgradeUnfinished: (group: string): RpcError =>
    new RpcError(
      Code.failedPrecondition,
      `the service ${quoted(group)} still has keys of 0.6.0: run "kvctl service finish-upgrade" first`,
    ),
  stillServed: (group: string, worker: string): RpcError =>
    new RpcError(
      Code.failedPrecondition,
      `the service ${quoted(group)} still has the worker ${quoted(worker)}: stop all its workers first`,
    ),
  noService: (group: string): RpcError =>
    new RpcError(Code.failedPrecondition, `the group ${quoted(group)} has resources, but no service`),
  /** `mismatch` says which versions the input and the owner have. */
  inputOfOtherVersion: (cell: string, mismatch: string): RpcError =>
    new RpcError(Code.failedPrecondition, `the owner of ${quoted(cell)} cannot run the call, because ${mismatch}`),
  tooManyConflicts: (method: string, cell: string, conflicts: number, key: string | undefined): RpcError =>
    new RpcError(
      Code.aborted,
      `the method ${quoted(method)} of ${quoted(cell)} conflicted with other writers ${conflicts} times${key === undefined ? '' : `, last at ${quoted(key)}`}`,
      true,
    ),
  callTooLarge: (method: string, cell: string, cause: RpcError): RpcError =>
    new RpcError(
      cause.code,
      `the method ${quoted(method)} of ${quoted(cell)} writes too many bytes for one request: ${cause.message}`,
    ),
  callTooLong: (method: string, cell: string, cause: RpcError): RpcError =>
    new RpcError(
      cause.code,
      `the method ${quoted(method)} of ${quoted(cell)} exceeds the 110 keys that a call may read one by one, or its 100 jobs and messages: ${cause.message}`,
    ),
  cancelled: (cell: string): RpcError =>
    new RpcError(Code.canceled, `the call to ${quoted(cell)} was cancelled, and had no effect`, true),
  /** `reason` says why. */
  timedOut: (cell: string, reason: string, cause?: unknown): RpcError =>
    new RpcError(
      Code.deadlineExceeded,
      `the call to ${quoted(cell)} timed out, and had no effect: ${reason}`,
      true,
      cause === undefined ? undefined : { cause },
    ),
  /** The cause of an unknown outcome, so it says nothing about the effect. */
  noResponse: (cause?: unknown): RpcError =>
    new RpcError(
      Code.deadlineExceeded,
      cause instanceof RpcError ? cause.message : 'the store did not respond in time',
    ),
  outcomeUnknown: (code: Code, cell: string, id: string, cause: RpcError): RpcError =>
    new RpcError(
      code,
      `the outcome of the call to ${quoted(cell)} is unknown: repeat it with the ID ${quoted(id)} (${cause.message})`,
      false,
      { cause },
    ),
  notUpgraded: (group: string): RpcError =>
    new RpcError(
      Code.failedPrecondition,
      `the service ${quoted(group)} still has the keys or workers of 0.6.0 or earlier: stop those workers, and start one of this release, which upgrades the keys`,
    ),
  valuesNotMoved: (count: number, key: string): RpcError =>
    new RpcError(
      Code.failedPrecondition,
      `the tombstones are deleted, but programs of 0.6.0 have put values that newer programs may have deleted since (${count} in all, such as ${quoted(key)}): put those that you need with this release, delete the other keys, and run this again`,
    ),
  stillUpgrading: (group: string, progress: string): RpcError =>
    new RpcError(
      Code.unavailable,
      `the service ${quoted(group)} is being upgraded, and ${progress}: wait, and check that a worker runs`,
      true,
    ),
  formatNotRead: (cause?: unknown): RpcError =>
    new RpcError(
      Code.deadlineExceeded,
      `the request timed out before it was sent, and had no effect: ${cause instanceof RpcError ? cause.message : 'the store did not respond in time'}`,
      true,
      cause === undefined ? undefined : { cause },
    ),
  unknownFormat: (key: string): RpcError =>
    new RpcError(
      Code.failedPrecondition,
      `${quoted(key)} names a format of the service's keys that this release does not know: upgrade this program`,
    ),
  earlierWorker: (worker: string): RpcError =>
    new RpcError(
      Code.failedPrecondition,
      `the worker ${quoted(worker)} of this group has release 0.6.0 or earlier, or has joined without a service: stop all such workers first, and wait until the sessions of crashed ones have ended`,
    ),
  placedCell: (rule: string, group: string): RpcError =>
    new RpcError(
      Code.failedPrecondition,
      `the placement rule for ${quoted(rule)} covers a single cell, whose keys would leave its regions, because cells share lanes: remove the rule, and place all of ${quoted(group)}, or give such cells a group of their own`,
    ),
  cellNamedLikeLane: (cell: string): RpcError =>
    new RpcError(
      Code.failedPrecondition,
      `the keys of the service cannot be upgraded, because its cell ${quoted(cell)} has the name of a lane: copy its values to another cell with the earlier release, and delete its keys`,
    ),
  keyNotMoved: (key: string, cause: RpcError): RpcError =>
    new RpcError(
      cause.code,
      `the upgrade of the service's keys has stopped at ${quoted(key)}, and continues when a worker tries again: ${cause.message}`,
      false,
      { cause },
    ),
  /** Only `onCall` gets these two. */
  withdrawn: (cell: string): RpcError =>
    new RpcError(Code.deadlineExceeded, `the caller gave up before ${quoted(cell)} had completed the call`),
  commitUnknown: (cell: string): RpcError =>
    new RpcError(Code.unavailable, `the owner of ${quoted(cell)} has not learned the outcome of the call's commit`),
} as const;
