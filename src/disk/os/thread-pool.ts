// Limits how many threads of libuv's pool slow operations may occupy. LevelDB's binding, file I/O and DNS lookups share
// that pool, which has four threads by default. LevelDB has one background thread for all stores, which flushes
// memtables and compacts, and a call that waits for it blocks its pool thread. The limits keep a thread free for the
// writes that clients wait for.

/** The pool size of a server process, unless UV_THREADPOOL_SIZE is set. */
const THREADS = '16';

// The pool's size is fixed at its first use. Node 20 already uses it to load ES modules, so there kvd.cjs or the user
// must set the variable.
process.env['UV_THREADPOOL_SIZE'] ??= THREADS;

/** Runs at most `widthMax` tasks concurrently. The others wait in FIFO order. */
export class Lane {
  readonly #widthMax: number;
  #running = 0;
  readonly #waiting: (() => void)[] = [];

  constructor(widthMax: number) {
    this.#widthMax = widthMax;
  }

  async run<T>(work: () => Promise<T>): Promise<T> {
    if (this.#running < this.#widthMax) this.#running++;
    else await new Promise<void>((start) => this.#waiting.push(start));
    try {
      return await work();
    } finally {
      // The next waiting task inherits the slot.
      const next = this.#waiting.shift();
      if (next === undefined) this.#running--;
      else next();
    }
  }
}

/**
 * The queue for compactions and range deletions of all stores. LevelDB's background thread runs them one at a time
 * anyway.
 */
export const longWork = new Lane(1);

/**
 * The queue for writes that no response waits for, of all stores. Together with `longWork` it leaves one of four pool
 * threads free.
 */
export const backgroundWrites = new Lane(2);
