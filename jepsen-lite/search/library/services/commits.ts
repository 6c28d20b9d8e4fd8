// Replays one history of the store. Each commit must come from the owner of its cell's lane. A revision may have the commits of
// several cells, and must have exactly the effect of running their methods one after another.

import assert from 'node:assert/strict';
import type { Change } from '../history.js';
import type { Commit, EraChange, Histories } from './history-types.js';
import { callsOf, OUTBOX, ownerKeyOf, resultOf } from './keys.js';
import { OLD_PROCESS } from './migration/old-keys.js';
import { checkCoins, checkPeek } from './reads.js';
import { CRASHES_OWNER, RESULT_MS, type Records, type Run, type Scan } from './records.js';
import { isSend, SendReplay } from './sends.js';
import { inSerialOrder } from './shared-commits.js';
import { WakeUps } from './wake-ups.js';

/** The iterations of a call may miss a recent plain deletion beyond this many keys. See docs/design/services.md. */
const COMPARED_KEYS = 32;

interface Version {
  readonly value: string;
  readonly createRevision: number;
}

const isData = ({ key }: Change): boolean => /\/(items|archive|coins)\/./.test(key);

class Replay {
  readonly commits = new Map<Run, Commit>();
  readonly sends: SendReplay;
  readonly #wakeUps = new WakeUps();
  readonly #records: Records;
  readonly #histories: Histories;
  /** The number of the last committed run of each cell, before the current commit. */
  readonly #lastRuns = new Map<string, number>();
  readonly #store = new Map<string, Version>();
  /** The writes of the runs so far in the current revision. */
  #writes = new Map<string, string | undefined>();
  /** The runs that have taken effect, by the keys of their results, until those expire. */
  readonly #succeeded = new Map<string, Run>();
  readonly #unusedWrites: Records['outsideWrites'];
  /** The revision at which a write without a call last deleted each key. */
  readonly #deletedAt = new Map<string, number>();

  constructor(records: Records, histories: Histories) {
    this.#histories = histories;
    this.sends = new SendReplay(records);
    this.#records = records;
    this.#unusedWrites = [...records.outsideWrites];
  }

  apply(revision: number, changes: readonly EraChange[]): void {
    const runs = inSerialOrder(
      revision,
      changes.flatMap((change) => this.#runIn(change) ?? []),
      this.commits,
    );
    this.#writes = new Map();
    const messages = runs.flatMap((run) => this.#replay(run));
    for (const { call, number } of runs) this.#lastRuns.set(call.cell, number);
    this.sends.apply({
      revision,
      changes,
      runs: runs.map((run) => ({ run, hasThrown: this.commits.get(run)?.hasThrown === true })),
      hasSucceeded: ({ cell, id }) => this.#succeeded.has(resultOf(cell, id)),
    });
    this.#wakeUps.apply(revision, changes);
    const added = changes.filter(({ key }) => key.startsWith(`${OUTBOX}/messages/`)).map(({ value }) => value);
    assert.deepEqual(
      added.sort(),
      messages.sort(),
      `revision ${revision} has other messages than its methods have added`,
    );
    const data = changes.filter(isData);
    if (runs.length === 0) for (const change of data) this.#checkOutside(change);
    else {
      const expected = [...this.#writes].filter(([key, value]) => value !== undefined || this.#store.has(key));
      const actual = data.map(({ key, value }) => [key, value]);
      assert.deepEqual(
        actual.sort(),
        expected.sort(),
        `revision ${revision} has other writes than its methods have made`,
      );
    }
    for (const change of changes) {
      const { key, value } = change;
      if (value === undefined) this.#delete(change);
      else this.#store.set(key, { value, createRevision: this.#store.get(key)?.createRevision ?? revision });
    }
    if (runs.some(({ worker }) => worker !== OLD_PROCESS))
      checkCoins(this.#records, revision, (key) => this.#store.has(key));
  }

  #delete({ key, revision, atMs }: EraChange): void {
    const { startMs = Number.NEGATIVE_INFINITY } = this.#succeeded.get(key)?.call ?? {};
    assert(atMs >= startMs + RESULT_MS, `revision ${revision} deletes ${key} only ${atMs - startMs} ms after its call`);
    this.#succeeded.delete(key);
    this.#store.delete(key);
  }

  /** Returns the run whose commit a change shows: by a result, a receipt, or the error in a send or a timer. */
  #runIn(change: EraChange): Run | undefined {
    const { key, value, meaning } = change;
    if (value === undefined) return undefined;
    if (meaning?.kind === 'result') return this.#runOfResult(change, value);
    const thrower = isSend(change) ? /"run (\d+) gives up"/.exec(value)?.[1] : undefined;
    const number = thrower ?? /\/receipts\/[^/]+\/(\d+)$/.exec(key)?.[1];
    const run = this.#records.runs.get(Number(number));
    return run && this.#commit(run, change, thrower !== undefined);
  }

  /** The library's own errors have no run. */
  #runOfResult(change: EraChange, value: string): Run | undefined {
    const { key, revision } = change;
    assert(!this.#succeeded.has(key), `${key} has taken effect, and gets another result at revision ${revision}`);
    const { value: returned, error } = JSON.parse(value);
    if (error?.retryable !== undefined || error?.code === CRASHES_OWNER) return undefined;
    const run = this.#records.runs.get(error?.code ?? returned);
    assert(run !== undefined, `no method has produced ${value} at revision ${revision}`);
    assert.equal(key, resultOf(run.call.cell, run.call.id));
    if (error === undefined) this.#succeeded.set(key, run);
    return this.#commit(run, change, error !== undefined);
  }

  #commit(run: Run, { revision, era }: EraChange, hasThrown: boolean): Run {
    const { cell } = run.call;
    const owner = this.#store.get(ownerKeyOf(cell));
    assert(
      run.worker === OLD_PROCESS || (owner?.value === run.worker && owner.createRevision === run.token),
      `${run.worker} has committed revision ${revision} after it had lost the lane of ${cell}`,
    );
    assert(era === run.era, `run ${run.number} began before a restore, and was committed after it`);
    assert(!this.commits.has(run), `run ${run.number} was committed twice`);
    this.commits.set(run, { revision, hasThrown });
    return run;
  }

  #valueOf(key: string): string | undefined {
    return this.#writes.has(key) ? this.#writes.get(key) : this.#store.get(key)?.value;
  }

  /** Returns the messages that the run adds. */
  #replay(run: Run): string[] {
    const before = new Map(this.#writes);
    const messages: string[] = [];
    let passed = 0;
    for (const step of run.steps) {
      if (step.kind === 'scan') {
        this.#checkScan(run, step, COMPARED_KEYS - passed);
        // The method also asks for the size after a complete iteration.
        passed += step.entries.length * (step.isComplete ? 2 : 1);
      } else if (step.kind === 'message') messages.push(String(step.value));
      else if (step.kind === 'write') this.#writes.set(step.key, step.value?.toString());
      else if (step.kind === 'read') this.#checkRead(run, step.key, step.value);
      else if (step.kind === 'peek') {
        const after = this.#lastRuns.get(run.call.cell) ?? 0;
        checkPeek(this.#records, this.#histories, {
          run,
          seen: step.seen,
          after,
          currentValue: (key) => this.#valueOf(key),
        });
      }
    }
    if (!this.commits.get(run)?.hasThrown) return messages;
    this.#writes = before;
    return [];
  }

  #checkRead({ number }: Run, key: string, value: number | undefined): void {
    const actual = this.#valueOf(key);
    assert(
      value?.toString() === actual,
      `run ${number} has read ${key} as ${value}, but it was ${actual} at the commit`,
    );
  }

  #checkScan(run: Run, { prefix, entries, isComplete }: Scan, compared: number): void {
    const { kind, cell, id, isDirect } = run.call;
    const ageOf = (key: string): number => this.#store.get(key)?.createRevision ?? Number.POSITIVE_INFINITY;
    const calledAt = isDirect || kind !== 'call' ? 0 : ageOf(callsOf(cell) + id);
    const unseen = new Set(
      this.#records.ids.map((one) => prefix + one).filter((key) => this.#valueOf(key) !== undefined),
    );
    let newest = 0;
    for (const [i, [name, value]] of entries.entries()) {
      const key = prefix + name;
      if (
        i >= compared &&
        !this.#store.has(key) &&
        (this.#deletedAt.get(key) ?? 0) > calledAt &&
        !this.#writes.has(key)
      )
        continue;
      this.#checkRead(run, key, value);
      assert(unseen.delete(key) && ageOf(key) >= newest, `run ${run.number} has passed ${key} out of order`);
      newest = ageOf(key);
    }
    const missed = [...unseen].filter((key) => isComplete || ageOf(key) < newest);
    assert(missed.length === 0, `an iteration of run ${run.number} has missed ${missed}`);
  }

  #checkOutside({ key, value, revision }: Change): void {
    const at = this.#unusedWrites.findIndex((write) => write.key === key && write.value?.toString() === value);
    assert(at >= 0, `revision ${revision} changes ${key} without a result`);
    this.#unusedWrites.splice(at, 1);
    if (value === undefined) this.#deletedAt.set(key, revision);
  }
}

/** Returns the runs that the history after `era` restores has committed. Throws at the first anomaly. */
export function checkCommits(records: Records, histories: Histories, era: number): ReadonlyMap<Run, Commit> {
  const revisions = new Map<number, EraChange[]>();
  for (const change of histories[era] ?? []) revisions.getOrInsertComputed(change.revision, () => []).push(change);
  const replay = new Replay(records, histories);
  for (const [revision, changes] of revisions) replay.apply(revision, changes);
  replay.sends.checkAcknowledgements(era);
  return replay.commits;
}
