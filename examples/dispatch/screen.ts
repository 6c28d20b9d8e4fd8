// The terminal output of the demo: a log of events, with a progress bar below it.

const BAR_CHARS = 24;

export class Screen {
  readonly #live = process.stdout.isTTY === true;
  readonly #beganMs = performance.now();
  #status = '';

  /** Updates the progress bar, which is only shown on a terminal. `done` ranges from 0 to 1. */
  progress(done: number, text: string): void {
    const filled = Math.round(Math.min(1, Math.max(0, done)) * BAR_CHARS);
    this.#status = `${'█'.repeat(filled)}${'░'.repeat(BAR_CHARS - filled)} ${text}`;
    if (this.#live) process.stdout.write(`\r\x1b[2K${this.#status.slice(0, (process.stdout.columns ?? 80) - 1)}`);
  }

  /** The time since the demo started. */
  get seconds(): number {
    return (performance.now() - this.#beganMs) / 1_000;
  }

  say(line: string): void {
    this.show(`${this.seconds.toFixed(1).padStart(5)} s  ${line}`);
  }

  /** Prints text without a timestamp. */
  show(text: string): void {
    if (!this.#live) process.stdout.write(`${text}\n`);
    else process.stdout.write(`\r\x1b[2K${text}\n${this.#status}`);
  }

  /** Removes the progress bar. */
  clear(): void {
    this.#status = '';
    if (this.#live) process.stdout.write('\r\x1b[2K');
  }
}
