// Shows the progress of a long run: a bar on a terminal, otherwise a periodic line.

import { SingleBar } from 'cli-progress';
import { counted, duration, ratio } from './format.js';

export interface ProgressOptions {
  readonly total: number;
  /** The unit that is counted, e.g. `seeds` or `seconds`. */
  readonly what: string;
  /**
   * How the remaining time is estimated. `measured` (default): from the rate so far. `clock`: the unit is seconds.
   * `none`: no estimate, because `total` is only an upper bound.
   */
  readonly pace?: 'measured' | 'clock' | 'none';
  /** Default: stderr, which keeps stdout clean. */
  readonly stream?: NodeJS.WritableStream & { readonly isTTY?: boolean };
  /** A monotonic clock in milliseconds. */
  readonly nowMs?: () => number;
}

interface ProgressState {
  readonly done: number;
  /** Anomalies found so far; omit to show no count. */
  readonly anomalies?: number;
  /** The current activity, e.g. `healing`. */
  readonly note?: string;
}

/** Interval between lines if the stream is not a terminal. */
const LINE_EVERY_MS = 10_000;
/** Moves to the first column and erases the line (ECMA-48). */
const CLEAR_LINE = '\r\u001b[2K';
/** No remaining time is estimated before this much has elapsed. */
const ETA_AFTER_MS = 2_000;

export class Progress {
  readonly #options: ProgressOptions;
  readonly #nowMs: () => number;
  readonly #beginMs: number;
  readonly #bar: SingleBar | undefined;
  readonly #timer: NodeJS.Timeout | undefined;
  #state: ProgressState = { done: 0 };

  constructor(options: ProgressOptions) {
    this.#options = options;
    this.#nowMs = options.nowMs ?? (() => performance.now());
    this.#beginMs = this.#nowMs();
    const stream = options.stream ?? process.stderr;
    if (stream.isTTY === true) {
      this.#bar = newBar(stream);
      this.#bar.start(options.total, 0, { text: this.line() });
    } else {
      this.#timer = setInterval(() => stream.write(`${this.line()}\n`), LINE_EVERY_MS);
      // The timer must not keep a finished run alive.
      this.#timer.unref();
    }
  }

  update(state: ProgressState): void {
    this.#state = state;
    this.#bar?.update(state.done, { text: this.line() });
  }

  /** Clears the bar's line and calls `write`. The bar is redrawn below the output. */
  aside(write: () => void): void {
    if (this.#bar !== undefined) (this.#options.stream ?? process.stderr).write(CLEAR_LINE);
    write();
  }

  /** Removes the bar. Idempotent. */
  stop(): void {
    this.#bar?.stop();
    clearInterval(this.#timer);
  }

  /** `120/1000 seeds, 2 anomalies, 14.2 seeds/s, 1 min 2 s left`. */
  line(): string {
    const { total, what } = this.#options;
    const { done, anomalies, note } = this.#state;
    const parts = [`${done}/${total} ${what}`];
    if (note !== undefined) parts.push(note);
    if (anomalies !== undefined) parts.push(counted(anomalies, 'anomaly', 'anomalies'));
    return [...parts, ...this.#guess()].join(', ');
  }

  #guess(): string[] {
    const { total, what, pace = 'measured' } = this.#options;
    const { done } = this.#state;
    const elapsedMs = this.#nowMs() - this.#beginMs;
    if (pace === 'none' || done <= 0 || done >= total || elapsedMs < ETA_AFTER_MS) return [];
    if (pace === 'clock') return [left((total - done) * 1_000)];
    return [`${ratio((done * 1_000) / elapsedMs)} ${what}/s`, left((elapsedMs / done) * (total - done))];
  }
}

const left = (ms: number): string => `${duration(Math.ceil(ms / 1_000) * 1_000)} left`;

function newBar(stream: NodeJS.WritableStream): SingleBar {
  return new SingleBar({
    stream,
    format: '[{bar}] {text}',
    barsize: 24,
    barCompleteChar: '=',
    barIncompleteChar: ' ',
    clearOnComplete: true,
    // Makes the library truncate long lines. Otherwise it disables the terminal's wrapping, and does not restore it
    // after Ctrl-C.
    linewrap: true,
    hideCursor: false,
    gracefulExit: false,
    fps: 5,
  });
}
