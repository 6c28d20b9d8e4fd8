// The active writer of one history. Its log, its full snapshots and its retention run side by side, so that a slow target
// which delays one of them does not delay the others.

import { sleep } from '../../runtime/sleep.js';
import type { Catalog } from '../repository/catalog.js';
import { compareRuns, type Run } from '../repository/names.js';
import type { HistoryOptions } from './full-schedule.js';
import type { KeyWatch } from './key-watch.js';
import { LogCopier } from './log-copier.js';
import { hasGrown, type Progress, progressOf } from './progress.js';
import { Retention } from './retention.js';
import { backupLimits } from './settings.js';
import { Snapshots } from './snapshots.js';
import { Timeline } from './timeline.js';

/** Why a writer stopped: it was told to, a newer writer is active, or the source is now another cluster or timeline. */
export type Ending = 'stopped' | 'superseded' | 'other history';

export class BackupWriter {
  readonly #options: HistoryOptions;
  readonly #scope: AbortController;
  readonly #log: LogCopier;
  readonly #snapshots: Snapshots;
  readonly #retention: Retention;
  readonly #keys: KeyWatch;
  #ending: Ending = 'stopped';
  #rivalProgress: { readonly own: Run; readonly rivals: Progress } | undefined;

  /** The writer stops when `scope` aborts, and aborts it when it stops by itself. */
  constructor(options: HistoryOptions, scope: AbortController) {
    this.#options = options;
    this.#scope = scope;
    const timeline = new Timeline(options, () => this.#end('other history'));
    this.#keys = timeline.keys;
    this.#snapshots = new Snapshots(options, timeline, scope.signal);
    this.#log = new LogCopier(options, timeline, this.#snapshots);
    this.#retention = new Retention(options, timeline, scope.signal);
  }

  async run(): Promise<Ending> {
    await Promise.all([this.#log.run(this.#scope.signal), this.#runRounds()]);
    await Promise.all([this.#snapshots.done, this.#retention.done]);
    this.#options.stats.backlogObjects = 0;
    return this.#ending;
  }

  #end(ending: Ending): void {
    this.#ending = ending;
    this.#scope.abort();
  }

  /** Rounds continue while the log fails, so that retention can free space on a full target. */
  async #runRounds(): Promise<void> {
    const { runtime, onFailure } = this.#options;
    const { signal } = this.#scope;
    for (;;) {
      await sleep(runtime.timers, backupLimits.roundMs, signal);
      if (signal.aborted) return;
      await this.#round(signal).catch((error: unknown) => signal.aborted || onFailure('maintenance', error));
    }
  }

  /** Lists the target and starts what is due. It waits for neither a snapshot nor retention. */
  async #round(signal: AbortSignal): Promise<void> {
    const { repository, history } = this.#options;
    const fullsWritten = this.#snapshots.written;
    // A listing that overlaps a pass has objects that the pass has since merged or removed.
    const isCurrent = this.#retention.done === undefined;
    const catalog = await repository.catalog(history, signal);
    const log = this.#log.writer;
    // Without a run, the target has not been checked to belong to this cluster and this key.
    if (log === undefined) return;
    if (this.#isSuperseded(catalog, log.run)) return this.#end('superseded');
    this.#options.stats.noteGaps(catalog);
    this.#snapshots.startIfDue(catalog, fullsWritten, log);
    if (isCurrent) this.#retention.start(catalog, log.timeMs);
    await this.#keys.checkAll(catalog, signal);
  }

  /** Whether a newer run has grown between two rounds of the run `own`. One that has stopped is no reason to pause. */
  #isSuperseded({ logObjects }: Catalog, own: Run): boolean {
    const before = this.#rivalProgress;
    const rivals = progressOf(logObjects.filter(({ run }) => compareRuns(run.id, own.id) > 0));
    this.#rivalProgress = { own, rivals };
    return before?.own === own && before.rivals.size > 0 && hasGrown(before.rivals, rivals);
  }
}
