// A worker of an ownership group. It outlives its sessions: when one is lost, it opens another and joins again.

import { ownershipErrors } from '../../../errors/ownership.js';
import { Code, clientErrors, RpcError } from '../../../errors.js';
import { check, session as sessionKind } from '../../arguments.js';
import { whenAborted } from '../../connection/timing.js';
import type { Session } from '../../lease/session.js';
import { backOff, type GroupAccess } from './context.js';
import type { Handling } from './holdings.js';
import type { Traits } from './layout.js';
import { Membership } from './membership.js';

export interface WorkerSettings extends Handling, Traits {
  readonly session: () => Promise<Session>;
  readonly onError: ((error: unknown) => void) | undefined;
}

/** A worker's keys are identified by its lease, so two workers must never share a session. */
const usedSessions = new WeakSet<Session>();

/** Outages are routine for a worker, which retries until they end. */
const isTransient = (error: unknown): boolean => error instanceof RpcError && error.code === Code.unavailable;

/** A member of a group. States: joined; rejoining (its session was lost); left. */
export class OwnershipWorker {
  readonly #access: GroupAccess;
  readonly #settings: WorkerSettings;
  readonly #leaving = new AbortController();
  #membership: Membership | undefined;
  #lastWarning: string | undefined;

  private constructor(access: GroupAccess, settings: WorkerSettings) {
    this.#access = access;
    this.#settings = settings;
  }

  /** Resolves when the worker is registered. It stops without a handover when `closed` aborts. */
  static async start(access: GroupAccess, settings: WorkerSettings, closed: AbortSignal): Promise<OwnershipWorker> {
    if (closed.aborted) throw clientErrors.closed();
    const worker = new OwnershipWorker(access, settings);
    const stopListening = whenAborted(closed, () => {
      worker.#leaving.abort(clientErrors.closed());
      worker.#membership?.abandon();
    });
    try {
      void worker.#stayJoined(await worker.#join()).finally(stopListening);
      return worker;
    } catch (error) {
      stopListening();
      throw error;
    }
  }

  /** The IDs of the resources that the worker owns and is not handing over. */
  get owned(): string[] {
    return this.#membership?.holdings.owned ?? [];
  }

  async #join(): Promise<Membership> {
    const session = await this.#settings.session();
    check('the result of options.session', session, sessionKind);
    if (usedSessions.has(session))
      throw new TypeError('options.session must open a new session each time it is called');
    usedSessions.add(session);
    const context = { ...this.#access, session, report: (error: unknown) => this.#report(error) };
    const membership = new Membership(context, this.#settings, this.#settings);
    this.#membership = membership;
    try {
      this.#leaving.signal.throwIfAborted();
      session.signal.throwIfAborted();
      await membership.start();
      return membership;
    } catch (error) {
      await membership.end(error).catch(() => {});
      throw error;
    }
  }

  async #stayJoined(first: Membership): Promise<void> {
    const { signal } = this.#leaving;
    await this.#untilEnded(first);
    for (let failures = 0; !signal.aborted; ) {
      try {
        await this.#untilEnded(await this.#join());
        failures = 0;
      } catch (error) {
        if (!signal.aborted) this.#report(error);
        await backOff(this.#access.connection, failures++, signal);
      }
    }
  }

  async #untilEnded(membership: Membership): Promise<void> {
    const { signal } = membership;
    if (!signal.aborted) await new Promise<void>((resolve) => whenAborted(signal, resolve));
    if (!this.#leaving.signal.aborted) this.#report(signal.reason);
    await membership.end(signal.reason).catch(() => {});
  }

  #report(error: unknown): void {
    const { onError, name } = this.#settings;
    if (onError !== undefined) {
      // An exception in the callback must not end the loop that reports the error.
      this.#access.connection.environment.defer(() => onError(error));
      return;
    }
    const warning = `ownership worker ${JSON.stringify(name)}: ${error instanceof Error ? error.message : String(error)}`;
    if (isTransient(error) || warning === this.#lastWarning) return;
    this.#lastWarning = warning;
    process.emitWarning(warning, { code: 'HEXKEEP_OWNERSHIP' });
  }

  /**
   * Hands over all resources, and closes the session. It waits for the handlers, for `handoverTimeoutMs` at most. Rejects
   * with RpcError if the cluster does not confirm the end of the session; the resources then move when it expires.
   */
  async leave(): Promise<void> {
    this.#leaving.abort(ownershipErrors.left());
    await this.#membership?.end(this.#leaving.signal.reason);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.leave();
  }
}
