// Types of a one-shot operation, such as a range deletion, whose total cost is measured.

import type { Cluster } from '../../test/support/harness/cluster.js';
import type { Connection } from '../load/connection.js';

export interface Size {
  readonly keys: number;
  /** Size of the values that are filled, listed and saved. The keys of most deletions have values of 256 bytes. */
  readonly valueBytes: number;
}

export const DEFAULT_KEYS = 100_000;

/** Returns `count` with the default number of keys, and proportionally more or less with another. */
export const scaled = ({ keys }: Size, count: number): number => Math.ceil((count * keys) / DEFAULT_KEYS);

export interface OperationContext extends Size {
  readonly cluster: Cluster;
  /** The CA certificate under TLS, in PEM. */
  readonly ca: string | undefined;
  /**
   * Returns `count` connections to the members in turn, the leader's first; by default, one to each. Later calls return the
   * same ones, unless a member has restarted. They are closed after the operation.
   */
  connect(count?: number): Promise<readonly [Connection, ...Connection[]]>;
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
