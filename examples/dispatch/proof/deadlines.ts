// No offer expires, and no driver goes offline, before its time. The readings of the demo's clock say between which times a
// revision was committed, so these rules find whatever is early by more than the gap between two readings.

import type { Reading } from '../clock.js';
import type { Change, Commit, Findings, Rules } from './commit.js';

// The proof has its own values, so that it finds a mistake in those of the service.
const OFFER_MS = 15_000;
const SILENCE_MS = 30_000;

/** Something that has happened at `revision`, and was not allowed before `dueMs`. */
interface Timeout {
  readonly subject: string;
  readonly what: string;
  readonly revision: number;
  readonly dueMs: number;
}

const nameOf = ({ cell, id }: Change): string => `${cell}/${id}`;

export class DeadlineRules implements Rules {
  readonly #findings: Findings;
  /** The time of the latest reading. All later revisions were committed after it. */
  #passedMs = 0;
  /** Those that wait for a reading that covers their revision. */
  #timeouts: Timeout[] = [];
  /** When the latest offer of each ride may expire. */
  readonly #offersDueMs = new Map<string, number>();
  /** For each report that has not run yet, a time before it was stored. */
  readonly #storedMs = new Map<string, number>();
  /** The same for the report of each driver that has run last. */
  readonly #reportedMs = new Map<string, number>();

  constructor(findings: Findings) {
    this.#findings = findings;
  }

  check(commit: Commit): void {
    this.#checkOffers(commit);
    this.#noteReports(commit);
    this.#checkDrivers(commit);
    for (const { after } of commit.all('clock')) if (after !== undefined) this.#read(after);
  }

  #checkOffers(commit: Commit): void {
    const { counts } = this.#findings;
    for (const { cell, id, before, after } of commit.all('ride')) {
      // A cancellation and an acceptance leave the driver as she is.
      if (after === undefined || after.driver === before?.driver) continue;
      if (before?.status === 'offered') {
        const what = `the offer to ${before.driver} expired`;
        this.#timeouts.push({ subject: id, what, revision: commit.revision, dueMs: this.#offersDueMs.get(id) ?? 0 });
        counts.expired++;
      }
      if (after.driver === undefined) continue;
      // The request makes the first attempt, and the ride's previous timer each later one.
      const timer = commit.find('timer', cell, `ride/${id}`);
      const madeMs = timer?.before?.dueMs ?? after.requestedMs;
      this.#offersDueMs.set(id, Math.max(madeMs + OFFER_MS, timer?.after?.dueMs ?? 0));
      counts.offers++;
    }
  }

  /** The commit in which a report has run deletes it. So does a failed attempt, which stores it under another key. */
  #noteReports(commit: Commit): void {
    const reports = commit.all('report');
    const waiting = new Set(reports.filter(({ after }) => after !== undefined).map(nameOf));
    for (const name of waiting) this.#storedMs.getOrInsert(name, this.#passedMs);
    const ran = new Map<string, number>();
    for (const report of reports) {
      const [name, { before }] = [nameOf(report), report];
      if (before === undefined || waiting.has(name)) continue;
      const driver = before.input.id;
      ran.set(driver, Math.max(ran.get(driver) ?? 0, this.#storedMs.get(name) ?? 0));
      this.#storedMs.delete(name);
    }
    for (const [driver, ms] of ran) this.#reportedMs.set(driver, ms);
  }

  #checkDrivers(commit: Commit): void {
    const { revision } = commit;
    for (const { id, before, after } of commit.all('driver')) {
      const reportedMs = this.#reportedMs.get(id);
      if (after?.cell !== undefined && reportedMs === undefined)
        this.#findings.violation(id, 'is online without a report', revision);
      if (before?.cell === undefined || after?.cell !== undefined) continue;
      const timer = commit.find('timer', before.cell, `driver/${id}`);
      const dueMs = Math.max((reportedMs ?? 0) + SILENCE_MS, timer?.before?.dueMs ?? 0);
      this.#timeouts.push({ subject: id, what: 'went offline', revision, dueMs });
      this.#findings.counts.offline++;
    }
  }

  #read({ revision: reached, ms }: Reading): void {
    this.#passedMs = ms;
    for (const { subject, what, revision, dueMs } of this.#timeouts)
      if (revision <= reached && ms < dueMs)
        this.#findings.violation(subject, `${what} at least ${dueMs - ms} ms early`, revision);
    this.#timeouts = this.#timeouts.filter(({ revision }) => revision > reached);
  }

  end(): void {
    for (const { subject, what, revision } of this.#timeouts)
      this.#findings.violation(subject, `${what} after the last reading of the clock`, revision);
  }
}
