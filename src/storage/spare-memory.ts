/** Memory that the groups of one member share, beyond what each may use by itself. The first to ask gets it. */
export class SpareMemory {
  #bytes: number;

  constructor(bytes: number) {
    this.#bytes = bytes;
  }

  /** Returns false, and takes nothing, if less is left. */
  take(bytes: number): boolean {
    if (bytes > this.#bytes) return false;
    this.#bytes -= bytes;
    return true;
  }

  giveBack(bytes: number): void {
    this.#bytes += bytes;
  }
}
