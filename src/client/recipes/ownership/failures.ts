// The coordinator's memory of resources whose handlers fail. Such a resource moves to a worker that has not failed with it.
// One that fails everywhere moves less and less often.

/** The wait before a resource's second move. It doubles with each further move. */
const MOVE_MS_MIN = 1_000;
const MOVE_MS_MAX = 60_000;
/** After a move, a resource does not move for balance for this many of those waits, or it would return at once. */
const PINNED_WAITS = 5;
/** A resource's failures are forgotten this long after its last move. */
const FORGET_MS = 600_000;

interface History {
  /** The workers that have failed with the resource since it last tried all of them. */
  readonly workers: Set<string>;
  /** The worker whose assignment reports a failure. */
  failingOn: string | undefined;
  moves: number;
  movedMs: number;
}

const waitMs = ({ moves }: History): number =>
  moves === 0 ? 0 : Math.min(MOVE_MS_MAX, MOVE_MS_MIN * 2 ** (moves - 1));
const pinnedUntilMs = (history: History): number => history.movedMs + PINNED_WAITS * waitMs(history);

export class Failures {
  readonly #histories = new Map<string, History>();

  isPinned(resource: string, nowMs: number): boolean {
    const history = this.#histories.get(resource);
    return history !== undefined && (history.failingOn !== undefined || nowMs < pinnedUntilMs(history));
  }

  forget(resource: string): void {
    this.#histories.delete(resource);
  }

  /** Records what an assignment says. */
  set(worker: string, resource: string, isFailing: boolean, nowMs: number): void {
    const history = this.#histories.get(resource);
    if (isFailing) {
      const known = history ?? { workers: new Set<string>(), failingOn: undefined, moves: 0, movedMs: nowMs };
      known.workers.add(worker);
      known.failingOn = worker;
      this.#histories.set(resource, known);
    } else if (history?.failingOn === worker) {
      history.failingOn = undefined;
      history.moves++;
      history.movedMs = nowMs;
    }
  }

  /** Returns the resources to move now, each with the workers to avoid. `wakeAt` receives the times of later changes. */
  due(nowMs: number, healthy: readonly string[], wakeAt: (atMs: number) => void): Map<string, ReadonlySet<string>> {
    const due = new Map<string, ReadonlySet<string>>();
    for (const [resource, history] of this.#histories) {
      const { workers, failingOn, movedMs } = history;
      if (pinnedUntilMs(history) > nowMs) wakeAt(pinnedUntilMs(history));
      const atMs = movedMs + (failingOn === undefined ? FORGET_MS : waitMs(history));
      if (atMs > nowMs) wakeAt(atMs);
      else if (failingOn === undefined) this.#histories.delete(resource);
      else if (healthy.length > 0) {
        if (healthy.every((worker) => workers.has(worker))) workers.clear();
        due.set(resource, workers.add(failingOn));
      }
    }
    return due;
  }
}
