// Starts a worker of a service.

import { types } from 'node:util';
import { Code, type RpcError } from '../../../../errors.js';
import { atLeast, callback, checkOptions } from '../../../base/arguments.js';
import { callSafely, reporterOf } from '../../../base/callbacks.js';
import { type JoinOptions, joinGroup, joinOptions } from '../../ownership/join.js';
import { isLane } from '../../ownership/lanes.js';
import type { OwnedResource } from '../../ownership/owned.js';
import { repeat } from '../../shared/back-off.js';
import { Host } from '../../shared/host.js';
import { serviceCallOptions } from '../caller/request.js';
import type { FinishedCall } from '../cell/call.js';
import { SharedCommits } from '../commit/shared-commits.js';
import type { Definition } from '../definition.js';
import { admitDefinition } from '../deploy/check.js';
import { describe } from '../deploy/manifest.js';
import { FormerUses, labelOf, namesOf } from '../deploy/running.js';
import { PlaceChecks } from '../method/misplaced.js';
import { adoptCell, prepareGroup } from '../migration/upgrade.js';
import type { Memory } from '../reads/memory.js';
import type { SharedGroup } from '../shared-group.js';
import type { CellKeys } from '../stored/keys.js';
import { Budget, MEMORY_BYTES_DEFAULT } from './budget.js';
import { bugReporter, deadLetterWarner, type FailedCall } from './bugs.js';
import { Gathering } from './gathering.js';
import { type Lane, serveLane } from './lane.js';
import { refuseOtherService } from './one-service.js';
import { CallReporter, type Waiting } from './reporter.js';
import type { Serving } from './serving.js';
import { linkToTestCluster } from './test-link.js';
import { CellWorker } from './worker.js';

/**
 * The options of `join`, with production defaults. The `name` is the host name and process ID. The `session` is `guarded`, with a
 * TTL of 10 seconds and, except on etcd, a `graceMs` of 250. The resources are the service's 64 lanes.
 */
export interface ServeOptions extends Partial<Omit<JoinOptions, 'prepare' | 'onError'>> {
  /** A call whose runs take longer in total fails, and the cell's other calls continue. Default: 5,000. */
  readonly timeoutMs?: number;
  /** The estimated heap that cells may take. Beyond it, the least recently used ones are unloaded. Default: 64 MiB. */
  readonly memoryBytes?: number;
  /** Called for each call that ends in this worker, with its wait, runs and error. It suits metrics and logs. */
  readonly onCall?: (call: FinishedCall) => void;
  /**
   * Called with each error of a send or a timer, and each TypeError or ReferenceError of a call, and with what has failed. The
   * worker's own errors come without `call`. Default: a process warning.
   */
  readonly onError?: (error: unknown, call?: FailedCall) => void;
}

const GRACE_MS = 250;
const METHOD_TIMEOUT_MS_DEFAULT = 5_000;

const { prepare: _prepare, ...joinFields } = joinOptions;
const serveOptions = {
  ...joinFields,
  timeoutMs: serviceCallOptions.timeoutMs,
  memoryBytes: atLeast(1),
  onCall: callback,
};

function* waitingIn(lanes: ReadonlyMap<string, Lane>): Generator<Waiting> {
  for (const { cells } of lanes.values()) for (const { waiting } of cells.values()) if (waiting) yield waiting;
}

/** `lane` is that of the cell, if the worker owns it. Its end must not fail the method of another lane that peeks. */
function recentState({ copies }: SharedGroup, lane: Lane | undefined, keys: CellKeys): Memory | Promise<Memory> {
  if (lane?.isReady !== true) return copies.recent(keys);
  const memory = lane.cell(keys.cell).recent();
  if (!types.isPromise(memory)) return memory;
  return memory.catch((error: unknown) => {
    if (!lane.watch.signal.aborted) throw error;
    return copies.recent(keys);
  });
}

function servingOf(
  group: SharedGroup,
  definition: Definition,
  lanes: ReadonlyMap<string, Lane>,
  name: string,
  options: ServeOptions,
): Serving {
  const { timeoutMs = METHOD_TIMEOUT_MS_DEFAULT, memoryBytes = MEMORY_BYTES_DEFAULT, onCall, onError } = options;
  const subject = `the service worker ${JSON.stringify(name)}`;
  const report = reporterOf(subject, onError);
  let order = 0;
  return {
    ...group,
    ...definition,
    gathering: new Gathering(group.connection.environment),
    formerUses: new FormerUses(group),
    budget: new Budget(group.connection.environment, memoryBytes),
    commits: new SharedCommits(group),
    places: new PlaceChecks(definition, group.queries.probe),
    reporter: new CallReporter(() => waitingIn(lanes)),
    timeoutMs,
    recent: (keys) => recentState(group, lanes.get(keys.lane.lane), keys),
    nextOrder: () => order++,
    report,
    reportBug: bugReporter(subject, onError),
    warnOfDeadLetter: deadLetterWarner(group),
    onCall: onCall && ((call) => callSafely('onCall', () => onCall(call))),
  };
}

/** See `Service.serve`. */
export async function serve(group: SharedGroup, definition: Definition, options: ServeOptions): Promise<CellWorker> {
  checkOptions(options, serveOptions);
  const { connection, layout, closed } = group;
  const { environment } = connection;
  const {
    name = environment.processName?.() ?? 'worker',
    session = () => Host.of(connection).workerSession(layout.group, closed, GRACE_MS),
    timeoutMs: _timeoutMs,
    memoryBytes: _memoryBytes,
    onCall: _onCall,
    ...join
  } = options;
  /** The lanes that the worker owns, by their IDs. */
  const lanes = new Map<string, Lane>();
  const serving = servingOf(group, definition, lanes, name, options);
  const names = namesOf(definition);
  await refuseOtherService(group, names);
  await prepareGroup(group, closed);
  await admitDefinition(group, definition, closed);

  let sessions = 0;
  /** A restore or a deletion may have taken the lanes away since the last session. */
  const prepareAgain = (signal: AbortSignal): Promise<void> => {
    let isPrepared = false;
    const onFailure = (error: unknown): void => void (signal.aborted || serving.report(error));
    return repeat({ environment, signal, isDone: () => isPrepared, onFailure }, async () => {
      await prepareGroup(group, signal);
      isPrepared = true;
    });
  };
  const run = (resource: OwnedResource): Promise<void> =>
    isLane(resource.id) ? serveLane(serving, lanes, resource) : adoptCell(group, resource);
  const worker = await joinGroup(group, closed, { ...join, name, session }, run, {
    service: [...names, labelOf(describe(definition))],
    onJoined: (context, signal) => {
      void serving.reporter.publish(context, signal);
      linkToTestCluster(group, signal);
      if (sessions++ > 0) void prepareAgain(signal);
    },
  });
  // Another service may have started at the same time.
  await refuseOtherService(group, names).catch(async (error: RpcError) => {
    if (error.code !== Code.failedPrecondition) return;
    await worker.close().catch(serving.report);
    throw error;
  });
  return new CellWorker(group, definition, lanes, worker);
}
