// Types of a one-shot operation, such as a range deletion, whose total cost is measured.

import type { Cluster } from '../../test/support/harness/cluster.js';
import type { Connection } from '../load/connection.js';

export interface Size {
  readonly keys: number;
  /** Size of the values that are filled, listed and saved. The keys of most deletions have values of 256 bytes. */
  readonly valueBytes: number;
}

export interface OperationContext extends Size {
  readonly cluster: Cluster;
  /** Returns a connection to each member, the leader's first. They are closed after the operation. */
  connect(): Promise<readonly [Connection, ...Connection[]]>;
}

export interface Operation {
  readonly name: string;
  readonly title: string;
  /** Later operations of the scenario need the data as this one leaves it. */
  readonly isNeeded?: boolean;
  /** Unmeasured setup. */
  readonly prepare?: (context: OperationContext) => Promise<unknown>;
  /** Throws if a response is wrong. */
  readonly run: (context: OperationContext) => Promise<unknown>;
}

/** Operations that run in this order on one cluster. */
export type Scenario = readonly Operation[];
