// The messages between the demo and its dispatcher processes.

export interface SessionTimes {
  readonly ttlSeconds: number;
  readonly graceMs: number;
}

export interface Start {
  readonly type: 'start';
  readonly name: string;
  readonly endpoints: readonly string[];
  readonly session: SessionTimes;
  /** The prefix of the city's keys, which may be empty. */
  readonly prefix: string;
  /** The cells that this dispatcher adds to the group. */
  readonly cells: readonly string[];
  /** The leader of each of these cells bills the rides of the cell's district. */
  readonly billingCells: readonly string[];
}

/** Reports that a driver has reached the destination of a ride. */
export interface Arrival {
  readonly cell: string;
  readonly ride: string;
  readonly driver: string;
  readonly fareCents: number;
}

/** The drivers' reports, which are sent twice a second. */
export interface Positions {
  readonly type: 'positions';
  /** The free drivers and their positions in degrees. */
  readonly free: readonly (readonly [id: string, latitude: number, longitude: number])[];
  readonly arrived: readonly Arrival[];
}

export type ToDispatcher = Start | Positions;

export type FromDispatcher =
  /** The process is running and waits for its start message. */
  | { readonly type: 'ready' }
  /** The dispatcher has a new session. `lease` is its ID in hex. */
  | { readonly type: 'session'; readonly lease: string }
  /** The dispatcher accepted a call, and then found that it had lost the cell. */
  | { readonly type: 'refused' }
  /** The dispatcher has assigned a ride, with a call that took this long. */
  | { readonly type: 'assigned'; readonly writeMs: number; readonly isAcrossDistricts: boolean }
  /** The dispatcher of another cell assigned a driver first. */
  | { readonly type: 'taken' }
  | { readonly type: 'trouble'; readonly text: string };
