// What locks and elections are built on, and their errors as etcd's services give them.

import type { NodeConfig } from '../config.js';
import { Code, errors, RpcError } from '../errors.js';
import type { Lessor } from '../lease/lessor.js';
import type { Rerouting } from '../placement/routing/router.js';
import type { Router } from '../placement/types.js';
import type { Runtime } from '../runtime/ports.js';
import type { CurrentRevision } from '../txn/read-snapshots.js';
import type { WatchHub } from '../watch/hub.js';

/** NodeServices (kv/) has all of it. */
export interface CoordinationServices {
  readonly config: Pick<NodeConfig, 'maxRequestBytes'>;
  readonly router: Router;
  readonly runtime: Pick<Runtime, 'clock' | 'logger'>;
  readonly rerouting: Pick<Rerouting, 'run'>;
  /** Undefined with one partition. */
  readonly revisions: CurrentRevision | undefined;
  /** Rejects where a write that adds so many bytes is to be refused; undefined: it may go ahead. */
  readonly admit: (bytes: number) => Promise<void> | undefined;
  readonly lessor: Pick<Lessor, 'grant' | 'propose'>;
  readonly watch: Pick<WatchHub, 'subscribe'>;
}

/** As much of an AbortSignal as it takes to notice that a caller has gone: a whole one is dear to make, and most locks are free. */
export interface CallerSignal {
  readonly aborted: boolean;
  addEventListener(type: 'abort', fn: () => void): void;
  removeEventListener(type: 'abort', fn: () => void): void;
}

/**
 * etcd's services speak to the store through a client of their own, and its errors arrive with
 * their text but as Unknown. Kept as they are: those that say "not now" or "you gave up".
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
      // One of two: "too many requests" is for now, a full member is not.
      throw errors.noSpace.is(error) ? errors.asUnknown(error) : error;
    default:
      throw errors.asUnknown(error);
  }
}

/** The same calls, which reject with errors as etcd's services give them. */
export const asEtcdFails = <Calls extends Record<string, (...given: never[]) => Promise<unknown>>>(
  calls: Calls,
): Calls =>
  Object.fromEntries(
    Object.entries(calls).map(([name, call]) => [name, (...given: never[]) => call(...given).catch(rethrow)]),
  ) as Calls;
