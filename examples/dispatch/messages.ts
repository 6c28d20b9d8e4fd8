// The messages between the demo and its dispatcher processes.

/** A cell that a dispatcher campaigns for. */
export interface Stand {
  readonly cell: string;
  /** The dispatchers that take precedence for this cell. It is empty for the preferred dispatcher. */
  readonly before: readonly string[];
}

export interface SessionTimes {
  readonly ttlSeconds: number;
  readonly graceMs: number;
}

export interface Start {
  readonly type: 'start';
  readonly name: string;
  readonly endpoints: readonly string[];
  readonly session: SessionTimes;
  readonly cells: readonly Stand[];
}

/** Reports that a driver has reached the destination of a ride. */
export interface Arrival {
  readonly cell: string;
  readonly ride: string;
  readonly driver: string;
}

/** The drivers' reports, which are sent twice a second. */
export interface Positions {
  readonly type: 'positions';
  /** The free drivers and their positions in degrees. */
  readonly free: readonly (readonly [id: string, latitude: number, longitude: number])[];
  readonly arrived: readonly Arrival[];
}

/** Every cell has its preferred candidate, so standbys may now campaign. */
export interface StandBy {
  readonly type: 'standby';
}

export type ToDispatcher = Start | StandBy | Positions;

export type FromDispatcher =
  /** The process is running and waits for its start message. */
  | { readonly type: 'ready' }
  /** The dispatcher has a new session. `lease` is its ID in hex. */
  | { readonly type: 'session'; readonly lease: string }
  /** The dispatcher is a candidate for all its preferred cells. */
  | { readonly type: 'standing' }
  /** The cluster rejected a write because its leadership was lost. */
  | {
      readonly type: 'refused';
      readonly dispatcher: string;
      readonly cell: string;
      readonly ride: string;
      readonly token: number;
    }
  /** The dispatcher of another cell assigned this driver first. */
  | { readonly type: 'taken'; readonly driver: string }
  | { readonly type: 'trouble'; readonly text: string };
