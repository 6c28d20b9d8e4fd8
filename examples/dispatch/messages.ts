// The messages between the demo and its dispatcher processes.

export interface SessionTimes {
  readonly ttlSeconds: number;
  readonly graceMs: number;
}

/** The only message to a dispatcher. */
export interface Start {
  readonly name: string;
  readonly endpoints: readonly string[];
  readonly session: SessionTimes;
  /** The namespace of the city, which may be empty. */
  readonly prefix: string;
}

export type FromDispatcher =
  /** The process is running and waits for its start message. */
  | { readonly type: 'ready' }
  /** The dispatcher has a new session. `lease` is its ID in hex. */
  | { readonly type: 'session'; readonly lease: string }
  /** A call has run again, because a value that it had read was changed before its commit. */
  | { readonly type: 'conflict' }
  | { readonly type: 'trouble'; readonly text: string };
