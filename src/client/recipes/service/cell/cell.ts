// One cell in the owner of its lane. It works while it has something to do, and then rests until it is unloaded.

import { serviceErrors } from '../../../../errors/service.js';
import { InvariantViolation, invariant, type RpcError } from '../../../../errors.js';
import { waitForShared } from '../../../base/cancellation.js';
import type { ClientEnvironment, ClientTimer } from '../../../base/environment.js';
import { backOff } from '../../shared/back-off.js';
import type { Memory } from '../reads/memory.js';
import type { CellKeys } from '../stored/keys.js';
import type { Request } from '../stored/results.js';
import type { Resident } from '../worker/budget.js';
import type { Gatherer } from '../worker/gathering.js';
import type { Waiting } from '../worker/reporter.js';
import type { LaneAccess } from '../worker/serving.js';
import { Backlog } from './backlog.js';
import type { Ended } from './call.js';
import { WAITING_CALLS_MAX } from './call-line.js';
import { CellCommits, type Progress } from './commits.js';

/** A step finds nothing to commit if its work has just left. It then awaits no request, so an endless series would freeze the process. */
const IDLE_STEPS_MAX = 1_000;

export class Cell implements Resident, Gatherer {
  readonly backlog: Backlog;
  /** Its share of the worker's budget. */
  heapBytes = 0;
  /** Set while its lane owes it a `review`. */
  isChanged = false;
  readonly #lane: LaneAccess;
  readonly #environment: ClientEnvironment;
  /** Undefined until it has been loaded for a commit. */
  #commits: CellCommits | undefined;
  /** Set while its loop runs. */
  #work: Promise<void> | undefined;
  #hasPlace = false;
  /** Wakes it for sends and timers that it has set aside. */
  #alarm: ClientTimer | undefined;
  /** The end of its last commit, unless it has gathered sends since. A cell that is rarely used would collect nothing. */
  #committedMs = Number.NEGATIVE_INFINITY;

  /** `hasUnread` says whether the store may have sends for the cell. */
  constructor(lane: LaneAccess, keys: CellKeys, hasUnread: boolean) {
    this.backlog = new Backlog(lane, keys, hasUnread);
    this.#lane = lane;
    this.#environment = lane.serving.connection.environment;
  }

  /** Call it after a change of its backlog. The loop begins after the other changes that have arrived with it. */
  review(): void {
    this.#account();
    if (this.#work !== undefined || this.#lane.watch.signal.aborted) return;
    if (this.backlog.hasEnded || (this.backlog.hasWork() && !this.#gathers())) this.#start();
  }

  /** Whether its work waits for more sends. */
  #gathers(): boolean {
    const { gathering } = this.#lane.serving;
    if (this.backlog.mayGather && gathering.holds(this, this.#committedMs)) return true;
    gathering.leave(this);
    return false;
  }

  /** The sends that a commit has left behind have waited already. */
  #noteCommit(beganMs: number): void {
    const [left] = this.backlog.sends.window.values();
    const hasLeft = left !== undefined && left.arrival.atMs <= beganMs;
    this.#committedMs = hasLeft ? Number.NEGATIVE_INFINITY : this.#environment.nowMs();
  }

  resume(): void {
    this.#committedMs = Number.NEGATIVE_INFINITY;
    this.#start();
  }

  #start(): void {
    this.#work ??= this.#lane.inContext(() => Promise.resolve().then(() => this.#loop()));
  }

  #account(): void {
    const { budget } = this.#lane.serving;
    const before = this.heapBytes;
    this.heapBytes = this.backlog.heapBytes;
    budget.resize(this.heapBytes - before);
    if (before === 0 && !this.#hasPlace) this.#rest();
  }

  /** A cell of a lane that has ended must not enter the budget, whose timer would then keep the process alive. */
  #rest(): void {
    const { serving, watch } = this.#lane;
    if (this.heapBytes > 0 && !watch.signal.aborted) serving.budget.rest(this);
  }

  unload(): void {
    this.backlog.endDoubted();
    this.backlog.unload();
    this.#finishEnded();
    this.#account();
    this.#leaveIfDone();
  }

  #leaveIfDone(): void {
    if (this.#work !== undefined || !this.backlog.isEmpty) return;
    this.#alarm?.cancel();
    this.#lane.serving.budget.keep(this);
    this.#lane.forget(this.backlog.keys.cell, this);
  }

  /** A state that the cell has had. It may keep changing. */
  recent(): Memory | Promise<Memory> {
    const { contents } = this.backlog;
    if (contents === undefined) return this.#lane.inContext(() => this.#loadForPeek());
    if (!this.#hasPlace) this.#rest();
    return contents.memory;
  }

  async #loadForPeek(): Promise<Memory> {
    try {
      return (await this.backlog.load()).memory;
    } finally {
      if (!this.#lane.watch.signal.aborted) this.review();
      this.#leaveIfDone();
    }
  }

  get waiting(): Waiting | undefined {
    if (this.#work === undefined && this.#alarm === undefined) return undefined;
    const { keys, calls, sends, contents } = this.backlog;
    const firsts = [calls.calls.values(), sends.window.values(), contents?.schedule.dueCalls].map(
      (line) => line?.next().value,
    );
    const sinceMs = Math.min(...firsts.map((call) => call?.arrival.atMs ?? this.#environment.nowMs()));
    const count = calls.size + sends.window.size + (contents?.schedule.dueCount ?? 0);
    return count === 0 ? undefined : { cell: keys.cell, calls: count, sinceMs };
  }

  /** Runs a call that has not come through the store, and resolves to its stored result. */
  async handle(request: Request): Promise<Uint8Array> {
    const { backlog } = this;
    const { cell } = backlog.keys;
    const unknown = (cause: RpcError): RpcError => serviceErrors.outcomeUnknown(cause.code, cell, request.id, cause);
    if (backlog.calls.isFull) throw unknown(serviceErrors.backlogFull(cell, WAITING_CALLS_MAX));
    const { promise, resolve, reject } = Promise.withResolvers<Uint8Array>();
    const call = backlog.addDirect({ kind: 'direct', json: request.json, resolve, reject }, request.method, request.id);
    this.review();
    try {
      return await waitForShared(this.#environment, promise, request, 'the call has timed out');
    } catch (error) {
      backlog.removeCall(call, true);
      throw unknown(error as RpcError);
    }
  }

  /** It never rejects. A failed assertion ends the lane. */
  async #loop(): Promise<void> {
    const { serving, watch } = this.#lane;
    this.#alarm?.cancel();
    this.#alarm = undefined;
    let isGathering = false;
    let recover: (() => void) | undefined;
    try {
      for (let [failures, idleSteps] = [0, 0]; !watch.signal.aborted;) {
        this.#finishEnded();
        if (this.backlog.hasWork()) {
          isGathering = this.#gathers();
          if (isGathering) break;
          const beganMs = this.#environment.nowMs();
          const progress = await this.#step();
          idleSteps = progress === 'idle' ? idleSteps + 1 : 0;
          invariant(idleSteps < IDLE_STEPS_MAX, 'service: a cell has work, but nothing to commit');
          const hasFailed = progress === 'backOff' || progress === 'laneFailed';
          if (progress === 'laneFailed') recover ??= this.#lane.places.fail();
          if (progress === 'committed') {
            this.#noteCommit(beganMs);
            failures = 0;
            recover?.();
            recover = undefined;
          }
          if (hasFailed || (progress === 'committed' && this.#lane.places.isWanted)) this.#leavePlace();
          if (hasFailed) await backOff(serving.connection, failures++, watch.signal);
        } else if (this.#commits?.crashes.hasCounts === true) await this.#commits.crashes.release();
        else break;
      }
    } catch (error) {
      watch.fail(error);
    }
    recover?.();
    this.#work = undefined;
    const restMs = isGathering ? undefined : this.backlog.restMs;
    if (restMs !== undefined && !watch.signal.aborted)
      this.#alarm = this.#environment.after(restMs, () => this.#ring());
    this.#leavePlace();
    this.#leaveIfDone();
  }

  #ring(): void {
    this.#alarm = undefined;
    // The loop sets the next alarm if this one has come early.
    this.#start();
  }

  async #step(): Promise<Progress> {
    const { serving, watch, places } = this.#lane;
    const { backlog } = this;
    let isLoading = false;
    const endLoad = (): void => {
      if (isLoading) places.loaded();
      isLoading = false;
    };
    if (!this.#hasPlace) {
      const admission = places.tryEnter(backlog) ?? (await places.enter(backlog));
      isLoading = admission === 'toLoad';
      this.#hasPlace = true;
      serving.budget.keep(this);
    }
    try {
      watch.signal.throwIfAborted();
      const wasLoaded = backlog.contents !== undefined;
      const needsPage = (): boolean => backlog.sends.needsPage && !backlog.areSendsHeld(this.#environment.nowMs());
      if (!wasLoaded || needsPage()) {
        const page = needsPage() && backlog.sends.readPage((limit) => watch.readFirst(backlog.keys.sends, limit));
        // Neither read may outlast the step.
        const outcomes = await Promise.allSettled([wasLoaded || backlog.load(), page]);
        this.#account();
        endLoad();
        for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
        if (!backlog.hasWork() || needsPage()) return 'repeat';
      }
      endLoad();
      const contents = backlog.contents as NonNullable<Backlog['contents']>;
      // A repair takes effect at once.
      if (wasLoaded && contents.misplaced.size > 0)
        contents.misplaced = await serving.places.check(backlog.keys, watch.signal);
      this.#commits ??= new CellCommits(this.#lane, backlog, contents);
      return await this.#commits.advance(contents);
    } catch (error) {
      endLoad();
      if (error instanceof InvariantViolation) throw error;
      if (!watch.signal.aborted) serving.report(error);
      return 'laneFailed';
    }
  }

  #leavePlace(): void {
    if (!this.#hasPlace) return;
    this.#hasPlace = false;
    this.#rest();
    this.#lane.places.leave();
  }

  #finishEnded(): void {
    if (this.backlog.hasEnded) for (const ended of this.backlog.takeEnded()) this.#finish(ended);
  }

  #finish({ call, atMs }: Ended): void {
    const { serving, resource, watch } = this.#lane;
    const { cell } = this.backlog.keys;
    const { answer } = call;
    this.#commits?.crashes.onEnded(call);
    if (answer === undefined && !call.isInDoubt) {
      // It was replaced, cancelled or discarded.
      if (call.kind !== 'call') return;
      // The next owner may have completed it, before this worker has learned of its loss.
      if (watch.hasLostLane && call.source.kind === 'call') return;
    }
    if (call.kind !== 'call' && answer?.error !== undefined) serving.reportBug(answer.error, cell, call);
    if (answer?.isDeadLetter === true) serving.warnOfDeadLetter(call, cell);
    // Withdrawn calls count too. Otherwise a lane with a slow method would seem to have little load.
    resource.countLoad();
    serving.reporter.count(cell, call);
    if (serving.onCall === undefined) return;
    const unanswered = (): RpcError => (call.isInDoubt ? serviceErrors.commitUnknown : serviceErrors.withdrawn)(cell);
    serving.onCall(call.finished(cell, atMs, answer === undefined ? unanswered() : answer.error));
  }

  /** Ends the cell after its lane's signal has aborted. Its waiting calls are left to the next owner. It never rejects. */
  async close(): Promise<void> {
    const { backlog } = this;
    this.#lane.serving.gathering.leave(this);
    await this.#work;
    this.#alarm?.cancel();
    for (const { source } of backlog.calls.all)
      if (source.kind === 'direct') source.reject(serviceErrors.notOwner(backlog.keys.cell));
    backlog.endAnswered();
    this.#finishEnded();
    this.#lane.serving.budget.keep(this);
    this.unload();
    if (this.#commits?.crashes.hasCounts === true) await this.#commits.crashes.release();
  }
}
