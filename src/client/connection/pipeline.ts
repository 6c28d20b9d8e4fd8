// Batches unary requests to one server into messages on a stream (hexkeep.v1.Pipeline). Under concurrency, a batched
// request costs a fraction of a separate gRPC call.

import {
  type PipelinedAnswer,
  type PipelinedCallInit,
  type PipelineRequestInit,
  PipelineService,
} from '../../../proto/gen/hexkeep.js';
import { Code, clientErrors, type RpcError } from '../../errors.js';
import type {
  CallMetadata,
  CancellableCall,
  Channel,
  ChannelStream,
  ClientEnvironment,
  ClientTimer,
} from '../base/environment.js';

type Done = Parameters<Channel['unary']>[3];

/** Larger requests bypass the pipeline, because they would delay the others. */
const SHARED_BYTES_MAX = 64 * 1024;
const MESSAGE_BYTES = 64 * 1024;
/** The maximum number of requests in flight to one server. Further requests wait in the client. */
const IN_FLIGHT_MAX = 8_192;
const WAITING_MAX = 100_000;
/** An idle stream is closed after this time, because it would keep the process alive. */
const IDLE_MS = 1_000;
/** The largest value of PipelinedCall.timeout_ms (49 days). Only the client enforces a longer timeout. */
const TIMEOUT_MS_MAX = 2 ** 32 - 1;

interface Call {
  readonly number: number;
  readonly path: string;
  readonly request: Uint8Array;
  readonly deadlineMs: number;
  readonly metadata: CallMetadata | undefined;
  readonly done: Done;
  isSent: boolean;
}

/** States: no stream; stream open. After a stream ends, the next request opens a new one. */
export class Pipeline {
  readonly #environment: ClientEnvironment;
  readonly #channel: Channel;
  /** The unfinished requests, oldest first. */
  readonly #calls = new Map<number, Call>();
  #waiting: Call[] = [];
  #inFlight = 0;
  #cancelled: number[] = [];
  #next = 1;
  #stream: ChannelStream | undefined;
  #isFlushScheduled = false;
  #wasUsed = false;
  #isUnsupported = false;
  #idle: ClientTimer | undefined;
  #deadline: { readonly atMs: number; readonly timer: ClientTimer } | undefined;

  constructor(environment: ClientEnvironment, channel: Channel) {
    this.#environment = environment;
    this.#channel = channel;
  }

  /** Like `Channel.unary`. */
  unary(path: string, request: Uint8Array, deadlineMs: number, done: Done, metadata?: CallMetadata): CancellableCall {
    if (this.#isUnsupported || request.length > SHARED_BYTES_MAX) {
      return this.#channel.unary(path, request, deadlineMs, done, metadata);
    }
    const call: Call = { number: this.#next++, path, request, deadlineMs, metadata, done, isSent: false };
    if (this.#waiting.length >= WAITING_MAX) {
      this.#environment.defer(() => done(clientErrors.pipelineFull(WAITING_MAX), undefined));
      return { cancel: () => {} };
    }
    this.#calls.set(call.number, call);
    this.#waiting.push(call);
    this.#keepDeadline(deadlineMs);
    this.#flushSoon();
    return { cancel: () => this.#abort(call, Code.canceled, 'Cancelled on client') };
  }

  /** Defers sending, so that all requests of one event-loop tick share a message. */
  #flushSoon(): void {
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    this.#environment.defer(() => {
      this.#isFlushScheduled = false;
      this.#flush();
    });
  }

  #flush(): void {
    const calls: PipelinedCallInit[] = [];
    let bytes = 0;
    let method = '';
    let taken = 0;
    for (const call of this.#waiting) {
      if (this.#inFlight >= IN_FLIGHT_MAX) break;
      taken++;
      if (!this.#calls.has(call.number)) continue;
      if (bytes > 0 && bytes + call.request.length > MESSAGE_BYTES) {
        this.#send({ calls: calls.splice(0) });
        bytes = 0;
        method = '';
      }
      calls.push(this.#encoded(call, call.path === method));
      method = call.path;
      bytes += call.request.length;
      call.isSent = true;
      this.#inFlight++;
    }
    this.#waiting = taken === this.#waiting.length ? [] : this.#waiting.slice(taken);
    const cancelled = this.#stream === undefined ? [] : this.#cancelled;
    this.#cancelled = [];
    if (calls.length > 0 || cancelled.length > 0) this.#send({ calls, cancelled });
  }

  #encoded({ number, path, request, deadlineMs, metadata }: Call, isSameMethod: boolean): PipelinedCallInit {
    const leftMs = Math.max(1, Math.ceil(deadlineMs - this.#environment.nowMs()));
    return {
      number,
      method: isSameMethod ? '' : path,
      request,
      timeoutMs: leftMs <= TIMEOUT_MS_MAX ? leftMs : 0,
      metadata: metadata === undefined ? [] : Object.entries(metadata).map(([name, value]) => ({ name, value })),
    };
  }

  #send(message: PipelineRequestInit): void {
    this.#wasUsed = true;
    this.#stream ??= this.#open();
    this.#stream.send(PipelineService.run.request.encode(message));
  }

  #open(): ChannelStream {
    const stream = this.#channel.stream(PipelineService.run.path, false, {
      onMessage: (message) => {
        for (const answer of PipelineService.run.response.decode(message).answers) this.#onResponse(answer);
      },
      onEnd: (error) => {
        if (this.#stream === stream) this.#ended(error);
      },
    });
    this.#finishWhenIdle(stream);
    return stream;
  }

  #onResponse({ number, response, code, error, retryAfterMs }: PipelinedAnswer): void {
    const call = this.#calls.get(number);
    if (call === undefined) return;
    this.#forget(call);
    if (code === Code.ok) call.done(undefined, response);
    else
      call.done(
        clientErrors.fromStatus(code, error, { retryAfterMs: retryAfterMs > 0 ? retryAfterMs : undefined }),
        undefined,
      );
  }

  #forget(call: Call): void {
    this.#calls.delete(call.number);
    if (!call.isSent) return;
    this.#inFlight--;
    if (this.#waiting.length > 0) this.#flushSoon();
  }

  /** `error` is undefined if the server ended the stream after responding to every request that it had started. */
  #ended(error: RpcError | undefined): void {
    this.#stream = undefined;
    this.#cancelled = [];
    this.#isUnsupported = error?.code === Code.unimplemented;
    const failure = this.#isUnsupported ? undefined : error;
    const lost = [...this.#calls.values()].filter((call) => call.isSent || this.#isUnsupported);
    for (const call of lost) this.#forget(call);
    for (const call of lost)
      call.done(
        failure === undefined ? clientErrors.pipelineClosed() : clientErrors.pipelineFailed(failure),
        undefined,
      );
  }

  #finishWhenIdle(stream: ChannelStream): void {
    this.#wasUsed = false;
    this.#idle?.cancel();
    this.#idle = this.#environment.after(IDLE_MS, () => {
      if (this.#stream !== stream) return;
      if (this.#wasUsed || this.#calls.size > 0) {
        this.#finishWhenIdle(stream);
        return;
      }
      this.#stream = undefined;
      stream.finish();
      this.#dropDeadline();
    });
  }

  #abort(call: Call, code: Code, text: string): void {
    if (this.#calls.get(call.number) !== call) return;
    this.#forget(call);
    if (call.isSent) {
      this.#cancelled.push(call.number);
      this.#flushSoon();
    }
    call.done(clientErrors.requestAborted(code, text, call.isSent), undefined);
  }

  /** Keeps a single timer that fires no later than the earliest deadline of the unfinished requests. */
  #keepDeadline(atMs: number): void {
    if (!Number.isFinite(atMs) || (this.#deadline !== undefined && this.#deadline.atMs <= atMs)) return;
    this.#deadline?.timer.cancel();
    // Expiry is deferred, so that a process that was paused first reads the responses that have arrived.
    const timer = this.#environment.after(Math.max(0, atMs - this.#environment.nowMs()), () =>
      this.#environment.defer(() => this.#expire()),
    );
    this.#deadline = { atMs, timer };
  }

  #expire(): void {
    this.#deadline = undefined;
    const nowMs = this.#environment.nowMs();
    let earliestMs = Number.POSITIVE_INFINITY;
    for (const call of [...this.#calls.values()]) {
      if (call.deadlineMs <= nowMs) this.#abort(call, Code.deadlineExceeded, 'Deadline exceeded');
      else earliestMs = Math.min(earliestMs, call.deadlineMs);
    }
    this.#keepDeadline(earliestMs);
  }

  #dropDeadline(): void {
    this.#deadline?.timer.cancel();
    this.#deadline = undefined;
  }

  close(): void {
    this.#idle?.cancel();
    this.#dropDeadline();
    const stream = this.#stream;
    this.#stream = undefined;
    stream?.cancel();
  }
}
