// The dependencies of the Lock and Election services, and the mapping of their errors to etcd's status codes.

import type { NodeConfig } from '../config.js';
import { Code, errors, RpcError } from '../errors.js';
import type { Lessor } from '../lease/lessor.js';
import type { Rerouting } from '../placement/routing/router.js';
import type { Router } from '../placement/routing/router-types.js';
import type { Runtime } from '../runtime/ports.js';
import type { CurrentRevision } from '../txn/read-snapshots.js';
import type { WatchHub } from '../watch/hub.js';

/** A subset of NodeServices. */
export interface CoordinationServices {
  readonly config: Pick<NodeConfig, 'maxRequestBytes'>;
  readonly router: Router;
  readonly runtime: Pick<Runtime, 'clock' | 'logger'>;
  readonly rerouting: Pick<Rerouting, 'run'>;
  /** Undefined if the cluster has a single partition. */
  readonly revisions: CurrentRevision | undefined;
  /**
   * Admission control for a write that adds `bytes`. The promise rejects if the write is refused; undefined means it
   * may proceed at once.
   */
  readonly checkSpace: (bytes: number) => Promise<void> | undefined;
  readonly lessor: Pick<Lessor, 'grant' | 'propose'>;
  readonly watch: Pick<WatchHub, 'subscribe'>;
}

/**
 * The part of AbortSignal needed to detect a canceled request. A real AbortSignal is expensive to create, and most
 * locks are uncontended.
 */
export interface CallerSignal {
  readonly aborted: boolean;
  addEventListener(type: 'abort', fn: () => void): void;
  removeEventListener(type: 'abort', fn: () => void): void;
}

/**
 * etcd's Lock and Election services reach the store through an internal client, so store errors keep their text but get
 * the code Unknown. This does the same, except for transient errors, cancellations and deadlines, which keep their
 * codes.
 */
function rethrow(error: unknown): never {
  if (!(error instanceof RpcError)) throw error;
  switch (error.code) {
    case Code.unknown:
    case Code.unavailable:
    case Code.canceled:
    case Code.deadlineExceeded:
      throw error;
    case Code.resourceExhausted:
      // "Too many requests" is transient and keeps its code; "no space" is not, and becomes Unknown.
      throw errors.noSpace.is(error) ? errors.asUnknown(error) : error;
    default:
      throw errors.asUnknown(error);
  }
}

/** Wraps each method so that it rejects with the status code that etcd's service would return. */
export const withEtcdErrorCodes = <Calls extends Record<string, (...args: never[]) => Promise<unknown>>>(
  calls: Calls,
): Calls =>
  Object.fromEntries(
    Object.entries(calls).map(([name, call]) => [name, (...args: never[]) => call(...args).catch(rethrow)]),
  ) as Calls;
