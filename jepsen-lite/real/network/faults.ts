// The interface for injecting network faults.

/** Ends one fault, leaving overlapping faults in place. Idempotent. */
export type Release = () => Promise<void>;

/** Network faults. They may overlap: a link works only when no fault cuts it. */
export interface NetworkFaults {
  /** Nothing passes between `a` and `b`. */
  cut(a: string, b: string): Promise<Release>;
  /** Drops traffic from `from` to `to` only. */
  cutOneWay(from: string, to: string): Promise<Release>;
  /** Delays traffic between `a` and `b` by `ms`. Rejects if `canDelay` is false. */
  delay(a: string, b: string, ms: number): Promise<Release>;
  /** No client reaches `node`. */
  cutClients(node: string): Promise<Release>;
  /** Ends all faults. */
  heal(): Promise<void>;
  readonly canDelay: boolean;
}
