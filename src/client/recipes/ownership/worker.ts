// A worker of an ownership group. It outlives its sessions: when one is lost, it opens another and joins again.

import { ownershipErrors } from '../../../errors/ownership.js';
import { check, checkOptions, text } from '../../base/arguments.js';
import { whenAborted, withCancellation } from '../../base/cancellation.js';
import { quoted, type Sync } from '../../base/sync.js';
import { pause } from '../../base/timing.js';
import { inBackground } from '../../connection/direct-writes.js';
import { type CallOptions, callOptions } from '../../connection/options.js';
import type { Session } from '../../lease/session.js';
import { Supervisor } from '../shared/supervisor.js';
import type { GroupAccess } from './context.js';
import type { Handling } from './holdings.js';
import { DRAINED_POLL_MS, type MemberSettings, Membership } from './membership.js';
import type { OwnedResource } from './owned.js';
import type { Traits } from './records.js';

export interface WorkerSettings extends Handling, Traits, Partial<Omit<MemberSettings, keyof Handling | keyof Traits>> {
  readonly session: () => Promise<Session>;
  readonly onError: ((error: unknown) => void) | undefined;
}

const LOAD_EVERY_MS_DEFAULT = 5_000;

/** A member of a group. States: joined; rejoining (its session was lost); left. */
export class OwnershipWorker<Prepared = unknown> {
  readonly #access: GroupAccess;
  readonly #settings: WorkerSettings & MemberSettings;
  readonly #supervisor: Supervisor;
  #membership: Membership | undefined;
  #isDraining = false;

  private constructor(access: GroupAccess, settings: WorkerSettings, closed: AbortSignal) {
    this.#access = access;
    const {
      address = '',
      resourcesMax,
      restartDelayMs = 0,
      joinDelayMs = 0,
      loadEveryMs = LOAD_EVERY_MS_DEFAULT,
    } = settings;
    const prepares = settings.prepare !== undefined;
    this.#settings = { ...settings, prepares, address, resourcesMax, restartDelayMs, joinDelayMs, loadEveryMs };
    const { environment } = access.connection;
    const { name, onError } = settings;
    const resource = `the ownership worker ${quoted(name)}`;
    const openSession = () => settings.session();
    this.#supervisor = new Supervisor({ resource, environment, closed, openSession, onError }, 'current');
  }

  /**
   * Resolves when the worker is registered. It stops without a handover when `closed` aborts.
   *
   * @internal
   */
  static async start(access: GroupAccess, settings: WorkerSettings, closed: AbortSignal): Promise<OwnershipWorker> {
    const worker = new OwnershipWorker(access, settings, closed);
    try {
      await inBackground(async () => void worker.#stayJoined(await worker.#join()));
      return worker;
    } catch (error) {
      worker.#supervisor.end(error);
      throw error;
    }
  }

  /** Whether the worker follows its assignments. It is stale while it cannot watch them, and until it has joined again. */
  get sync(): Sync {
    return this.#supervisor.sync;
  }

  /** The IDs of the resources that the worker owns and is not handing over. */
  get owned(): string[] {
    return this.#membership?.holdings.owned ?? [];
  }

  /** Returns a resource that is in `owned`, with its `prepared` state, for example to serve a request that was routed to this worker. */
  get(id: string): OwnedResource<Prepared> | undefined {
    check('id', id, text);
    return this.#membership?.holdings.get(id) as OwnedResource<Prepared> | undefined;
  }

  /**
   * Stops taking resources for good, and resolves when the worker has handed over all of them or has left. It keeps those
   * that no other worker can take. If `timeoutMs` or `signal` ends the wait, the call rejects and the draining continues.
   */
  async drain(options: CallOptions = {}): Promise<void> {
    checkOptions(options, callOptions);
    this.#isDraining = true;
    this.#membership?.drain();
    const { environment } = this.#access.connection;
    const timedOut = ownershipErrors.drainTimedOut;
    await withCancellation(environment, [options.signal], options.timeoutMs, timedOut, async (signal) => {
      while (!this.#supervisor.signal.aborted && this.#membership?.isDrained !== true) {
        await pause(environment, DRAINED_POLL_MS, signal).catch(() => {});
        signal.throwIfAborted();
      }
    });
  }

  async #join(): Promise<Membership> {
    const session = await this.#supervisor.open();
    const context = { ...this.#access, session, report: this.#supervisor.report };
    const membership = new Membership(context, this.#settings);
    if (this.#isDraining) membership.drain();
    this.#membership = membership;
    try {
      this.#supervisor.signal.throwIfAborted();
      session.signal.throwIfAborted();
      await membership.start();
      return membership;
    } catch (error) {
      // If the session was lost meanwhile, the request only says that it was cancelled.
      const reason: unknown = membership.signal.aborted ? membership.signal.reason : error;
      await membership.end(reason).catch(() => {});
      throw reason;
    }
  }

  async #stayJoined(first: Membership): Promise<void> {
    await this.#untilEnded(first);
    await this.#supervisor.repeat(async () => this.#untilEnded(await this.#join()));
    this.#supervisor.end(ownershipErrors.left());
  }

  async #untilEnded(membership: Membership): Promise<void> {
    const { signal } = membership;
    const stopFollowing = this.#supervisor.sync.follow(membership.parts);
    if (!signal.aborted) await new Promise<void>((resolve) => whenAborted(signal, resolve));
    stopFollowing();
    if (this.#supervisor.signal.aborted) this.#supervisor.sync.set('closed');
    this.#supervisor.interrupted(signal.reason);
    await membership.end(signal.reason).catch(() => {});
  }

  /**
   * Hands over all resources, and closes the session. If other workers prepare, it first keeps serving until they have done
   * so, for at most their `prepareTimeoutMs` plus 10 seconds. It then waits for the handlers. See `handoverTimeoutMs`.
   * Rejects with RpcError if the cluster does not confirm the end of the session; the resources then move when it expires.
   */
  async leave(): Promise<void> {
    this.#supervisor.stop(ownershipErrors.left());
    await this.#membership?.leave(this.#supervisor.signal.reason).finally(() => this.#supervisor.sync.set('closed'));
  }

  /**
   * Like `leave`, but it resolves within `timeoutMs` (default: 10,000), also during an outage, and never rejects. Resources
   * that are not handed over by then move as after a crash.
   */
  async close(options?: CallOptions): Promise<void> {
    await this.#supervisor.close(this.leave(), ownershipErrors.left(), options);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.leave();
  }
}
