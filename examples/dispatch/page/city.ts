// The events that the demo sends to the map page.

/** The first event, which describes the whole city. */
export interface City {
  readonly dispatchers: readonly string[];
  readonly cells: readonly Cell[];
  readonly captions: readonly Caption[];
}

/** The name of a city, which is drawn above its centre. */
export interface Caption {
  readonly text: string;
  readonly x: number;
}

export interface Cell {
  readonly name: string;
  /** The corners of the cell. One unit is about a metre. */
  readonly outline: readonly Point[];
  /** Empty if the cell has no leader. */
  readonly leader: string;
  /** Whether a fault has put the leader out of action, and no other has taken over yet. */
  readonly isDown: boolean;
}

export type Point = readonly [x: number, y: number];

/** Why the leader of a cell changes. */
export interface Cause {
  /** The kind of fault, or `handover`. */
  readonly reason: string;
  /** How long the cell had no working leader. Absent while it still has none. */
  readonly tookMs?: number;
}

/** Sent whenever the leader of a cell changes or suffers a fault. */
export interface Takeover {
  readonly cell: string;
  readonly leader: string;
  readonly cause?: Cause | undefined;
}

/** Sent when a fault begins or ends. A new viewer gets the latest ones. */
export interface FaultNote {
  /** Since the demo started. */
  readonly seconds: number;
  readonly text: string;
}

/** The drivers and rides, which are sent several times a second. */
export interface Traffic {
  readonly free: readonly Point[];
  /** The drivers who have stopped reporting, but are still online. */
  readonly silent: readonly Point[];
  /** The drivers who have a ride. */
  readonly busy: readonly (readonly [at: Point, destination: Point])[];
  /** The pickups of the rides that have no driver yet. */
  readonly waiting: readonly Point[];
  readonly offers: readonly Offer[];
  /** The number of drivers who are offline. */
  readonly offline: number;
  /** The totals of the run so far. */
  readonly expired: number;
  readonly cancelled: number;
  readonly billed: number;
}

/** An offer that its driver has not accepted yet. */
export interface Offer {
  readonly driver: Point;
  readonly pickup: Point;
  /** The part of its time that is left, from 1 to 0. */
  readonly left: number;
}

/** The number of cells in a partition, and the nodes that replicate it. */
export interface Holding {
  readonly partition: number;
  readonly cells: number;
  /** The partition's leader, or empty if it is unknown. */
  readonly leader: string;
  /** The nodes that have the other replicas. */
  readonly copies: readonly string[];
}

/** Which partitions and nodes store the cells. It is sent once it is known, and after each change. */
export interface Store {
  /** The distribution of cells over partitions when the rides started. */
  readonly before: readonly Holding[];
  readonly now: readonly Holding[];
}
