// Starts a node again, in the same process, when a store that failed on a full disk can be reopened, after a failed
// read that the node needed, and after the repair of a damaged state.

import type { NodeConfig } from '../config.js';
import { UnreadableError, unreadableIn } from '../disk/os/unreadable-files.js';
import { isFailedRead } from '../errors/failed-reads.js';
import { MisledError } from '../errors/repair-errors.js';
import { REPAIRING, WAITING_FOR_READS, WAITING_FOR_SPACE } from '../errors/waiting-reasons.js';
import { messageOf } from '../errors.js';
import type { NodeServices } from '../kv/node-services.js';
import { limits } from '../limits.js';
import { isFull } from '../runtime/io-errors.js';
import type { Runtime } from '../runtime/ports.js';
import { sleep } from '../runtime/sleep.js';
import type { ListenerDeps } from '../server/server.js';
import { ReopenError } from '../storage/disk-monitor.js';
import { needsRepair, type StateRepair } from './repair/state-repair.js';
import { whileServingProbes } from './waiting-listeners.js';

export interface Node {
  /** Replaced when the node reopens its stores after a full disk, a failed read or a repair. @internal */
  readonly services: NodeServices;
  /** Resolves when the node has joined its cluster and serves clients; rejects if it stops before that. */
  readonly ready: Promise<void>;
  /** Resolves when the node has stopped: to undefined after `stop`, otherwise to the fatal error. */
  readonly stopped: Promise<Error | undefined>;
  /** `host:port` of each client listener. Empty until the node is ready. */
  readonly clientAddresses: readonly string[];
  /** Transfers leaderships, lets RPCs in flight finish, and closes listeners and files. Idempotent. */
  stop(): Promise<void>;
}

/** Returns a configuration whose key changes reach only the newest node. An earlier one would overwrite the key file. */
export function forSuccessiveNodes(config: NodeConfig): { readonly config: NodeConfig; readonly detach: () => void } {
  const { encryption } = config;
  let listener: ((renews: boolean) => void) | undefined;
  const detach = (): void => {
    listener = undefined;
  };
  if (encryption === undefined) return { config, detach };
  let isSubscribed = false;
  const onChange = (fn: (renews: boolean) => void): void => {
    listener = fn;
    if (!isSubscribed) encryption.onChange?.((renews) => listener?.(renews));
    isSubscribed = true;
  };
  return { config: { ...config, encryption: { ...encryption, keys: () => encryption.keys(), onChange } }, detach };
}

export interface ReopeningDeps extends Pick<ListenerDeps, 'createFront'> {
  readonly repair: Pick<StateRepair, 'run'>;
  readonly signal?: AbortSignal;
}

/** Rejects as the first call of `open` does, unless the cause is a failed read that ends, or a repair removes it. */
export async function startReopening(
  given: NodeConfig,
  { timers, logger }: Pick<Runtime, 'timers' | 'logger'>,
  { createFront, repair, signal }: ReopeningDeps,
  open: (config: NodeConfig) => Promise<Node>,
): Promise<Node> {
  const { config, detach } = forSuccessiveNodes(given);
  const stopping = new AbortController();
  const stop = signal === undefined ? stopping.signal : AbortSignal.any([signal, stopping.signal]);
  const reopensAfter = (reason: unknown): boolean =>
    reason instanceof ReopenError ||
    reason instanceof MisledError ||
    isFailedRead(reason) ||
    needsRepair(reason, config.dataDir);
  // A restart after a failed liveness probe would free no space, and would begin a repair again.
  const probed = (reason: string, wait: () => Promise<void>): Promise<void> =>
    whileServingProbes(config, { createFront, logger }, reason, wait);
  const waitForSpace = (): Promise<void> => probed(WAITING_FOR_SPACE, () => sleep(timers, limits.diskReopenAfterMs));

  const waitForReads = (error: unknown): Promise<void> => {
    logger.error({ error: messageOf(error) }, 'a read of the disk failed; reopening the stores');
    return probed(WAITING_FOR_READS, () => sleep(timers, limits.readRetryMs, stop));
  };

  const repairAfter = async (cause: Error): Promise<void> => {
    const over = cause instanceof UnreadableError ? AbortSignal.any([stop, cause.ended]) : stop;
    for (let retries = 0; !over.aborted; retries++) {
      try {
        return await probed(REPAIRING, () => repair.run(cause, over));
      } catch (error) {
        if (!isFailedRead(error) || retries >= limits.readRetriesMax) throw error;
        await waitForReads(error);
      }
    }
  };

  const recoverFrom = async (reason: unknown): Promise<void> => {
    // A node that keeps failing may never run long enough for its scrub to report an unreadable file.
    const cause = (isFailedRead(reason) && unreadableIn(config.dataDir)) || reason;
    if (needsRepair(cause, config.dataDir)) await repairAfter(cause);
    else if (isFailedRead(reason)) await waitForReads(reason);
    else return;
    stop.throwIfAborted();
  };

  /** The limits on repairs and on retries bound the recursion. */
  const openRepaired = async (reason?: unknown, retries = 0): Promise<Node> => {
    detach();
    await recoverFrom(reason);
    // With the same flags: a start without --force-new-cluster would make the next one with it force again.
    return open(config).catch((error) => {
      const isRetried = needsRepair(error, config.dataDir) || (isFailedRead(error) && retries < limits.readRetriesMax);
      return isRetried ? openRepaired(error, retries + 1) : Promise.reject(error);
    });
  };

  let node = await openRepaired();
  let isReopening = false;

  const reopen = async (reason: unknown): Promise<void> => {
    for (let cause = reason; !stop.aborted; await waitForSpace()) {
      try {
        node = await openRepaired(cause);
        return stop.aborted ? await node.stop() : undefined;
      } catch (error) {
        if (stop.aborted) return;
        cause = undefined;
        if (!isFull(error)) throw error;
        logger.error({ error: (error as Error).message }, 'cannot reopen the stores; retrying');
      }
    }
  };

  const { promise: ready, resolve: resolveReady, reject: rejectReady } = Promise.withResolvers<void>();
  ready.catch(() => {});

  const run = async (): Promise<Error | undefined> => {
    for (;;) {
      node.ready.then(resolveReady, (reason) => reopensAfter(reason) || rejectReady(reason));
      const reason = await node.stopped;
      if (!reopensAfter(reason)) return reason;
      isReopening = true;
      await reopen(reason);
      isReopening = false;
      if (stop.aborted) return undefined;
    }
  };
  const stopped = run().catch((error: Error) => error);
  void stopped.then((reason) => rejectReady(reason ?? new Error('the node was stopped')));

  return {
    ready,
    stopped,
    get services() {
      return node.services;
    },
    get clientAddresses() {
      return isReopening ? [] : node.clientAddresses;
    },
    async stop() {
      stopping.abort();
      await node.stop();
      await stopped;
    },
  };
}
