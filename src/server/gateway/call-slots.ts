// Limits the number of concurrent JSON gateway calls. etcd's gateway forwards all calls over one gRPC connection, so the
// per-connection stream limit applies to all gateway clients together. Further calls wait.

export class CallSlots {
  readonly #callsMax: number;
  readonly #holders = new Set<object>();
  /** In arrival order. */
  readonly #waiting = new Map<object, () => void>();

  constructor(callsMax: number) {
    this.#callsMax = callsMax;
  }

  /** Resolves when `call` has a slot, or has been released while it waited. */
  take(call: object): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.set(call, resolve);
      this.#grant();
    });
  }

  /** Frees the call's slot or its place in the queue, if it has one. */
  release(call: object): void {
    this.#holders.delete(call);
    this.#endWait(call);
    this.#grant();
  }

  #grant(): void {
    for (const call of this.#waiting.keys()) {
      if (this.#holders.size >= this.#callsMax) return;
      this.#holders.add(call);
      this.#endWait(call);
    }
  }

  #endWait(call: object): void {
    this.#waiting.get(call)?.();
    this.#waiting.delete(call);
  }
}
