// The faults of a simulated disk that hold writes up: it hangs, or it is full and the member uses up its reserve.

import type { SpaceReserve } from '../../src/runtime/ports.js';

export type DiskPart = 'log' | 'state';

export interface Shortage {
  /** Bytes that the reserve still covers. */
  reserveBytes: number;
  /** Whether a write beyond the reserve fails, as when LevelDB meets the full disk first. Otherwise it waits. */
  readonly fails: boolean;
}

const noSpace = (): Error => Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });

export class DiskHoldups {
  readonly #defer: (fn: () => void) => void;
  #hung: readonly DiskPart[] = [];
  #shortage: Shortage | undefined;
  /** Between `start` and `close` of the reserve. The reserve always covers a start and a stop. */
  #isReserveInUse = false;
  /** Retries of the writes that are held up, oldest first. */
  #held: (() => void)[] = [];
  /** The free space that the disk reports while it is not full. Undefined: it reports none. */
  spareBytes: (() => number | undefined) | undefined;

  /** `defer` runs a function on the machine in a later tick, unless the machine has crashed by then. */
  constructor(defer: (fn: () => void) => void) {
    this.#defer = defer;
  }

  get isActive(): boolean {
    return this.#hung.length > 0 || this.#shortage !== undefined;
  }

  hang(parts: readonly DiskPart[]): void {
    this.#hung = parts;
  }

  fill(shortage: Shortage): void {
    this.#shortage = shortage;
  }

  /** Ends both faults. */
  end(): void {
    this.#hung = [];
    this.#shortage = undefined;
    this.#retry();
  }

  crash(): void {
    this.#held = [];
    this.#isReserveInUse = false;
  }

  #retry(): void {
    for (const retry of this.#held.splice(0)) this.#defer(retry);
  }

  /** Calls `proceed` when a write is no longer held up, with an error if it must fail. */
  pass(part: DiskPart, bytes: number, proceed: (error: Error | undefined) => void): void {
    const shortage = this.#isReserveInUse ? this.#shortage : undefined;
    if (shortage !== undefined) shortage.reserveBytes -= bytes;
    const isBeyond = shortage !== undefined && shortage.reserveBytes < 0;
    if (this.#hung.includes(part) || (isBeyond && !shortage.fails)) this.#held.push(() => this.pass(part, 0, proceed));
    else proceed(isBeyond ? noSpace() : undefined);
  }

  /** `isAlive` tells whether the process that opened the reserve still runs. */
  openReserve(isAlive: () => boolean): SpaceReserve {
    const shortage = (): string | undefined => this.#shortage && 'the file system is out of space';
    const use = (isInUse: boolean): void => {
      if (!isAlive()) return;
      this.#isReserveInUse = isInUse;
      this.#retry();
    };
    return {
      get shortage() {
        return shortage();
      },
      spareBytes: async () => (this.#shortage === undefined ? this.spareBytes?.() : undefined),
      start: () => use(true),
      close: async () => use(false),
    };
  }
}
