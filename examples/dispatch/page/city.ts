// The events that the demo sends to the map page.

/** The first event, which describes the whole city. */
export interface City {
  readonly dispatchers: readonly string[];
  readonly cells: readonly Cell[];
}

export interface Cell {
  readonly name: string;
  /** The corners of the cell. One unit is about a metre. */
  readonly outline: readonly Point[];
  /** Empty if the cell has no leader. */
  readonly leader: string;
}

export type Point = readonly [x: number, y: number];

/** Sent whenever the leader of a cell changes. */
export interface Takeover {
  readonly cell: string;
  readonly leader: string;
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
