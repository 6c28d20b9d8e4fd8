// Collects concurrent reads of one partition, so that they share the work of waiting for the sequencer and for a replica.

import { limits } from '../limits.js';
import { type CallRecord, onBehalfOf } from '../rpc/call-record.js';
import type { Runtime, Timer } from '../runtime/ports.js';

export interface ReadBatch<Item, Result> {
  readonly items: readonly Item[];
  readonly result: Promise<Result>;
}

interface OpenBatch<Item, Result> extends ReadBatch<Item, Result> {
  readonly items: Item[];
  readonly records: CallRecord[];
  readonly resolve: (result: Promise<Result>) => void;
  /** Set while the batch waits for an earlier one. */
  timer: Timer | undefined;
}

/** Invariant: no read joins a batch that has started, because its result may miss a write that the read must see (C1). */
export class ReadBatches<Item, Result> {
  readonly #runtime: Pick<Runtime, 'timers' | 'workload'>;
  readonly #run: (items: readonly Item[]) => Promise<Result>;
  #open: OpenBatch<Item, Result> | undefined;
  #running = 0;

  /** `run` must not throw synchronously. */
  constructor(runtime: Pick<Runtime, 'timers' | 'workload'>, run: (items: readonly Item[]) => Promise<Result>) {
    this.#runtime = runtime;
    this.#run = run;
  }

  /**
   * Returns the batch whose last item is now `item`. Undefined if the read must be served alone, because too many batches
   * are unfinished or it needs its own spans.
   */
  add(item: Item, record: CallRecord | undefined): ReadBatch<Item, Result> | undefined {
    if (record?.span !== undefined || this.#running >= limits.readBatchesMax) return undefined;
    this.#open ??= this.#create();
    const batch = this.#open;
    if (record !== undefined) batch.records.push(record);
    if (batch.items.push(item) >= limits.batchedReadsMax) this.#start(batch);
    return batch;
  }

  #create(): OpenBatch<Item, Result> {
    const { timers, workload } = this.#runtime;
    let resolve!: OpenBatch<Item, Result>['resolve'];
    const result = new Promise<Result>((settle) => {
      resolve = settle;
    });
    const batch: OpenBatch<Item, Result> = { items: [], records: [], result, resolve, timer: undefined };
    const start = (): void => this.#start(batch);
    // On a busy member, fewer and larger messages save more time than the wait costs.
    const waits = this.#running > 0 && 100 * workload.busy >= limits.readsBusyPercent;
    if (waits) batch.timer = timers.after(limits.readBatchDelayMs, start);
    else timers.defer(start);
    return batch;
  }

  #start(batch: OpenBatch<Item, Result>): void {
    if (batch !== this.#open) return;
    this.#open = undefined;
    this.#running++;
    const { items, records, timer } = batch;
    timer?.cancel();
    const result = onBehalfOf(records[0], this.#run, items, undefined);
    shareWaits(records);
    const end = (): void => {
      this.#running--;
      shareWaits(records);
      if (this.#open?.timer !== undefined) this.#start(this.#open);
    };
    result.then(end, end);
    batch.resolve(result);
  }
}

/** Gives all requests the stages of the first, for the log of slow requests. */
function shareWaits(records: readonly CallRecord[]): void {
  const wait = records[0]?.wait;
  for (const record of records) record.wait = wait;
}
