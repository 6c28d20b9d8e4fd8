// Renews several leases over one stream. A stream that does not respond in time is replaced by one to another
// endpoint. Its late responses still count, so that a slow server does not make sessions expire.

import { type SessionKeepRequestInit, type SessionKeepResponse, SessionsService } from '../../../proto/gen/hexkeep.js';
import { type LeaseKeepAliveRequestInit, type LeaseKeepAliveResponse, LeaseService } from '../../../proto/gen/rpc.js';
import { clientErrors, errors, type RpcError, recognise } from '../../errors.js';
import type { ClientTimer } from '../base/environment.js';
import { backoffMs } from '../base/timing.js';
import type { Connection } from '../connection/connection.js';
import { isTokenOutdated } from '../connection/login.js';

/** The interval between renewals, as a fraction of the TTL. */
const RENEWAL_INTERVAL_OF_TTL = 1 / 3;
/** The timeout of a renewal, as a fraction of the TTL. It leaves enough time to try another endpoint. */
const RENEWAL_TIMEOUT_OF_TTL = 1 / 4;
/** After a response that took this fraction of the TTL, the next renewal is sent at once. */
const SLOW_RESPONSE_OF_TTL = 1 / 6;
const LATE_OF_TTL = 1 / 50;
const REOPEN_MS_MIN = 20;
const REOPEN_MS_MAX = 500;
const DELIBERATE_ENDS = [errors.stopped, errors.switchingOver, errors.standbyKeepAlive, errors.userEmpty];
/** A member ends the stream itself at a shutdown or a switchover, or to ask for a login, and does not start the grace period. */
const isDeliberateEnd = (error: RpcError): boolean =>
  isTokenOutdated(error) || DELIBERATE_ENDS.some((kind) => kind.is(error));

/** A lease that is kept alive, and the callbacks of its holder. Times are the environment's monotonic milliseconds. */
export interface KeptLease {
  readonly lease: bigint;
  readonly ttlSeconds: number;
  /** How long the server keeps the lease after the stream is lost. If undefined, it keeps the lease for its TTL. */
  readonly graceMs?: number | undefined;
  /** Called when a renewal that was sent at `sentAtMs` has succeeded. */
  renewed(sentAtMs: number, ttlSeconds: number): void;
  /** Called when the server reports that the lease does not exist. */
  gone(): void;
  /**
   * Called when the keep-alive stream is lost. The server may have noticed earlier, and already be counting down the
   * grace period.
   */
  disconnected(): void;
  /** Called when a renewal is overdue, or cannot be sent. */
  unconfirmed?(reason: RpcError): void;
}

export interface RenewalHandlers {
  /** A `ttlSeconds` of 0 means that the lease does not exist. */
  readonly onAnswer: (lease: bigint, ttlSeconds: number) => void;
  /** See `StreamHandlers.onEnd`. */
  readonly onEnd: (error: RpcError | undefined) => void;
}

export interface RenewalStream {
  renew(lease: Pick<KeptLease, 'lease' | 'graceMs'>): void;
  /** Makes the client prefer another endpoint for the next stream. */
  distrust(): void;
  /** Whether a new stream would go to a much nearer endpoint. */
  isFar?(): boolean;
  /** Half-closes the stream: pending responses still arrive, and its leases last for their TTL. */
  leave(): void;
}

export type RenewalLine = (
  connection: Connection,
  handlers: RenewalHandlers,
  signal: AbortSignal,
) => Promise<RenewalStream>;

export const etcdLine: RenewalLine = async (connection, { onAnswer, onEnd }, signal) => {
  const onMessage = ({ ID, TTL }: LeaseKeepAliveResponse): void => onAnswer(ID, TTL);
  const stream = await connection.stream(LeaseService.leaseKeepAlive, { onMessage, onEnd }, signal);
  return {
    renew: ({ lease }) => stream.send({ ID: lease } satisfies LeaseKeepAliveRequestInit),
    distrust: () => stream.distrust(),
    isFar: () => stream.isFar?.() === true,
    leave: () => stream.finish(),
  };
};

/** Opens a stream of Hexkeep's Sessions service, which revokes its leases soon after the stream is lost. */
export const sessionLine: RenewalLine = async (connection, { onAnswer, onEnd }, signal) => {
  const onMessage = ({ lease, ttlMs }: SessionKeepResponse): void => onAnswer(lease, ttlMs / 1_000);
  const stream = await connection.stream(SessionsService.keep, { onMessage, onEnd }, signal);
  return {
    renew: ({ lease, graceMs = 0 }) => stream.send({ lease, graceMs } satisfies SessionKeepRequestInit),
    distrust: () => stream.distrust(),
    isFar: () => stream.isFar?.() === true,
    leave: () => stream.finish(),
  };
};

interface Kept {
  readonly lease: KeptLease;
  timer: ClientTimer | undefined;
  /** When the last renewal was sent, over any stream. */
  sentAtMs: number;
  /** The number of the newest stream that has renewed the lease. */
  renewedByStream: number;
}

/** A renewal that is waiting for its response. */
interface PendingRenewal {
  readonly kept: Kept;
  readonly atMs: number;
}

/** A stream and its pending renewals. */
interface StreamState {
  readonly number: number;
  /** The pending renewals by lease ID, oldest first. No list is empty. */
  readonly sent: Map<bigint, PendingRenewal[]>;
  /** The leases whose renewals this stream has carried. */
  readonly carried: WeakSet<Kept>;
  /** Undefined while the stream is being opened. */
  stream: RenewalStream | undefined;
}

export class KeepAlives {
  readonly #connection: Connection;
  readonly #openStream: RenewalLine;
  /**
   * Keyed by holder rather than by lease ID, because several sessions may share a lease, and an expired ID may be
   * granted again. Each holder receives the responses to its own renewals.
   */
  readonly #kept = new Map<KeptLease, Kept>();
  /** The stream that new renewals are sent over. */
  #current: StreamState | undefined;
  #streamCount = 0;
  /** Aborts the opening of a stream. */
  #opening: AbortController | undefined;
  #reopen: ClientTimer | undefined;
  #attempt = 0;

  constructor(connection: Connection, openStream: RenewalLine) {
    this.#connection = connection;
    this.#openStream = openStream;
  }

  get size(): number {
    return this.#kept.size;
  }

  add(lease: KeptLease): void {
    const kept: Kept = { lease, timer: undefined, sentAtMs: Number.NEGATIVE_INFINITY, renewedByStream: 0 };
    this.#kept.set(lease, kept);
    // The lease was just granted, so its first renewal is due after a third of the TTL. A lease with a grace period is
    // renewed immediately, because that binds it to the stream on the server. So is one that needs a new stream: that
    // may take a login and several event-loop ticks, which a busy process would not finish in time later.
    if (lease.graceMs === undefined && this.#current !== undefined) this.#schedule(kept, RENEWAL_INTERVAL_OF_TTL);
    else this.#check(kept);
  }

  remove(lease: KeptLease): void {
    this.#unschedule(this.#kept.get(lease));
    this.#kept.delete(lease);
    if (this.#kept.size === 0) this.#drop();
  }

  /**
   * Schedules the next check after `fractionOfTtl` of the TTL. If a response is missing, the check is deferred, so that one that
   * arrived while this process was busy is read before the server is considered unresponsive. A renewal is not deferred,
   * because the next tick may be seconds away.
   */
  #schedule(kept: Kept, fractionOfTtl: number): void {
    this.#unschedule(kept);
    const { environment } = this.#connection;
    const check = (): void => {
      if (kept.timer === timer) this.#check(kept);
    };
    const timer = environment.after(kept.lease.ttlSeconds * 1_000 * fractionOfTtl, () =>
      this.#awaitsResponse(kept) ? environment.defer(check) : check(),
    );
    kept.timer = timer;
  }

  /** Whether a renewal that was sent before `beforeMs` has no response yet. */
  hasRenewalInFlight(lease: KeptLease, beforeMs: number): boolean {
    const kept = this.#kept.get(lease);
    return kept !== undefined && kept.sentAtMs < beforeMs && this.#awaitsResponse(kept);
  }

  #awaitsResponse(kept: Kept): boolean {
    return this.#current?.sent.get(kept.lease.lease)?.some((sent) => sent.kept === kept) === true;
  }

  #unschedule(kept: Kept | undefined): void {
    kept?.timer?.cancel();
    if (kept !== undefined) kept.timer = undefined;
  }

  /** Renews the lease if that is due. If the previous renewal has no response yet, it switches to a new stream. */
  #check(kept: Kept): void {
    const state = this.#current;
    if (state?.stream !== undefined && !this.#awaitsResponse(kept)) {
      const sinceMs = this.#connection.environment.nowMs() - kept.sentAtMs;
      const left = RENEWAL_INTERVAL_OF_TTL - sinceMs / (kept.lease.ttlSeconds * 1_000);
      if (left > 0) this.#schedule(kept, left);
      // A late timer shows a busy process, in which a new stream would take too long, and all measurements are unreliable.
      else if (left > -LATE_OF_TTL && state.stream.isFar?.() === true) this.#moveNearer(state.stream, kept);
      else this.#send(state, state.stream, kept);
      return;
    }
    // All leases are renewed as soon as the new stream is open.
    this.#schedule(kept, RENEWAL_INTERVAL_OF_TTL);
    if (state?.stream !== undefined) {
      kept.lease.unconfirmed?.(clientErrors.renewalTimedOut());
      state.stream.distrust();
      state.stream.leave();
    }
    if (state === undefined || state.stream !== undefined) this.#open();
  }

  /** Replaces a stream that went to a far endpoint while the near ones were failing. The new stream renews all leases. */
  #moveNearer(stream: RenewalStream, kept: Kept): void {
    this.#schedule(kept, RENEWAL_TIMEOUT_OF_TTL);
    stream.leave();
    this.#open();
  }

  #send({ sent, carried }: StreamState, stream: RenewalStream, kept: Kept): void {
    this.#schedule(kept, RENEWAL_TIMEOUT_OF_TTL);
    kept.sentAtMs = this.#connection.environment.nowMs();
    const { lease } = kept.lease;
    const before = sent.getOrInsertComputed(lease, () => []);
    carried.add(kept);
    before.push({ kept, atMs: kept.sentAtMs });
    stream.renew(kept.lease);
  }

  #open(): void {
    this.#reopen?.cancel();
    this.#reopen = undefined;
    const state: StreamState = {
      number: ++this.#streamCount,
      sent: new Map(),
      carried: new WeakSet(),
      stream: undefined,
    };
    this.#current = state;
    const opening = new AbortController();
    this.#opening = opening;
    const handlers = {
      onAnswer: (lease: bigint, ttlSeconds: number) => this.#onResponse(state, lease, ttlSeconds),
      onEnd: (error: RpcError | undefined) => this.#onStreamEnd(state, error),
    };
    this.#openStream(this.#connection, handlers, opening.signal).then(
      (stream) => {
        if (opening.signal.aborted) {
          stream.leave();
          return;
        }
        state.stream = stream;
        for (const kept of this.#kept.values()) this.#send(state, stream, kept);
      },
      (error: RpcError) => {
        if (!opening.signal.aborted) this.#onStreamEnd(state, error);
      },
    );
  }

  #onResponse(state: StreamState, lease: bigint, ttlSeconds: number): void {
    this.#attempt = 0;
    const pending = state.sent.get(lease);
    const sent = pending?.shift();
    if (pending?.length === 0) state.sent.delete(lease);
    if (sent === undefined) return;
    const { kept, atMs } = sent;
    if (!this.#kept.has(kept.lease)) return;
    kept.renewedByStream = Math.max(kept.renewedByStream, state.number);
    if (ttlSeconds > 0) kept.lease.renewed(atMs, ttlSeconds);
    else kept.lease.gone();
    // The next response may take as long, so waiting for the timer could make it too late.
    const isSlow =
      ttlSeconds > 0 && this.#connection.environment.nowMs() - atMs >= ttlSeconds * 1_000 * SLOW_RESPONSE_OF_TTL;
    if (isSlow && state === this.#current && state.stream !== undefined && this.#kept.has(kept.lease))
      this.#send(state, state.stream, kept);
  }

  /** `error` is undefined if the server ended the stream normally, as it does after a half-close. */
  #onStreamEnd(state: StreamState, error: RpcError | undefined): void {
    const isCurrent = this.#current === state;
    if (isCurrent) this.#current = undefined;
    const isDeliberate = error !== undefined && isDeliberateEnd(recognise(error));
    if (!isDeliberate && (isCurrent || error !== undefined)) {
      for (const kept of [...this.#kept.values()]) {
        if (state.carried.has(kept) && kept.renewedByStream <= state.number) kept.lease.disconnected();
      }
    }
    if (!isCurrent || this.#kept.size === 0 || this.#connection.closed) return;
    const reason = error ?? clientErrors.streamEnded();
    for (const lease of this.#kept.keys()) lease.unconfirmed?.(reason);
    const { environment } = this.#connection;
    const pauseMs = backoffMs(environment, this.#attempt++, REOPEN_MS_MIN, REOPEN_MS_MAX);
    this.#reopen = environment.after(pauseMs, () => this.#open());
  }

  #drop(): void {
    this.#reopen?.cancel();
    this.#reopen = undefined;
    this.#opening?.abort();
    this.#opening = undefined;
    this.#current?.stream?.leave();
    this.#current = undefined;
  }

  close(): void {
    for (const kept of this.#kept.values()) this.#unschedule(kept);
    this.#kept.clear();
    this.#drop();
  }
}
